/**
 * Traces all cores in this process, regardless of their host. Each call of a `RaftNode` is a step.
 * The core has no code for this. Only one listener may be active at a time.
 */
import {
  type Entry,
  type Envelope,
  RaftNode,
  type ReadRequested,
  type SnapshotMetadata,
} from "../../../raft/index.ts";
import { GroupPast } from "./group-past.ts";
import type { Input, LogChange, Output, Start } from "./trace.ts";
import { TraceJudge } from "./trace-judge.ts";
import type { TracedLog } from "./traced-log.ts";

export interface Overheard {
  /** The number of traces, one for each start of a node. */
  readonly traces: number;
  readonly steps: number;
  /** The number of messages that the nodes received. */
  readonly messages: number;
  /** The first broken rule. Nothing after it was checked. */
  readonly broken: string | undefined;
}

export interface Ears {
  /** Restores the methods of the core. */
  stop(): Overheard;
}

type Method = Exclude<keyof RaftNode, Getter>;
type Getter =
  | ("term" | "role" | "leaderId" | "isLeaderChanging" | "commitIndex" | "lastIndex")
  | ("uncommittedBytes" | "isRecovering" | "isInStep" | "neededFrom" | "configuration")
  | "hasGivenUpTransfer"
  | ("configurationIndex" | "isCommitUntold" | "awaitsCommit" | "isReplicating")
  | ("committedConfiguration" | "entry" | "confChangeRefusal" | "hasReady" | "clusterTime")
  | ("lastTime" | "snapshotMetadata" | "status" | "maySkipTo" | "uncommittedPauseMs");
type InputOf = (args: readonly unknown[], result: unknown) => Input;

const other = (name: string): InputOf => {
  const input: Input = { kind: "other", name };
  return () => input;
};
const same = (input: Input): InputOf => {
  return () => input;
};

/** All methods that may change a node. */
const INPUTS: Readonly<Record<Method, InputOf>> = {
  step: ([envelope]) => ({ kind: "message", envelope: envelope as Envelope }),
  tick: same({ kind: "tick" }),
  propose: same({ kind: "proposal" }),
  proposeTime: same({ kind: "proposal" }),
  proposeFeatureLevel: same({ kind: "proposal" }),
  proposeConfChange: same({ kind: "proposal" }),
  readIndex: ([context], result) => {
    const read = result as ReadRequested;
    const index = read.kind === "confirmed" ? read.index : undefined;
    return { kind: "read", context: context as number, index };
  },
  ready: (_, result) => ({ kind: "output", output: result as Output }),
  synced: ([sequence]) => ({ kind: "flushed", sequence: sequence as number }),
  allowVoting: same({ kind: "trusted" }),
  whole: same({ kind: "trusted" }),
  transferLeadership: other("hands over"),
  stopTime: other("stops the time"),
  namePauses: other("names its pauses"),
  jumpTime: other("lets the time jump"),
  worked: other("has worked"),
  excuse: other("excuses a busy member"),
  forwarded: other("gets forwarded writes"),
  held: other("holds a write"),
  applied: other("has applied"),
  skippedTo: other("has skipped entries"),
  tellCommit: other("tells what is committed"),
  startRound: other("starts a round"),
  entriesRead: other("has read entries"),
  compact: other("compacts"),
  snapshotInstalled: other("has installed a snapshot"),
  reportUnreachable: other("hears that one cannot be reached"),
  reportReachable: other("hears that one can be reached"),
  reportSnapshot: other("hears of a snapshot"),
};

let isHeard = false;
let groupName = "";

/** Assigns all cores that are called for the first time from now on to this group. */
export function speakFor(name: string): void {
  groupName = name;
}

export function overhear(): Ears {
  if (isHeard) throw new Error("somebody listens to the cores already");
  isHeard = true;
  const listener = new Listener();
  const core = RaftNode.prototype;
  const originals = Object.entries(INPUTS).map(([name, inputOf]) => {
    const original = Reflect.get(core, name);
    Reflect.set(core, name, function heard(this: RaftNode, ...args: readonly unknown[]): unknown {
      const judge = listener.judgeOf(this);
      const result: unknown = Reflect.apply(original, this, args);
      if (judge !== undefined) listener.heard(this, judge, inputOf(args, result));
      return result;
    });
    return [name, original] as const;
  });
  return {
    stop: () => {
      for (const [name, original] of originals) Reflect.set(core, name, original);
      isHeard = false;
      return listener.overheard;
    },
  };
}

