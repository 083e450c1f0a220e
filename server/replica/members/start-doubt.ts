/** Explains why a node does not vote or serve yet, and what to do about it. */
import { shellWord } from "../../../clients/contract.ts";
import type { NodeId } from "../../../raft/index.ts";
import type { EventCode } from "../../platform/event-code.ts";
import type { SnapshotProgress } from "../peer/index.ts";

export interface Doubt {
  readonly kind: keyof typeof WORDS;
  readonly members: readonly NodeId[];
}

/** The texts are for people, so code tests only `adviceKind`. */
export interface StartDoubt {
  readonly text: string;
  readonly advice: string;
  readonly adviceKind?: "lost-disk" | "old-cluster";
}

/** A node without data cannot know whether the others still have the majority that changes need. */
const UNLESS_LOST =
  "If most disks are lost for good, use raft-kv recover on a remaining one, which may lack the last writes. Otherwise";

const WORDS = {
  missing: {
    event: "founders-missing",
    text: "first start: waiting to reach these members",
    advice:
      "If one of them will never start, name it with --absent-founders on the others. That founds a new cluster, which lacks all data of the absent members: if one may have data, start it instead.",
  },
  /** The id of a restored cluster does not follow from the settings. */
  "other-id": {
    event: "disk-empty",
    text: "this disk was wiped, and these members know this node in a cluster with another id, as after a restore",
    advice: `${UNLESS_LOST} stop this node, and start it with the raft-kv join line that this command prints:`,
  },
  past: {
    event: "disk-empty",
    text: "this disk is empty and other members have data: no votes until a leader has been followed",
    advice: "Start the members that are down.",
  },
  /** The node knows no member. If it was added, the leader will call it. */
  uncalled: {
    event: "uncalled",
    text: "this new member waits for the leader to connect",
    advice:
      "Check that it was added with this address (raft-kv member list) and has the same peer secret.",
  },
  /** The leader has reached the node, so its address and its secret are right. */
  following: {
    event: "catching-up",
    text: "this new member gets its data from the leader",
    advice: "Wait. If it makes no progress, run raft-kv doctor at the leader.",
  },
  wiped: {
    event: "disk-empty",
    text:
      "this disk is empty, but these members know this node with another disk: the disk was wiped, and the node " +
      "cannot take part under its old id",
    advice: `${UNLESS_LOST} make this node a new member:`,
  },
  /** Members that know this node would call it now. */
  listening: {
    event: "other",
    text: "first start: listening for members that know this node",
    advice: "",
  },
  /** They cannot prove it (recall.ts). */
  claimed: {
    event: "disk-empty",
    text:
      "this disk is empty, and these members of another cluster, which has another peer secret, " +
      "expect this node as one of theirs: it does not found a cluster",
    advice:
      "If the node lost its disk, copy their secret to its --peer-secret-file, start it again, and " +
      "run at one of them:",
  },
  recalled: {
    event: "recalled",
    text:
      "this disk was empty, but members of this node's cluster know it with another disk: it " +
      "does not serve requests until it is a member again",
    advice: "Run at one of them:",
  },
  /** The cluster is below the lowest served level (feature-levels.ts). */
  older: {
    event: "old-cluster",
    text: "a rolling upgrade needs a finished upgrade to 2.0.0, and these members run an older release or have not finished that upgrade",
    advice:
      "Nothing is lost. Start this node with its previous version again, upgrade all nodes to 2.0.0, and run raft-kv upgrade finish. Or take a backup, stop all nodes, and start this version on each.",
  },
} as const;

/** The advice for these doubts ends with the command that replaces this member. */
const LOST_DISK: readonly Doubt["kind"][] = ["other-id", "wiped", "claimed", "recalled"];

/** `own` is the argument of `member replace`: the id, and the same id with its addresses. */
export function explainDoubt({ kind, members }: Doubt, own: string): StartDoubt {
  const { text, advice } = WORDS[kind];
  const told = members.length === 0 ? text : `${text} (${members.join(", ")})`;
  if (kind === "older") return { text: told, advice, adviceKind: "old-cluster" };
  if (!LOST_DISK.includes(kind)) return { text: told, advice };
  return {
    text: told,
    advice: `${advice} raft-kv member replace ${own.split(" ").map(shellWord).join(" ")}`,
    adviceKind: "lost-disk",
  };
}

export function eventOfDoubt({ kind }: Doubt): EventCode {
  return WORDS[kind].event;
}

/** Completes a sentence about a node that receives a snapshot. */
export function progressText({ receivedBytes, fileBytes }: SnapshotProgress): string {
  const inMiB = (bytes: number): string => (bytes / 2 ** 20).toFixed(1);
  return `has received ${inMiB(receivedBytes)} of ${inMiB(fileBytes)} MiB of a snapshot`;
}

export function withProgress(
  doubt: StartDoubt,
  progress: SnapshotProgress | undefined,
): StartDoubt {
  if (progress === undefined) return doubt;
  return { ...doubt, text: `${doubt.text}; it ${progressText(progress)}` };
}
