/** Checks the records of the jobs that have moved into a queue (formats/job-origin.ts). */
import assert from "node:assert/strict";
import type { MovedJob } from "../../../2-commands/command/queue-operation.ts";
import type { KvReader } from "../../../4-read-only/reader/reader.ts";

/** Returns the jobs that have an origin. */
export function checkOrigins(reader: KvReader, key: string): readonly MovedJob<string>[] {
  const queue = reader.withCollections.queue(key, { time: 0, wallMs: 0 });
  if (queue === undefined) return [];
  const view = reader.withCollections.view();
  const { items: jobs, next } = view.origins(key, { limit: Number.POSITIVE_INFINITY });
  assert.equal(next, undefined);
  for (const job of jobs) {
    assert.ok(queue.bytesOf(job.id) > 0, "11: an origin ends with its job");
    assert.equal(queue.presentIdOf(job), job.id, "11: the first id finds the job");
  }
  const stream = view.stream(key);
  if (stream?.hasLanes !== false) return jobs;
  const group = view.group(key, "workers");
  const ofGroup = group && 1 + 2 * (group.consumers + group.pending) + (group.order?.records ?? 0);
  const entries = view.get(key)?.collection?.length ?? 0;
  const records = entries + (ofGroup ?? 0) + 2 * jobs.length;
  assert.equal(stream.records, records, "8: a plain queue has no further records");
  return jobs;
}
