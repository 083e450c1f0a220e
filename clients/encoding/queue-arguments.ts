/** The options of the calls on queues that are loaded on demand, checked as in arguments.ts. */
import type { WorkOptions } from "../calls/queue-worker.ts";
import type {
  ClaimOptions,
  DelayOptions,
  ReceiveOptions,
  RenewOptions,
  ScheduleOptions,
  StopOptions,
} from "../options.ts";
import {
  call,
  callable,
  delay,
  delayed,
  duration,
  exact,
  group,
  guarded,
  milliseconds,
  names,
  visible,
  whole,
} from "./arguments.ts";
import type { Table } from "./option-check.ts";

const claim: Table<ClaimOptions> = { ...call, waitMs: milliseconds, wait: duration };

export const SCHEDULE = exact<ScheduleOptions>({
  group,
  everyMs: milliseconds,
  every: duration,
  next: callable,
  giveUpAfterMs: milliseconds,
  giveUpAfter: duration,
  onError: callable,
});
export const RELEASE = exact<DelayOptions>({ ...guarded, ...delayed });
export const CLAIM = exact<ClaimOptions>(claim);
export const RECEIVE = exact<ReceiveOptions>({ ...claim, limit: whole, or: names });
export const RENEW = exact<RenewOptions>({ ...call, ...visible });
export const WORK = exact<WorkOptions<never>>({
  concurrency: whole,
  or: names,
  timeLimitMs: milliseconds,
  timeLimit: duration,
  backoffMs: callable,
  onError: callable,
  onAcknowledged: callable,
});
export const STOP = exact<StopOptions>({ timeoutMs: delay, timeout: duration });
