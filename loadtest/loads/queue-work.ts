/** What test/real/libraries/bullmq-time.mjs does with BullMQ, with `queue.work`. */
import { KvClient, type QueueLimits } from "../../clients/index.ts";

const CONCURRENCY = 50;
const JOBS_PER_BULK = 500;
export const JOB = { to: "somebody@example.com" };

/** How the jobs are added: one by one before the timed part or within it, or many in each call. */
export type Adding = "backlog" | "live" | "bulk";

export interface WorkOptions {
  /** The client of another build. */
  readonly Client?: typeof KvClient;
  /** The number of groups, which get the jobs in turn. */
  readonly groups?: number;
  readonly limits?: QueueLimits;
  /** Is told the milliseconds that each single `add` has taken. */
  readonly onAdded?: (ms: number) => void;
}

/** Returns the milliseconds until two workers have done the jobs. Adding a backlog is not timed. */
export async function timeWork(
  endpoints: string,
  jobs: number,
  adding: Adding,
  { Client = KvClient, groups, limits, onAdded }: WorkOptions = {},
): Promise<number> {
  const kv = new Client({ endpoints });
  const queue = kv.queue("jobs");
  if (limits !== undefined) await queue.setLimits(limits);
  let added = 0;
  let done = 0;
  const addInBulk = async (): Promise<void> => {
    for (; added < jobs; added += JOBS_PER_BULK)
      await queue.addMany(Array(Math.min(JOBS_PER_BULK, jobs - added)).fill(JOB));
  };
  const addSingly = () =>
    Promise.all(
      Array.from({ length: CONCURRENCY }, async () => {
        while (added++ < jobs) {
          const sentMs = performance.now();
          await queue.add(JOB, groups === undefined ? {} : { group: `group-${added % groups}` });
          onAdded?.(performance.now() - sentMs);
        }
      }),
    );
  const addAll: () => Promise<unknown> = adding === "bulk" ? addInBulk : addSingly;
  if (adding === "backlog") await addAll();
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
