/**
 * Changes the system space depending on its contents: reads, decides, and writes if the relevant
 * records did not change, or repeats this if they did.
 */

import {
  encodeSystemWrite,
  NODE_AUTHOR,
  type SystemReader,
  type SystemWrite,
  withAuthor,
} from "../../kv/index.ts";
import { countOverload, type ReadOutcome, type WriteOutcome } from "../../replica/outcome.ts";
import { READ_OF_NO_KEYS } from "../due/shown.ts";
import type { Gateway } from "../gateway.ts";

const TRIES_MAX = 10;

/** Makes a decision from the current records. `Refusal` is the result if nothing is to change. */
export type Decide<Refusal> = (system: SystemReader) => SystemWrite | { readonly refusal: Refusal };

export type Changed<Refusal> =
  | { readonly kind: "changed"; readonly revision: number }
  | { readonly kind: "decided-not-to"; readonly refusal: Refusal }
  | { readonly kind: "no-room" }
  | Exclude<ReadOutcome, { readonly kind: "granted" }>
  | Exclude<WriteOutcome, { readonly kind: "applied" }>;

type Writable = Pick<Gateway, "read" | "submit" | "reader" | "status">;

/** For changes that a node makes itself, for any caller. */
export function asNode(gateway: Writable): Writable {
  return {
    get reader() {
      return gateway.reader;
    },
    status: () => gateway.status(),
    read: (request, done) => gateway.read(request, done),
    submit: ({ command, forward }, done) =>
      gateway.submit({ command: withAuthor(command, NODE_AUTHOR), forward }, done),
  };
}

export function changeSystem<Refusal>(
  gateway: Writable,
  forward: boolean,
  decide: Decide<Refusal>,
  done: (changed: Changed<Refusal>) => void,
  triesLeft = TRIES_MAX,
): void {
  gateway.read({ ...READ_OF_NO_KEYS, forward }, (read) => {
    if (read.kind !== "granted") return done(read);
    const write = decide(gateway.reader.system);
    if ("refusal" in write) return done({ kind: "decided-not-to", refusal: write.refusal });
    gateway.submit({ command: encodeSystemWrite(write), forward }, (outcome) => {
      if (outcome.kind !== "applied") return done(outcome);
      const { result } = outcome;
      if (result.kind === "refused" && result.reason === "no-token") {
        return done({ kind: "refused", reason: "no-token", leader: undefined });
      }
      if (result.kind !== "transaction") return done({ kind: "no-room" });
      if (result.succeeded) return done({ kind: "changed", revision: result.revision });
      if (triesLeft > 0) return changeSystem(gateway, forward, decide, done, triesLeft - 1);
      countOverload(gateway.status().overloads ?? {}, "contended");
      done({ kind: "not-applied", reason: "contended", leader: undefined });
    });
  });
}
