/** Reads of a queue, for callers whose read has been granted. */
import type { ByteString, QueueView } from "../../../kv/index.ts";
import type { Gateway } from "../../gateway.ts";
import { collectionRefusedResponse } from "../collections/change-answer.ts";
import {
  isAnswer,
  jsonAnswer,
  type PlainResponse,
  readHeaders,
  type Used,
} from "../response/answer.ts";

const EMPTY = { waiting: 0, delayed: 0, claimed: 0, oldestMs: 0 } as const;

/** Returns undefined if the key is absent, and an error if it has another type. */
export function queueAt(
  { reader, clocks }: Gateway,
  key: ByteString,
): QueueView | PlainResponse | undefined {
  const now = { time: Math.floor(clocks.clusterTime), wallMs: Math.floor(clocks.wallTimeMs) };
  const queue = reader.withCollections.queue(key, now);
  return queue !== undefined || reader.withCollections.get(key) === undefined
    ? queue
    : collectionRefusedResponse({ kind: "refused", reason: "wrong-type", at: 0 });
}

export function countsAnswer(
  gateway: Gateway,
  key: ByteString,
  deadKey: ByteString,
  used: Used,
): PlainResponse {
  const queue = queueAt(gateway, key);
  if (queue !== undefined && isAnswer(queue)) return queue;
  const { withCollections, revision } = gateway.reader;
  const letters = withCollections.view().get(deadKey)?.collection;
  const dead = letters?.kind === "stream" ? letters.length : 0;
  const { oldestMs, ...counts } = queue?.counts() ?? EMPTY;
  return jsonAnswer(JSON.stringify({ ...counts, dead, oldestMs }), readHeaders(revision, used));
}
