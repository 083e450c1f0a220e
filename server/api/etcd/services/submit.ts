/** Sends a command to the log, and turns every way in which it can fail into a status. */

import type { KvResult } from "../../../kv/index.ts";
import type { Use } from "../../../platform/memory-account.ts";
import type { Turns } from "../../../platform/memory-turns.ts";
import type { WriteCaller, WriteOutcome } from "../../../replica/outcome.ts";
import { ETCD_LIMITS } from "../limits.ts";
import type { Caller } from "../method.ts";
import {
  REQUEST_TOO_LARGE,
  type Status,
  statusOfFailure,
  statusOfWrite,
  TOO_MANY_REQUESTS,
} from "../status.ts";
import type { Visitor } from "../visitors.ts";

type Applied = Exclude<KvResult, { kind: "refused" }>;

export interface Writer extends Pick<Visitor, "gateway" | "limits"> {
  readonly caller?: WriteCaller | undefined;
}

/** A write of this writer is withdrawn if its client gives up while the write waits. */
export function writerOf({ gateway, limits }: Visitor, { forWrites }: Caller): Writer {
  return { gateway, limits, caller: forWrites };
}

/** `done` is called once, now or later. */
export function submit(
  { gateway, limits, caller }: Writer,
  command: Buffer,
  done: (result: Applied | Status) => void,
): void {
  if (command.length > limits.requestBytesMax) {
    done(REQUEST_TOO_LARGE);
    return;
  }
  const ended = (outcome: WriteOutcome): void => {
    if (outcome.kind !== "applied") done(statusOfWrite(outcome));
    else if (outcome.result.kind === "refused") done(statusOfFailure(outcome.result));
    else done(outcome.result);
  };
  gateway.submit({ command, forward: true, caller }, ended);
}

/** The store answers each command with the result of its kind. */
export function unexpected({ kind }: { readonly kind: string }): Error {
  return new Error(`the store answered a command with ${kind}`);
}

/**
 * Submits a write that may return records. Results arrive whether or not clients have read the
 * earlier ones, so on a small node, a write with a long result waits for its turn like a long read.
 */
export function submitInTurn(
  turns: Turns<Use>,
  writer: Writer,
  command: Buffer,
  done: Parameters<typeof submit>[2],
  unpacedBytesMax: number = ETCD_LIMITS.unpacedResultBytesMax,
): void {
  if (
    unpacedBytesMax === Infinity ||
    writer.gateway.reader.refusalByMemory(command, unpacedBytesMax) === undefined
  ) {
    submit(writer, command, done);
    return;
  }
  const start = (): void =>
    submit(writer, command, (result) => {
      done(result);
      turns.ended();
    });
  turns.take("etcd-buffers", start, () => done(TOO_MANY_REQUESTS));
}
