/**
 * Moves dead letters back to their queue. Several queues can share one dead-letter queue, so the
 * node picks the jobs that name this queue or none, and the command moves only those.
 */
import type * as z from "zod";
import { type ByteString, keyIn, type QueueView, textOfId } from "../../../kv/index.ts";
import { keyScope } from "../../due/shown.ts";
import { queueViewOf } from "../../queue-list.ts";
import { isAnswer, jsonAnswer, type PlainResponse } from "../response/answer.ts";
import type { Input, RouteCall } from "../routing/route.ts";
import { afterRead } from "./after-read.ts";
import { deadLetterId, ownersOf } from "./find-job.ts";
import { FIRST_POSITION } from "./job-cursor.ts";
import { deadKeyOf, type redriveQuery } from "./queue-queries.ts";
import { takeJobs } from "./take-jobs.ts";

type Call = RouteCall<Input<ByteString, z.output<typeof redriveQuery>>>;

/** One step of the search ends after this many jobs or bytes, so that other calls get a turn. */
const STEP_JOBS = 2_000;
const STEP_BYTES = 4 * 1_024 * 1_024;

export async function redrive(call: Call): Promise<PlainResponse> {
  const { gateway, param, query } = call;
  for (;;) {
    const firstIds = new Map<ByteString, ByteString>();
    const ids = await ownDeadLetters(call, firstIds);
    if (!Array.isArray(ids)) return ids;
    // Without ids, the command still refuses a key of another type.
    const move = { does: "move-jobs", to: keyIn(query.db, param), ids } as const;
    const result = await takeJobs(gateway, deadKeyOf(call), move, query.forward);
    if (isAnswer(result)) return result;
    // Otherwise another call has moved these jobs meanwhile, and there may be more.
    if (result.count === 0 && ids.length > 0) continue;
    const { count, isMore } = result;
    const used = (isMore ? ids.slice(0, count) : ids).flatMap((id) => firstIds.get(id) ?? []);
    const shown = used.length > 0 ? used.map(textOfId) : undefined;
    return jsonAnswer(JSON.stringify({ count, firstIds: shown }));
  }
}

/** `firstIds` gets the first ids that the caller has given, by the present ones. */
async function ownDeadLetters(
  call: Call,
  firstIds: Map<ByteString, ByteString>,
): Promise<ByteString[] | PlainResponse> {
  const { deps, gateway, param, query } = call;
  const key = deadKeyOf(call);
  const given = query.id?.slice(0, query.limit);
  const position = { ...FIRST_POSITION };
  function* unexamined(queue: QueueView): Iterable<ByteString | undefined> {
    if (given !== undefined) {
      for (let id = given.shift(); id !== undefined; id = given.shift()) {
        const present = deadLetterId(queue, param, id);
        if (present !== id) firstIds.set(present, id);
        yield present;
      }
      return;
    }
    for (const { index, time, id, isSkipped } of queue.list("waiting", { ...position })) {
      position[index] = { time, id };
      yield isSkipped ? undefined : id;
    }
  }
  const ids: ByteString[] = [];
  const step = (): "more" | "done" => {
    const queue = queueViewOf(gateway, key);
    if (queue === undefined) return "done";
    let jobs = 0;
    let bytes = 0;
    for (const id of unexamined(queue)) {
      const entry = id === undefined ? undefined : queue.job(id)?.entry;
      if (id !== undefined && entry !== undefined) {
        const owners = ownersOf(queue, id, entry);
        if (owners.length === 0 || owners.includes(param)) ids.push(id);
        bytes += entry.length;
      }
      jobs += 1;
      if (ids.length === query.limit) return "done";
      // One command moves only a few large jobs.
      if (bytes >= STEP_BYTES && ids.length > 0) return "done";
      if (jobs === STEP_JOBS || bytes >= STEP_BYTES) return "more";
    }
    return "done";
  };
  for (;;) {
    const end = await afterRead(gateway, query.forward, () => [keyScope(key)], step);
    if (end === "done") return ids;
    if (end !== "more") return end;
    await new Promise<void>((resolve) => deps.clock.soon(resolve));
  }
}
