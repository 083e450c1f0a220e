/** The data that the page shows for one moment, from a simulation or a script. */
import { type LogIndex, majorityOf, type NodeId, type Term } from "../../raft/index.ts";
import type { Host, Packet } from "../../raft/testing/host.ts";

export interface NodeView {
  readonly id: NodeId;
  readonly role:
    | "follower"
    | "pre-candidate"
    | "candidate"
    | "leader"
    | "learner"
    | "paused"
    | "down";
  readonly term: Term;
  readonly vote: NodeId;
  readonly entries: readonly EntryView[];
  readonly durableIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
}

export interface EntryView {
  readonly index: LogIndex;
  readonly term: Term;
  readonly text: string;
  readonly state: "committed" | "durable" | "flushing";
}

/** A message on its way; `way` increases from 0 at the sender to 1. */
export interface Flight {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly way: number;
  readonly kind: "entries" | "acknowledgement" | "question" | "vote" | "heartbeat";
  readonly isLost: boolean;
}

/** A cut link loses all messages, and a slow one takes ten times as long. */
export type LinkFault = "cut" | "slow";

export interface Happening {
  readonly when: string;
  readonly what: string;
  /** The section of the paper or the thesis. */
  readonly section?: string;
}

export interface Scene {
  readonly nodes: readonly NodeView[];
  readonly flights: readonly Flight[];
  /** The faults of the links in each direction: `1>3`. */
  readonly faults: ReadonlyMap<string, LinkFault>;
  /** Newest last. */
  readonly happenings: readonly Happening[];
  readonly headline: string;
  readonly detail: string;
}

const decoder = new TextDecoder();

export function viewOf(host: Host, isPaused: boolean): NodeView {
  const { id, disk } = host;
  const status = host.isUp ? host.node.status() : undefined;
  const log = host.isUp ? host.log : disk.log;
  const { term, vote, commitIndex } = status ?? disk.hardState;
  const durableIndex = Math.min(disk.log.lastIndex, status?.stableIndex ?? disk.log.lastIndex);
  const entries = log.entries.map((entry): EntryView => {
    const { index } = entry;
    const text = entry.type === "command" ? decoder.decode(entry.data) : entry.type;
    const rest = index <= durableIndex ? "durable" : "flushing";
    return { index, term: entry.term, text, state: index <= commitIndex ? "committed" : rest };
  });
  const role = status === undefined ? "down" : isPaused ? "paused" : status.role;
  const appliedIndex = status?.appliedIndex ?? 0;
  return { id, role, term, vote, entries, durableIndex, commitIndex, appliedIndex };
}

export function kindOf({ envelope: { message } }: Packet): Flight["kind"] {
  switch (message.kind) {
    case "append-entries":
    case "install-snapshot":
      return "entries";
    case "append-entries-response":
    case "install-snapshot-response":
      return "acknowledgement";
    case "request-vote":
    case "timeout-now":
      return "question";
    case "request-vote-response":
      return "vote";
    default:
      return "heartbeat";
  }
}

function electionText(nodes: readonly NodeView[], majority: number): string {
  const standing = nodes.filter(({ role }) => role === "candidate").map(({ id }) => id);
  if (standing.length === 0) {
    return "A node that hears nothing for an election timeout starts an election.";
  }
  const who = standing.length === 1 ? `Node ${standing[0]} asks` : `Nodes ${listed(standing)} ask`;
  return `${who} for votes; ${majority} of ${nodes.length} are needed.`;
}

function listed(ids: readonly NodeId[]): string {
  return `${ids.slice(0, -1).join(", ")} and ${ids.at(-1)}`;
}

/** Returns the leaders of the newest term and of older ones, as a sentence. */
export function verdictOf(nodes: readonly NodeView[]): readonly [string, string] {
  const leaders = nodes.filter(({ role }) => role === "leader").sort((a, b) => b.term - a.term);
  const [leader, ...old] = leaders;
  const awake = nodes.filter(({ role }) => role !== "down" && role !== "paused").length;
  if (leader === undefined) {
    const majority = majorityOf(nodes.length);
    return awake < majority
      ? ["Nobody can lead.", `${awake} of ${nodes.length} nodes are awake; ${majority} are needed.`]
      : ["Nobody leads.", electionText(nodes, majority)];
  }
  const believers = old.map(
    ({ id, term }) => `Node ${id} still believes it leads, in term ${term}.`,
  );
  const { entries, commitIndex } = leader;
  const last = entries.at(-1)?.index ?? 0;
  const open = last - commitIndex;
  const waiting = open === 1 ? "One of its entries waits" : `${open} of its entries wait`;
  const rest = open === 0 ? "All it has is committed." : `${waiting} for a majority.`;
  return [`Node ${leader.id} leads in term ${leader.term}.`, [...believers, rest].join(" ")];
}
