/** What test/real/libraries/bullmq-time.mjs does with BullMQ, with `queue.work`. */
import { KvClient } from "../clients/index.ts";

const CONCURRENCY = 50;

/** Returns the milliseconds until two workers have done the jobs. Adding a backlog is not timed. */
export async function timeWork(
  endpoints: string,
  jobs: number,
  isBacklog: boolean,
): Promise<number> {
  const kv = new KvClient({ endpoints });
  const queue = kv.queue("jobs");
  let added = 0;
  let done = 0;
  const addAll = () =>
    Promise.all(
      Array.from({ length: CONCURRENCY }, async () => {
        while (added++ < jobs) await queue.add({ to: "somebody@example.com" });
      }),
    );
  if (isBacklog) await addAll();
  const startedMs = performance.now();
  try {
    await new Promise<void>((resolve, onError) => {
      const options = {
        concurrency: CONCURRENCY,
        onError,
        onAcknowledged: () => ++done === jobs && resolve(),
      };
      Promise.all([1, 2].map(() => queue.work(() => {}, options)))
        .then(addAll)
        .catch(onError);
    });
    return performance.now() - startedMs;
  } finally {
    await kv.close();
  }
}
