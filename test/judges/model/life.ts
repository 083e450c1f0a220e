/**
 * A node of the core with its disk, from one start to the next, and the effect of inputs on both.
 *
 * The search controls the time. A clock only advances if its member `doubt`s the leader (an
 * election timeout without a message), if its timer `lapse`s (until the member does something), or
 * if a leader `beat`s (one heartbeat interval). The clocks of different members are independent, so
 * each may be as late or as early as possible. Cluster time never advances.
 */
import type {
  ConfChange,
  Configuration,
  Entry,
  Envelope,
  NodeId,
  RaftNode,
  ReadState,
  Ready,
  RestoredState,
  SnapshotMetadata,
} from "../../../raft/index.ts";
import { copyOf, imageOf } from "./image.ts";
import type { OpenCore } from "./open-core.ts";
import { logView, type View, votersIn } from "./view.ts";

export type Input =
  | { readonly kind: "hear"; readonly envelope: Envelope }
  | { readonly kind: "doubt" | "lapse" | "beat" | "flush" | "restart" | "compact" }
  | { readonly kind: "propose"; readonly value: number }
  | { readonly kind: "change"; readonly change: ConfChange }
  | { readonly kind: "transfer"; readonly to: NodeId }
  | { readonly kind: "read"; readonly context: number };

export interface LifeOptions {
  readonly core: OpenCore;
  readonly configuration: Configuration;
  /** Whether each flush is a separate input. Otherwise everything is durable immediately. */
  readonly hasLateDisk: boolean;
}

const TICK_MS = 10;
const ELECTION_TIMEOUT_MS = 2 * TICK_MS;
/** Longer than any election timeout. */
const LAPSE_TICKS_MAX = 8;
/**
 * The limit of the random number that a node draws once per start, to distinguish its requests from
 * those before the start.
 */
const LIFE_DICE = 2 ** 30;

/** The fields of the core that are accessible here (open-core.ts). */
interface OpenNode {
  readonly $state: {
    timeReading: { readonly atMs: number } | undefined;
    readonly role: {
      readonly flushWatch?: { readonly $patience: object };
      isRefused?: boolean;
    };
    readonly timing: { readonly $silence: object; readonly $pause: object; readonly $vote: object };
    readonly log: {
      readonly $base: Entry;
      readonly $entries: readonly Entry[];
      readonly $snapshot: SnapshotMetadata | undefined;
    };
  };
}

export class Life {
  /** The messages that the last input caused. */
  readonly sent: Envelope[] = [];
  readonly reads: ReadState[] = [];
  readonly #options: LifeOptions;
  readonly #id: NodeId;
  #node: RaftNode;
  #disk: RestoredState;
  #unflushed: Ready[] = [];
  #nowMs = 0;
  /** The number of starts. */
  #number = 1;

  private constructor(options: LifeOptions, id: NodeId, disk: RestoredState, node?: RaftNode) {
    this.#options = options;
    this.#id = id;
    this.#disk = disk;
    this.#node = node ?? this.#start();
  }

  static from(options: LifeOptions, id: NodeId, disk: RestoredState): Life {
    const life = new Life(options, id, disk);
    life.#settle();
    return life;
  }

  get isFlushing(): boolean {
    return this.#unflushed.length > 0;
  }

