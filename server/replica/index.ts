/** The public interface of server/replica/. Read loop.ts first, then inbox.ts and requests.ts. */
export { AcceptedCallers } from "./accepted-callers.ts";
export type { AppliedEntries } from "./applied-entries.ts";
export type { Call, CallRunner, CallsRun } from "./calls.ts";
export { LEAVING_ELECTION_TIMEOUTS } from "./ending.ts";
export { formatInvitation } from "./members/invitation.ts";
export { OwnRemoval } from "./members/own-removal.ts";
export type { MemberAnswer, MemberQuestion, MemberRefusal, MemberWish } from "./members/talk.ts";
export type {
  MembershipView,
  Quota,
  ReplicaLog,
  ReplicatedMachine,
  StateKeeper,
} from "./options.ts";
export type { CalledBack } from "./recall.ts";
export { Replica } from "./replica.ts";
export type { StartDoubt } from "./start-doubt.ts";
export type { Divergence, Trust } from "./state-guard.ts";
