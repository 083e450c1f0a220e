/**
 * The keys of a lock or an election, as the package `concurrency` of etcd's Go client has them, so
 * that its users and those of the services exclude each other. Each contender has the key
 * NAME/LEASE, which ends with its lease, and the one that was created first holds the lock.
 */

import type { ByteString } from "../../../kv/index.ts";
import { rangeScope, readShowing } from "../../due/shown.ts";
import type { Caller, Encoded } from "../method.ts";
import { CODES, GIVEN_UP, PERMISSION_DENIED, Status, statusOfRefusal } from "../status.ts";
import type { Visitor } from "../visitors.ts";
import type { WatchParts } from "../watch/watch-service.ts";
import { WatchStream } from "../watch/watch-stream.ts";
import { MESSAGE_HEAD_BYTES, PROTOBUF } from "../wire/form.ts";
import type { KeyValue } from "../wire/kv-messages.ts";
import type { Given } from "../wire/message.ts";
import { WATCH_REQUEST, WATCH_RESPONSE, type WatchCreate } from "../wire/watch-messages.ts";
import { keyValueOf, refusalOfKey } from "./keys.ts";

export const CONTENDERS_MAX = { limit: 5_000, bytesMax: 4 * 1024 * 1024 };
const TOO_MANY = new Status(
  CODES.resourceExhausted,
  "raft-kv: a lock or an election can have at most 5,000 keys, with 4 MiB together",
);

export interface Found {
  /** The oldest one first. */
  readonly contenders: readonly KeyValue[];
  readonly revision: number;
}

export function rangeOfName(name: ByteString): { key: ByteString; range_end: ByteString } {
  return { key: `${name}/`, range_end: `${name}0` };
}

export function findContenders(
  { gateway }: Visitor,
  name: ByteString,
  done: (found: Found | Status) => void,
): void {
  const { key: start, range_end: end } = rangeOfName(name);
  const isMissing = gateway.guard?.missing({ right: "read", start, end }) !== undefined;
  const refusal = isMissing ? PERMISSION_DENIED : refusalOfKey({ key: start });
  if (refusal !== undefined) {
    done(refusal);
    return;
  }
  const request = readShowing(() => [rangeScope({ start, end })]);
  gateway.read(request, (outcome) => {
    if (outcome.kind === "refused") return done(statusOfRefusal(outcome.reason));
    const { reader } = gateway;
    const { items, next } = reader.list({ start, end, ...CONTENDERS_MAX, reverse: false });
    if (next !== undefined) return done(TOO_MANY);
    const contenders = items.map(({ key, record }) => keyValueOf(key, record));
    contenders.sort((one, other) => one.create_revision - other.create_revision);
    done({ contenders, revision: reader.revision });
  });
}

/** Waits for a change of some keys, as a watch of this caller. */
export function awaitChange(
  parts: WatchParts,
  [visitor, caller]: readonly [Visitor, Pick<Caller, "address" | "whenGivenUp">],
  create_request: Given<WatchCreate>,
  done: (refusal: Status | undefined) => void,
): void {
  let isOver = false;
  const end = (refusal: Status | undefined): void => {
    if (isOver) return;
    isOver = true;
    // The hub may be in the middle of its watches.
    queueMicrotask(() => {
      forget();
      stream.closed();
      done(refusal);
    });
  };
  const send = (message: Encoded): boolean => {
    // Only events come in pieces.
    if ("pieces" in message) {
      end(undefined);
      return true;
    }
    const told = PROTOBUF.decode(WATCH_RESPONSE, message.subarray(MESSAGE_HEAD_BYTES));
    if (told.created && told.canceled) end(new Status(CODES.resourceExhausted, told.cancel_reason));
    else if (told.canceled || told.events.length > 0) end(undefined);
    return true;
  };
  const outlet = { address: caller.address, send, end };
  const stream = new WatchStream({ ...parts, visitor, form: PROTOBUF, outlet });
  const forget = visitor.stay(end);
  stream.receive(PROTOBUF.encode(WATCH_REQUEST, { create_request }).subarray(MESSAGE_HEAD_BYTES));
  caller.whenGivenUp(() => end(GIVEN_UP));
}