  /** Returns a copy that continues from this state independently. */
  another(): Life {
    const other = new Life(this.#options, this.#id, this.#disk, copyOf(this.#node));
    other.#unflushed = [...this.#unflushed];
    other.#nowMs = this.#nowMs;
    other.#number = this.#number;
    return other;
  }

  take(input: Input): void {
    this.sent.length = 0;
    this.reads.length = 0;
    this.#do(input);
    this.#settle();
  }

  /** Returns a description of everything on which the node's future depends. */
  image(): string {
    const node = imageOf(this.#node, this.#nowMs, ELECTION_TIMEOUT_MS);
    return `${node} ${imageOf(this.#disk)} ${imageOf(this.#unflushed)} ${this.#number}`;
  }

  view(): View {
    const { log } = this.#open();
    const { snapshot, hardState, entries } = this.#disk;
    const first = log.$snapshot?.configuration ?? this.#options.configuration;
    return {
      id: this.#id,
      term: this.#node.term,
      role: this.#node.role,
      commitIndex: this.#node.commitIndex,
      log: logView(log.$base, log.$entries),
      voters: votersIn(log.$entries, first),
      disk: { term: hardState.term, vote: hardState.vote, log: logView(snapshot, entries) },
    };
  }

  #do(input: Input): void {
    const node = this.#node;
    switch (input.kind) {
      case "hear":
        node.step(input.envelope, this.#nowMs);
        return;
      case "propose":
        node.propose(new Uint8Array([input.value]), this.#nowMs);
        return;
      case "change":
        node.proposeConfChange(input.change, this.#nowMs);
        return;
      case "transfer":
        node.transferLeadership(input.to, this.#nowMs);
        return;
      case "read": {
        const { context } = input;
        const asked = node.readIndex(context, this.#nowMs);
        if (asked.kind === "confirmed") this.reads.push({ context, index: asked.index });
        return;
      }
      case "compact":
        this.#compact();
        return;
      case "flush":
        this.#flush();
        return;
      case "restart":
        this.#unflushed = [];
        this.#nowMs = 0;
        this.#number += 1;
        this.#node = this.#start();
        return;
      case "doubt":
        for (let ms = 0; ms < ELECTION_TIMEOUT_MS; ms += TICK_MS) this.#tick();
        return;
      case "beat":
        this.#tick();
        return;
      case "lapse":
        this.#lapse();
        return;
    }
  }

  /** A leader without any answers steps down. The messages that it sends until then are lost. */
  #lapse(): void {
    const wasLeader = this.#node.role === "leader";
    for (let tick = 0; tick < LAPSE_TICKS_MAX; tick += 1) {
      this.#tick();
      if (wasLeader && this.#node.role === "leader") {
        this.#settle();
        this.sent.length = 0;
      } else if (this.#node.hasReady()) return;
    }
  }

  #tick(): void {
    this.#nowMs += TICK_MS;
    const state = this.#open();
    const { timeReading } = state;
    if (timeReading !== undefined) state.timeReading = { ...timeReading, atMs: this.#nowMs };
    this.#node.tick(this.#nowMs);
  }

  #start(): RaftNode {
    const { core, configuration } = this.#options;
    const config = {
      ...core.DEFAULT_RAFT_CONFIG,
      id: this.#id,
      initialConfiguration: configuration,
      initialTime: 0,
      tickMs: TICK_MS,
      heartbeatMs: TICK_MS,
      electionTimeoutMs: ELECTION_TIMEOUT_MS,
      // Each message has one entry, so that logs can also differ in the middle of a batch.
      appendBytesMax: 1,
    };
    const dice = { below: (limit: number) => (limit === LIFE_DICE ? this.#number : limit - 1) };
    return new core.RaftNode(config, this.#disk, dice, this.#nowMs);
  }

  /** Executes each Ready in the required order (raft/ready.ts). */
  #settle(): void {
    while (this.#node.hasReady()) {
      const ready = this.#node.ready();
      this.sent.push(...ready.messages);
      this.reads.push(...ready.readStates);
      const applied = ready.committedEntries.at(-1);
      if (applied !== undefined) this.#node.applied(applied.index);
      if (!ready.hasPersist && ready.messagesAfterSync.length === 0) continue;
      this.#unflushed.push(ready);
      if (!this.#options.hasLateDisk) this.#flush();
    }
    this.#shortenTimeouts();
  }

  /** A longer timeout allows no other behaviour, because the search chooses when timers lapse. */
  #shortenTimeouts(): void {
    const { role, timing } = this.#open();
    for (const one of [timing.$silence, timing.$pause, timing.$vote, role.flushWatch?.$patience]) {
      if (one !== undefined) Reflect.set(one, "$recentMs", 0);
    }
    if (this.#node.role === "candidate") role.isRefused = true;
  }

  #flush(): void {
    const ready = this.#unflushed.shift();
    if (ready === undefined) return;
    this.#disk = written(this.#disk, ready);
    this.#node.synced(ready.persistSequence);
    if (ready.snapshot !== undefined) this.#node.snapshotInstalled(ready.snapshot);
    this.sent.push(...ready.messagesAfterSync);
  }

  /** Replaces the log up to the applied index by a snapshot. */
  #compact(): void {
    const { appliedIndex } = this.#node.status();
    if (appliedIndex <= (this.#disk.snapshot?.index ?? 0)) return;
    const snapshot = this.#node.snapshotMetadata(appliedIndex);
    const entries = this.#disk.entries.filter(({ index }) => index > appliedIndex);
    this.#disk = { ...this.#disk, snapshot, entries };
    this.#node.compact(snapshot, appliedIndex + 1);
  }

  #open(): OpenNode["$state"] {
    return (this.#node as unknown as OpenNode).$state;
  }
}

function written(disk: RestoredState, ready: Ready): RestoredState {
  const hardState = ready.hardState ?? disk.hardState;
  if (ready.snapshot !== undefined) return { hardState, snapshot: ready.snapshot, entries: [] };
  const first = ready.entries[0];
  if (first === undefined) return { ...disk, hardState };
  const kept = disk.entries.filter(({ index }) => index < first.index);
  return { ...disk, hardState, entries: [...kept, ...ready.entries] };
}
