/** Explains what a node with `--discover` waits for, and what to do about it. */

import type { EventCode } from "../../platform/event-code.ts";
import type { StartDoubt } from "../members/start-doubt.ts";
import type { Admission, Standing } from "./talk.ts";

export type Waiting =
  | Admission
  | "no-cluster"
  | "no-leader"
  | "several-clusters"
  | "other-cluster"
  | "unfinished-founding"
  | "leader-silent";

export const ASSIGNING: StartDoubt = {
  text: "first start: preparing the data directory",
  advice: "With a backup, this takes as long as reading it.",
};

const DELETE = "stop the node, delete its data directory or volume, and start it again";

const WORDS: Readonly<Record<Waiting, StartDoubt>> = {
  "no-cluster": {
    text: "waiting to join: this disk is empty, and no node at the addresses of --discover belongs to a cluster",
    advice:
      "If there is a cluster, start its members, or correct --discover. A new cluster lacks all data of members that are down. Only for a new one, or if all disks are lost: raft-kv found --nodes N [--restore BACKUP]",
  },
  "no-leader": {
    text: "waiting to join: this disk is empty, and the cluster has no leader",
    advice:
      "Start the members that are down, or repeat raft-kv found if it was interrupted. If most disks are lost for good, make a backup with raft-kv recover, and restore it on empty disks. Writes that only the lost disks had are lost then.",
  },
  "several-clusters": {
    text: "waiting to join: the addresses of --discover lead to several clusters",
    advice: "Correct --discover, or stop the nodes of the wrong cluster.",
  },
  "unfinished-founding": {
    text: "first start: waiting for the other first members",
    advice:
      "Start them, and repeat raft-kv found: it completes the founding, or says what prevents that.",
  },
  "leader-silent": {
    text: "waiting to join: the leader cannot be asked",
    advice: "Check the network to it. It must run with --discover, too.",
  },
  pending: {
    text: "waiting to join: the leader is adding this node",
    advice: "If this lasts, run raft-kv doctor.",
  },
  member: {
    text: "waiting to join: this node is added, and votes once the leader has sent it all data",
    advice: "If raft-kv member list shows it as down, check that the members can reach {peer}.",
  },
  "predecessor-answers": {
    text: "waiting to join: this disk is empty, and member {id} was heard with another disk a moment ago",
    advice: "This node replaces it once it stays silent. If two nodes run with this id, stop one.",
  },
  "predecessor-elsewhere": {
    text: "waiting to join: member {id} has another peer address than {peer}",
    advice:
      "Correct --id or --advertise. If this node is to replace that member: raft-kv member remove {id}",
  },
  "predecessor-observes": {
    text: "waiting to join: this disk is empty, and member {id} is an observer with another disk",
    advice:
      "Stop this node, run raft-kv member remove {id} and raft-kv member add {id}={peer}/{client} --observer, and start it again.",
  },
  "address-taken": {
    text: "waiting to join: a member with another id has an address of this node",
    advice: "Correct --id or --advertise, or remove that member (raft-kv member list).",
  },
  "majority-away": {
    text: "waiting to join: too few members are up to replace member {id}",
    advice: "Start the members that are down.",
  },
  removed: {
    text: "this node was removed from its cluster, or another disk has replaced it, and it does not join again with its old data",
    advice: `If it is no longer needed, stop it. To let it join again, ${DELETE}.`,
  },
  "other-cluster": {
    text: "waiting to join: this disk belongs to another cluster than the one that runs at the addresses of --discover",
    advice: `If its data is no longer needed, ${DELETE}.`,
  },
};

/** `detail` says which addresses do not answer, and why. */
export function explainWaiting(waiting: Waiting, self: Standing, detail: string): StartDoubt {
  const fill = (words: string): string =>
    words
      .replaceAll("{id}", String(self.id))
      .replaceAll("{peer}", self.peerAddress)
      .replaceAll("{client}", self.clientAddress);
  const { text, advice } = WORDS[waiting];
  return { text: detail === "" ? fill(text) : `${fill(text)} (${detail})`, advice: fill(advice) };
}

export function eventOfWaiting(waiting: Waiting): EventCode {
  if (waiting === "unfinished-founding") return "founders-missing";
  return waiting === "removed" ? "removed" : "joining-waits";
}
