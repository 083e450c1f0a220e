/**
 * The objects that handlers work with. The door (access/door.ts) creates them for each caller, with
 * a gateway that is limited to the caller's rights.
 */
import type { Clock } from "../../../raft/index.ts";
import type { SlicedWork } from "../../platform/sliced-work.ts";
import type { Allowances } from "../access/allowances.ts";
import type { Caller } from "../access/keyring.ts";
import type { LongCalls } from "../access/long-calls.ts";
import type { Tickets } from "../access/tickets.ts";
import type { Gateway } from "../gateway.ts";
import type { Insight } from "../insight/index.ts";
import type { RespService } from "../resp/index.ts";
import type { WatchHub } from "../watch/index.ts";
import type { Audit } from "./access/audit.ts";
import type { LockWaits } from "./coordination/lock-waits.ts";
import type { HttpLogger } from "./logger.ts";
import type { StaticPages } from "./pages.ts";
import type { QueueWaits } from "./queues/queue-waits.ts";
import type { LargeAnswers } from "./response/large-answers.ts";
import type { RepeatOptions } from "./sessions/repeats.ts";

export interface Deps {
  readonly caller: Caller;
  /** The ticket that the caller used instead of a token. */
  readonly ticket: string | undefined;
  readonly gateway: Gateway;
  readonly repeats: RepeatOptions;
  readonly valueBytesMax: () => number;
  readonly isReady: () => boolean;
  readonly clock: Clock;
  readonly work: SlicedWork;
  readonly answers: LargeAnswers;
  readonly hub: WatchHub;
  readonly waits: LockWaits;
  readonly queueWaits: QueueWaits;
  readonly longCalls: LongCalls;
  readonly tickets: Tickets;
  readonly allowances: Allowances;
  readonly insight: Insight | undefined;
  readonly redis: RespService | undefined;
  readonly pages: StaticPages;
  readonly audit: Audit;
  readonly logger: HttpLogger;
  /** The version of this software. */
  readonly version: string;
}
