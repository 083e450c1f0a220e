/** The paths and keys that belong to a queue. */
import { API_PREFIX } from "../contract.ts";
import { type QueryParameters, wellFormed, withQuery } from "../encoding/key.ts";
import { InvalidArgumentError } from "../errors.ts";
import type { Release } from "../transport/holdings.ts";
import type { QueueTarget } from "./jobs.ts";

export function queuePath(name: string): string {
  return `${API_PREFIX}/queues/${encodeURIComponent(wellFormed(name))}`;
}

/** The key begins with the queue's name, so a permission for the queue includes it. */
export function keyOfQueue(queue: QueueTarget, kind: "once" | "schedule", name: string): string {
  if (typeof name === "string" && name !== "") return `${queue.name}:${kind}/${name}`;
  const what = kind === "once" ? "the key of addOnce" : "the name of a schedule";
  throw new InvalidArgumentError(`${what} must be a string that is not empty`);
}

export function jobsPath(
  queue: Pick<QueueTarget, "name">,
  action: string,
  parameters: QueryParameters,
): string {
  return withQuery(`${API_PREFIX}/jobs/${encodeURIComponent(queue.name)}/${action}`, parameters);
}

/** The request that gives a job back when its client closes. The job has not failed. */
export function releaseOf(queueName: string, receipt: string): Release {
  const path = jobsPath({ name: queueName }, "release", [
    ["receipt", receipt],
    ["uncounted", "true"],
  ]);
  return { name: "job.release", method: "POST", path };
}

export function ackOf(queueName: string, receipt: string): Release {
  const path = withQuery(`${queuePath(queueName)}/ack`, [["receipt", receipt]]);
  return { name: "job.ack", method: "POST", path };
}