class Listener {
  /** The history by group, since groups commit entries independently. */
  readonly #pasts = new Map<string, GroupPast>();
  /** The map is weak, so that nodes that are no longer used can be collected. */
  readonly #judges = new WeakMap<RaftNode, TraceJudge>();
  #traces = 0;
  #steps = 0;
  #messages = 0;
  #broken: string | undefined;

  get overheard(): Overheard {
    const counts = { traces: this.#traces, steps: this.#steps, messages: this.#messages };
    return { ...counts, broken: this.#broken };
  }

  /**
   * Must be called before a method of the node, so that the trace begins with the state at its
   * start.
   */
  judgeOf(node: RaftNode): TraceJudge | undefined {
    if (this.#broken !== undefined) return undefined;
    const known = this.#judges.get(node);
    if (known !== undefined) return known;
    const past = this.#pasts.get(groupName) ?? new GroupPast();
    this.#pasts.set(groupName, past);
    const judge = new TraceJudge(startOf(node), past);
    this.#judges.set(node, judge);
    this.#traces += 1;
    return judge;
  }

  heard(node: RaftNode, judge: TraceJudge, input: Input): void {
    this.#steps += 1;
    if (input.kind === "message") this.#messages += 1;
    try {
      judge.take({ input, state: node.status(), change: changeOf(node, judge.log, input) });
    } catch (error) {
      this.#broken = error instanceof Error ? error.message : String(error);
      throw error;
    }
  }
}

function startOf(node: RaftNode): Start {
  const { id, firstIndex, lastIndex, ...state } = node.status();
  const entries: Entry[] = [];
  let index = lastIndex;
  for (; index >= firstIndex; index -= 1) {
    const entry = node.entry(index);
    if (entry === undefined) break;
    entries.push(entry);
  }
  entries.reverse();
  const isEmpty = entries.length === 0 && index > 0;
  const term = index === 0 ? 0 : isEmpty ? node.snapshotMetadata(index).term : undefined;
  const { committedConfiguration: configuration } = node;
  return { id, state, base: { index, term }, entries, configuration };
}

function changeOf(node: RaftNode, known: TracedLog, input: Input): LogChange | undefined {
  if (input.kind !== "message") return entriesChange(node, known, []);
  const { message } = input.envelope;
  if (message.kind === "install-snapshot") return installed(node, known, message.metadata);
  return entriesChange(node, known, message.kind === "append-entries" ? message.entries : []);
}

/**
 * Returns the difference between a node's log and the known one. It compares entries from the end
 * back to the first equal one, and all entries in the message that the node just received.
 */
function entriesChange(
  node: RaftNode,
  known: TracedLog,
  sent: readonly Entry[],
): LogChange | undefined {
  const { lastIndex } = node;
  let kept = Math.min(lastIndex, known.lastIndex);
  while (kept > known.baseIndex && isOther(node, known, kept)) kept -= 1;
  for (const { index } of sent) {
    if (index <= kept && isOther(node, known, index)) kept = index - 1;
  }
  if (kept === lastIndex && kept === known.lastIndex) return undefined;
  return { kind: "entries", kept, entries: entriesBehind(node, kept) };
}

function isOther(node: RaftNode, known: TracedLog, index: number): boolean {
  const entry = node.entry(index);
  return entry !== undefined && entry.term !== known.termAt(index);
}

function entriesBehind(node: RaftNode, kept: number): readonly Entry[] {
  const entries: Entry[] = [];
  for (let index = kept + 1; index <= node.lastIndex; index += 1) {
    const entry = node.entry(index);
    if (entry === undefined) throw new Error(`node ${node.status().id} forgot ${index} at once`);
    entries.push(entry);
  }
  return entries;
}

/** Returns undefined if the log already had the entries that the snapshot covers. */
function installed(
  node: RaftNode,
  known: TracedLog,
  metadata: SnapshotMetadata,
): LogChange | undefined {
  const { index, term } = metadata;
  const hadIt = known.lastIndex === index && known.termAt(index) === term;
  const isAnew = node.lastIndex === index && node.status().firstIndex === index + 1;
  return isAnew && !hadIt ? { kind: "snapshot", metadata } : entriesChange(node, known, []);
}
