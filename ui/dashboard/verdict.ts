/**
 * Summarizes the state of the cluster in a sentence, and says in another how many nodes may fail.
 */
import type { ClusterResponse, MemberView } from "../../clients/contract.ts";
import type { World } from "./model.ts";
import { counted, duration, spelled } from "./words.ts";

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

/** The word, the headline and the detail for each obstacle that does not pass by itself. */
const STOPS = {
  "no-quorum": [
    "No quorum",
    "No quorum. Writes are refused.",
    "If the members that are down return with their disks, writes continue and nothing is lost.",
  ],
  "majority-lost": [
    "No quorum",
    "Most voters have lost their data. Writes are refused.",
    "Keep the remaining disks. The last acknowledged writes may be missing from them.",
  ],
  "no-room": ["No room", "No room on disk. Writes fail.", "Free some space: nothing is lost."],
  "no-commit": ["Stalled", "The cluster cannot commit. Writes fail.", "Check the voters' disks."],
  disputed: ["Disputed", "The members' states differ. Writes are refused.", "See their logs."],
} as const;

function judge(cluster: ClusterResponse): Verdict {
  const { nodeId, leaderId, needed, voters, verdict, findings } = cluster;
  // Behind a proxy, another node may answer than the one that has served this page.
  if (verdict === undefined) {
    const headline = `Node ${nodeId} runs an older version than this page.`;
    return { tone: "warn", word: "Older node", headline, detail: "Open that node's own page." };
  }
  const { obstacle, usableVoters } = verdict;
  if (obstacle === "not-begun") {
    const detail = "It cannot judge the cluster: open another node, or run raft-kv doctor.";
    return { tone: "bad", word: "Waiting", headline: `Node ${nodeId} does not serve yet.`, detail };
  }
  const doubted = doubtedIn(cluster);
  const usable = doubted === 0 ? usableVoters : `at least ${usableVoters - doubted}`;
  const heard = `Writes need ${needed} of ${counted(voters, "voter")}; ${usable} can store them.`;
  if (obstacle !== null && obstacle !== "no-leader") {
    const [word, headline, detail] = STOPS[obstacle];
    return { tone: "bad", word, headline, detail: `${heard} ${detail}` };
  }
  if (!isLed(cluster)) {
    const detail = `${heard} This usually takes less than a second.`;
    const why = leaderId === null ? "" : `Node ${leaderId} was the leader and does not answer. `;
    const headline = `${why}Electing a leader. Writes wait.`;
    return { tone: "warn", word: "Electing", headline, detail };
  }
  const spare = spareOf(cluster);
  const next =
    spare === 0
      ? `If another node fails, writes ${verdict.mayFail > 0 ? "may " : ""}stop.`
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

/**
 * The voters that the verdict counts on, although they do not answer this node. A new leader counts
 * on the old one for a moment, and a leader may reach a member that this node does not.
 */
export function doubtedIn({ members }: ClusterResponse): number {
  return members.filter(({ role, isHeard, lacks }) => role === "voter" && !isHeard && !lacks)
    .length;
}

/** How many nodes may fail, even if all that do not answer are down. */
function spareOf(cluster: ClusterResponse): number {
  return Math.max(0, (cluster.verdict?.mayFail ?? 0) - doubtedIn(cluster));
}

/** Describes the effects if this node fails now. */
export function ifItFails(member: MemberView, cluster: ClusterResponse): string {
  const { verdict, leaderId, voters } = cluster;
  if (member.lacks && member.lacks !== "contact") return `Lacks ${member.lacks} already`;
  if (!member.isHeard) return "Not heard already";
  if (verdict === undefined || verdict.obstacle === "not-begun") return "–";
  if (member.role !== "voter") return "Nothing stops";
  if (voters === 1) return "Everything stops until it is back";
  if (verdict.obstacle !== null) return "Writes have stopped already";
  if (verdict.mayFail === 0) return "Writes wait until a node is back";
  if (spareOf(cluster) === 0) return "Writes may wait until a node is back";
  return member.id === leaderId ? "New election, under a second without writes" : "Nothing stops";
}
