/**
 * Where the write of a client goes. The first line that holds decides, and write-route.test.ts has
 * a case for each cell.
 *
 *   condition                       if it may be forwarded   if it must not be
 *   the level lacks its command     upgrading                upgrading
 *   no entry can carry it           too-large                too-large
 *   the node is stopping            stopping                 stopping, or not-leader
 *   the state is in doubt           disputed, or fenced      disputed, or fenced
 *   the node is leading             PROPOSE                  PROPOSE
 *   the leader is changing          FORWARD                  HOLD
 *   the node is following           FORWARD                  not-leader
 *
 * Words in lower case are refusals. FORWARD becomes forwarding-full if its queue has no room. A
 * stopping node says not-leader only if it knows another leader.
 */
import type { Refusal } from "../outcome.ts";

/**
 * - `leading`: the node leads, and its new writes overtake no earlier ones.
 * - `changing`: a change of the leader is about to end. That includes the time in which a new
 *   leader learns the outcome of its earlier writes.
 * - `following`: another node leads, or none.
 */
export type Leadership = "leading" | "changing" | "following";

export interface WriteSituation {
  /** Whether the feature level of the cluster has the command. */
  readonly isAccepted: boolean;
  readonly isTooLarge: boolean;
  readonly mayForward: boolean;
  readonly hasRoomToForward: boolean;
  readonly isStopping: boolean;
  readonly distrust: "disputed" | "fenced" | undefined;
  readonly leadership: Leadership;
  readonly knowsOtherLeader: boolean;
}

export type WriteRoute = "propose" | "hold" | "forward" | Refusal;

export function routeOfWrite(now: WriteSituation): WriteRoute {
  if (!now.isAccepted) return "upgrading";
  if (now.isTooLarge) return "too-large";
  if (now.isStopping) return stoppingRefusal(now.mayForward, now.knowsOtherLeader);
  if (now.distrust !== undefined) return now.distrust;
  if (now.leadership === "leading") return "propose";
  if (now.mayForward) return now.hasRoomToForward ? "forward" : "forwarding-full";
  return now.leadership === "changing" ? "hold" : "not-leader";
}

/** Clients that may use another node get the leader's address, if it is known. */
export function stoppingRefusal(mayForward: boolean, knowsOtherLeader: boolean): Refusal {
  return !mayForward && knowsOtherLeader ? "not-leader" : "stopping";
}
