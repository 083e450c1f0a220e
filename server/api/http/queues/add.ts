/** Adds one job. */
import {
  type ByteString,
  encodeOperation,
  type Operation,
  type StreamChange,
  withLane,
  ZERO_ID,
} from "../../../kv/index.ts";
import { OF_QUEUES } from "../../access/principal.ts";
import type { Gateway } from "../../gateway.ts";
import { type GuardedCall, guardsOf } from "../keys/conditions.ts";
import { runWrite, submit, type WriteCall } from "../keys/write.ts";
import type { PlainResponse } from "../response/answer.ts";
import { WORKERS } from "./jobs.ts";

interface NewJob {
  readonly key: ByteString;
  readonly value: ByteString;
  readonly lane: ByteString | undefined;
  readonly delayMs: number;
  readonly atMs: number | undefined;
}

const NEW_GROUP: StreamChange<ByteString> = {
  does: "create-group",
  group: WORKERS.group,
  after: ZERO_ID,
  read: undefined,
  makesStream: false,
};

export async function addJob(call: GuardedCall & WriteCall, job: NewJob): Promise<PlainResponse> {
  const { gateway, query } = call;
  const { key } = job;
  const operation = additionOf(gateway, job);
  const command = encodeOperation(operation, guardsOf(call));
  const answer = await runWrite(call, command, { key, changes: "queue" });
  if (answer.status === 200 && operation.kind === "change-stream")
    await ensureGroup(gateway, key, query.forward);
  return answer;
}

/**
 * Creates the group of a new queue while there is room for it: a queue that filled its quota
 * without one could not be worked off, and would not be listed. If this fails, the next job or
 * claim tries again.
 */
async function ensureGroup(gateway: Gateway, key: ByteString, forward: boolean): Promise<void> {
  const view = gateway.reader.withCollections.view();
  const isStream = view.get(key)?.collection?.kind === "stream";
  if (isStream && view.group(key, WORKERS.group) !== undefined) return;
  const command = encodeOperation({ kind: "change-stream", key, change: NEW_GROUP }, {});
  await submit(gateway, command, forward);
}

/**
 * Encodes an add that release 0.4.0 allowed as that release did, so that a retry across an upgrade
 * is recognised as the same write.
 */
function additionOf(
  gateway: Gateway,
  { key, value, lane, delayMs, atMs }: NewJob,
): Operation<ByteString> {
  if ((atMs ?? lane) !== undefined || mayOnlyAdd(gateway, key))
    return { kind: "add-job", key, value: withLane(lane ?? "", value), delayMs, atMs: atMs ?? 0 };
  if (delayMs > 0) return { kind: "change-queue", key, change: { does: "add", value, delayMs } };
  const id = { kind: "now" } as const;
  const change = { does: "add", id, value, onlyExisting: false, trim: undefined } as const;
  return { kind: "change-stream", key, change };
}

function mayOnlyAdd({ guard }: Gateway, key: ByteString): boolean {
  if (guard === undefined) return false;
  const may = (right: "read" | "write" | "add") => guard.missing({ right, key }) === undefined;
  return !OF_QUEUES.every(may) && may("add");
}
