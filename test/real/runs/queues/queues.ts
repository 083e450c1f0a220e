/** Programs that add jobs to a queue and do them, as `test/real/libraries/jobs.mjs` describes. */
import { inGo, inNode, inPython } from "../../support/redis/libraries.ts";

export const QUEUES = {
  bullmq: inNode("bullmq.mjs", "bullmq"),
  bull: inNode("bull.mjs", "bull"),
  asynq: inGo("queue"),
  rq: inPython("rq_jobs.py", "redis", "rq"),
  celery: inPython("celery_jobs.py", "redis", "celery"),
} as const;
