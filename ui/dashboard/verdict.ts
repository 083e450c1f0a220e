/**
 * Summarizes the state of the cluster in a sentence, and says in another how many nodes may fail.
 */
import type { ClusterResponse, MemberView } from "../../clients/contract.ts";
import type { World } from "./model.ts";
import { duration, spelled } from "./words.ts";

export interface Verdict {
  readonly tone: "good" | "warn" | "bad";
  /** For the status bar and the title of the page. */
  readonly word: string;
  readonly headline: string;
  readonly detail: string;
}

export function verdictOf({ cluster, isLost, heardMs, refusal }: World, nowMs: number): Verdict {
  if (refusal !== undefined) {
    const detail = "This page tries again by itself.";
    return { tone: "warn", word: "Refused", headline: refusal, detail };
  }
  if (cluster === undefined) {
    const detail = "It may be starting. This page tries again by itself.";
    return isLost
      ? { tone: "bad", word: "Not heard", headline: "This node does not answer.", detail }
      : { tone: "warn", word: "Looking", headline: "Asking the node.", detail: "" };
  }
  if (isLost) {
    return {
      tone: "bad",
      word: "Not heard",
      headline: `This page has lost node ${cluster.nodeId}.`,
      detail: `What you see is ${duration(nowMs - heardMs)} old. The cluster may be healthy: open another node.`,
    };
  }
  return judge(cluster);
}

/** A leader that does not answer no longer counts. */
export function isLed({ leaderId, members }: ClusterResponse): boolean {
  return leaderId !== null && members.some(({ id, isHeard }) => id === leaderId && isHeard);
}

function judge(cluster: ClusterResponse): Verdict {
  const { leaderId, needed, voters, votersHeard, findings } = cluster;
  const heard = `Writes need ${needed} of ${voters} voters; ${votersHeard} ${votersHeard === 1 ? "is" : "are"} heard.`;
  if (votersHeard < needed && !isLed(cluster)) {
    const detail = `${heard} Nothing that was acknowledged is lost. Start a member that is down, and writes continue.`;
    return { tone: "bad", word: "No quorum", headline: "No quorum. Writes are refused.", detail };
  }
  if (!isLed(cluster)) {
    const detail = `${heard} This usually takes less than a second.`;
    const why = leaderId === null ? "" : `Node ${leaderId} was the leader and does not answer. `;
    const headline = `${why}Electing a leader. Writes wait.`;
    return { tone: "warn", word: "Electing", headline, detail };
  }
  const spare = Math.max(0, votersHeard - needed);
  const next =
    spare === 0
      ? "If another node fails, writes stop."
      : `Any ${spare === 1 ? "one node" : `${spelled(spare)} nodes`} may fail and writes go on.`;
  const detail = `${voters === 1 ? "There is one node: while it is away, nothing works." : next} ${heard}`;
  const [first] = findings;
  if (first === undefined) {
    return { tone: "good", word: "Healthy", headline: `Healthy. Node ${leaderId} leads.`, detail };
  }
  const headline = `Node ${leaderId} leads. ${first.text}`;
  const tone = first.level === "error" ? "bad" : "warn";
  return { tone, word: "Worth a look", headline, detail };
}

/** Describes the effects if this node fails now. */
export function ifItFails(member: MemberView, cluster: ClusterResponse): string {
  const { needed, votersHeard, leaderId, voters } = cluster;
  if (!member.isHeard) return "Not heard already";
  if (member.role !== "voter") return "Nothing stops";
  if (voters === 1) return "Everything stops until it is back";
  if (votersHeard - 1 < needed) return "Writes wait until a node is back";
  return member.id === leaderId ? "New election, under a second without writes" : "Nothing stops";
}
