/** Reads of a queue, for callers whose read has been granted. */
import type { ByteString, QueueView } from "../../../kv/index.ts";
import type { Gateway } from "../../gateway.ts";
import { countQueue, queueViewOf } from "../../queue-list.ts";
import { collectionRefusedResponse } from "../collections/change-answer.ts";
import {
  isAnswer,
  jsonAnswer,
  type PlainResponse,
  readHeaders,
  type Used,
} from "../response/answer.ts";

/** Returns undefined if the key is absent, and an error if it has another type. */
export function queueAt(gateway: Gateway, key: ByteString): QueueView | PlainResponse | undefined {
  const queue = queueViewOf(gateway, key);
  return queue !== undefined || gateway.reader.withCollections.get(key) === undefined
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
  const { counts } = countQueue(gateway, key, deadKey);
  return jsonAnswer(JSON.stringify(counts), readHeaders(gateway.reader.revision, used));
}
