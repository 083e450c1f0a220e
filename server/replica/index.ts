/** The public interface of server/replica/. Read loop.ts first, then inbox.ts and requests.ts. */

export { LEAVING_ELECTION_TIMEOUTS } from "./ending.ts";
export type { Divergence, Trust } from "./health/state-guard.ts";
export { AcceptedCallers } from "./members/accepted-callers.ts";
export { formatInvitation, founderAdvice } from "./members/invitation.ts";
export { OwnRemoval } from "./members/own-removal.ts";
export { mayFailOf } from "./members/plan.ts";
export type { CalledBack } from "./members/recall.ts";
export { progressText, type StartDoubt, withProgress } from "./members/start-doubt.ts";
export type { MemberAnswer, MemberQuestion, MemberRefusal, MemberWish } from "./members/talk.ts";
export { GENERAL_REFUSALS } from "./members/talk.ts";
export type {
  Checkpointer,
  ImageOrder,
  MembershipView,
  Quota,
  ReplicaLog,
  ReplicaOptions,
  ReplicatedMachine,
  StateImages,
} from "./options.ts";
export { Replica } from "./replica.ts";
export type { AppliedEntries } from "./requests/applied-entries.ts";
export type { Call, CallRunner, CallsRun, Execution } from "./requests/calls.ts";
