/** Finds a job by its present id, or by the id that it got when it was added. */
import type * as z from "zod";
import {
  type ByteString,
  keyIn,
  OWN_QUEUE,
  type QueueView,
  splitFailure,
  textOfId,
} from "../../../kv/index.ts";
import { RESULT_BYTES_MAX } from "../../../platform/memory.ts";
import { queueViewOf } from "../../queue-list.ts";
import { isAnswer, type PlainResponse, readHeaders, type Used } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { LARGE_BYTES } from "../response/large-answers.ts";
import { RequestRefusal } from "../response/refusal.ts";
import type { Input, RouteCall } from "../routing/route.ts";
import { queueAt } from "./counts.ts";
import { type Job, jobsAnswer } from "./jobs.ts";
import { deadKeyOf, type jobQuery } from "./queue-queries.ts";

type Call = RouteCall<Input<ByteString, z.output<typeof jobQuery>>>;

export function jobAnswer(call: Call, used: Used): PlainResponse {
  const { deps, gateway, request, param, query } = call;
  const queue = queueAt(gateway, keyIn(query.db, param));
  if (queue !== undefined && isAnswer(queue)) return queue;
  const dead = queueViewOf(gateway, deadKeyOf(call));
  const job = (queue && liveJob(queue, query.id)) ?? (dead && deadJob(dead, param, query.id));
  const bytes = Math.min(job?.entry.value.length ?? 0, RESULT_BYTES_MAX);
  const room = bytes > LARGE_BYTES ? deps.answers.begin(request, "value", bytes) : undefined;
  if (room instanceof RequestRefusal) return refuse(request, room);
  return jobsAnswer(job ? [job] : [], room, readHeaders(gateway.reader.revision, used));
}

function liveJob(queue: QueueView, given: ByteString): Job | undefined {
  const id = queue.presentIdOf({ queue: OWN_QUEUE, firstId: given }) ?? given;
  const job = queue.job(id);
  const status = job && queue.statusOf(id);
  if (job === undefined || status === undefined) return undefined;
  const { state, leftMs } = status;
  const more = state === "delayed" ? { state, dueInMs: leftMs } : { state, expiresInMs: leftMs };
  return { entry: { name: id, value: job.entry, score: 0 }, deliveries: job.deliveries, more };
}

function deadJob(dead: QueueView, name: ByteString, given: ByteString): Job | undefined {
  const id = deadLetterId(dead, name, given);
  const job = dead.job(id);
  if (job === undefined) return undefined;
  const owners = ownersOf(dead, id, job.entry);
  // A job that was added to the dead-letter queue itself has never moved.
  const hasMoved = (splitFailure(job.entry).failure?.firstId ?? textOfId(id)) !== textOfId(id);
  if (owners.length === 0 ? !hasMoved : !owners.includes(name)) return undefined;
  const entry = { name: id, value: job.entry, score: 0 };
  return { entry, deliveries: job.deliveries, more: { state: "dead" } };
}

/** Returns the present id of a dead letter of the queue `name`, or else the given id. */
export function deadLetterId(dead: QueueView, name: ByteString, given: ByteString): ByteString {
  return dead.presentIdOf({ queue: name, firstId: given }) ?? given;
}

/** The queue to which a dead letter was added and the one in which it died, as far as known. */
export function ownersOf(dead: QueueView, id: ByteString, entry: ByteString): ByteString[] {
  const names = [dead.originOf(id)?.queue, splitFailure(entry).failure?.queue];
  return names.filter((name) => name !== undefined);
}
