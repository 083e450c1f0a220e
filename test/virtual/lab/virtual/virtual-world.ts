/**
 * The lab in virtual time, with whole replicas in the simulator (virtual/simulation). The
 * simulator's ledger checks every step, and test scripts wait for virtual milliseconds.
 *
 * A script is ordinary asynchronous code. It runs until it waits. Then events run until one of them
 * ends a wait, and the script continues (`drive`). So scripts and events never overlap, and the
 * seed determines the order of everything.
 */

import { SeededRandom } from "../../../../raft/index.ts";
import { SESSION_LIMITS } from "../../../../server/kv/3-execution/sessions/sessions.ts";
import type { WriteOutcome } from "../../../../server/replica/outcome.ts";
import { ENTRY_HEADER_BYTES } from "../../../../storage/index.ts";
import type { ObservedRecord } from "../../../judges/linearizability/index.ts";
import { require } from "../../simulation/checks/violation.ts";
import { Cluster } from "../../simulation/cluster.ts";
import type { SimulatedNode } from "../../simulation/node/node.ts";
import type { Shape } from "../../simulation/shape.ts";
import type { Intent } from "../../simulation/workload/operation.ts";
import { encode, observed } from "../../simulation/workload/translation.ts";
import { type LabTest, type SnapshotRule, TIMING } from "../lab-test.ts";
import type { LabClient, ProposalOutcome, ServerView, Traffic, Weather, World } from "../world.ts";
import { Carriage } from "./carriage.ts";
import { VirtualClient } from "./virtual-client.ts";

const KIB = 1024;
const NEVER = Number.MAX_SAFE_INTEGER;
const SHUTDOWN_GRACE_MS = 4_000;
const PACE_MS = 150;
/** Every server has started after this time. */
const START_MS = 60;

export class VirtualWorld implements World {
  readonly ids: readonly number[];
  readonly random: SeededRandom;
  readonly paceMs = PACE_MS;
  readonly cluster: Cluster;
  weather: Weather;
  entryBytesMax = 0;
  readonly #carriage: Carriage;
  /** The links that this world has cut. */
  readonly #cuts = new Set<string>();
  /** The number of waits that events have ended since the script last ran. */
  #wakes = 0;

  constructor(test: LabTest, seed: number, keepsLines: boolean) {
    this.random = new SeededRandom(Math.imul(seed, 0x9e3779b1) >>> 0);
    this.cluster = new Cluster(seed, shapeOf(test), keepsLines);
    this.ids = this.cluster.nodes.map(({ id }) => id);
    this.weather = { isUnreliable: test.isUnreliable ?? false, hasLongReordering: false };
    const random = new SeededRandom(Math.imul(seed, 0x85ebca6b) >>> 0);
    this.#carriage = new Carriage(random, () => this.weather, test.countsBytes ?? false);
    this.cluster.network.conduct = this.#carriage.conduct;
    this.cluster.network.losesSnapshot = this.#carriage.losesSnapshot;
    this.setWeather(this.weather);
  }

  /** Runs a script until it ends. No events run after that. */
  async drive(run: () => Promise<void>): Promise<void> {
    this.cluster.scheduler.runFor(START_MS);
    const script = run();
    let isOver = false;
    const over = (): void => {
      isOver = true;
    };
    script.then(over, over);
    for (;;) {
      // Waits until no promise can continue. Then the script is waiting for an event.
      await new Promise((resolve) => setImmediate(resolve));
      if (isOver) break;
      this.#wakes = 0;
      this.cluster.scheduler.runWhile(() => this.#wakes === 0);
    }
    await script;
  }

  /** Returns a promise that an event settles by calling the given function. */
  wait<Value>(start: (done: (value: Value) => void) => void): Promise<Value> {
    return new Promise((resolve) => {
      start((value) => {
        this.#wakes += 1;
        resolve(value);
      });
    });
  }

  nowMs(): number {
    return this.cluster.scheduler.nowMs;
  }

  sleep(ms: number): Promise<void> {
    return this.wait((done) => void this.cluster.scheduler.after(ms, () => done(undefined)));
  }

  // ---- Faults ----------------------------------------------------------------------------------

  setWeather(weather: Weather): void {
    this.weather = weather;
    // Pieces of snapshots are not messages, so the network's general delay applies to them.
    const { faults } = this.cluster.network;
    faults.delay = weather.isUnreliable ? 1 : 0;
    faults.delayMsMax = 26;
  }

  setLinks(isOpen: (one: number, other: number) => boolean): void {
    const { network } = this.cluster;
    for (const one of this.ids) {
      for (const other of this.ids) {
        const link = `${one}>${other}`;
        const isCut = one !== other && !isOpen(one, other);
        if (isCut === this.#cuts.has(link)) continue;
        if (isCut) {
          this.#cuts.add(link);
          network.cut(one, other);
        } else {
          this.#cuts.delete(link);
          network.mend(one, other);
        }
      }
    }
  }

  async crash(id: number): Promise<void> {
    this.#node(id).crash("nothing");
  }

  async shutdown(id: number): Promise<void> {
    const node = this.#node(id);
    const { process } = node;
    if (process === undefined) return;
    await this.wait((done) => {
      process.clock.deliver(() => {
        const { replica } = process;
        replica.leave(() => replica.close(SHUTDOWN_GRACE_MS, () => done(undefined)));
      });
    });
    node.crash("everything");
  }

  async start(id: number): Promise<void> {
    this.#node(id).start();
  }

  // ---- Looking and asking ----------------------------------------------------------------------

  async view(id: number): Promise<ServerView | undefined> {
    const { process } = this.#node(id);
    if (process === undefined) return undefined;
    const { role, term, lastIndex } = process.replica.raft;
    const snapshotIndex = process.storage.snapshot?.metadata.index ?? 0;
    return {
      isLeader: role === "leader",
      term,
      applied: process.machine.revision,
      logEntries: lastIndex - snapshotIndex,
      snapshotIndex,
    };
  }

  async snapshotBytes(id: number): Promise<number> {
    const { process } = this.#node(id);
    let bytes = 0;
    if (process?.storage.snapshot === undefined) return 0;
    process.storage.readSnapshot((chunk) => {
      bytes += chunk.length;
    });
    return bytes;
  }

  async recordOf(id: number, key: string): Promise<ObservedRecord | undefined> {
    const { process } = this.#node(id);
    return observed(process?.machine.reader.get(key)) ?? undefined;
  }

  async propose(id: number, key: string, value: string): Promise<ProposalOutcome> {
    const condition = { kind: "none" } as const;
    const intent: Intent = {
      kind: "put",
      key,
      value,
      condition,
      wantPrevious: false,
      stamp: undefined,
    };
    const outcome = await this.submit(this.#node(id), intent, false);
    switch (outcome.kind) {
      case "applied": {
        const { result } = outcome;
        if (result.kind !== "put") return { kind: "refused" };
        return { kind: "applied", index: result.revision, version: result.version };
      }
      case "not-applied":
        return { kind: "refused" };
      case "unknown":
        return { kind: "unknown" };
    }
  }

  /** Makes one attempt. The ledger learns of it before it is sent and when it is answered. */
  submit(node: SimulatedNode, intent: Intent, forward: boolean): Promise<WriteOutcome> {
    const { ledger } = this.cluster;
    const attempt = ledger.begin(intent, ledger.seen);
    const command = encode(intent, attempt.id, this.random);
    this.entryBytesMax = Math.max(this.entryBytesMax, command.length + ENTRY_HEADER_BYTES);
    return this.wait((done) => {
      this.cluster.submit(node, command, forward, (outcome) => {
        attempt.outcome = outcome.kind;
        if (outcome.kind === "applied") ledger.answered(attempt, outcome.result);
        const isDone = outcome.kind === "not-applied" && attempt.index !== 0;
        require(!isDone, () =>
          `attempt ${attempt.id} is in the log at ${attempt.index}, answered as not applied`);
        done(outcome);
      });
    });
  }

  client(reach: readonly number[] = this.ids): LabClient {
    return new VirtualClient(
      this,
      reach.map((id) => this.#node(id)),
    );
  }

  async traffic(): Promise<Traffic> {
    return this.#carriage.traffic;
  }

  #node(id: number): SimulatedNode {
    const node = this.cluster.nodes[id - 1];
    if (node === undefined) throw new Error(`there is no server ${id}`);
    return node;
  }
}

const KEEPS_LITTLE = {
  smallSegmentsMax: NEVER,
  retainedEntries: 0,
  heldBytesMax: 1e9,
  memoryBytesMax: 0,
};

const HISTORY_SIZES = { bytesMax: 1024 * KIB, revisionsMax: 10_000 } as const;

function shapeOf(test: LabTest): Shape {
  return {
    nodes: test.servers,
    timing: { ...TIMING, leaseDriftBound: undefined },
    snapshots: { ...policyOf(test.snapshots), ...KEEPS_LITTLE },
    sessionLimits: SESSION_LIMITS,
    // History is short, because snapshots include it and the lab limits the size of the state.
    history: { ageMsMax: 10, ...HISTORY_SIZES, endless: HISTORY_SIZES },
    storage: { segmentBytes: [64 * KIB], batchBytesMax: 64 * KIB },
    diskMsMax: 1,
    usesWire: false,
    pieceMs: 0,
    // The simulator's own clients are not used.
    clients: 0,
    keys: 0,
    thinkMs: 0,
    pipeline: 0,
    valueBytesMax: 0,
    flow: undefined,
    mixesEngines: false,
    promotesLearners: false,
    pipedKeys: 0,
  };
}

function policyOf(rule: SnapshotRule | undefined) {
  if (rule === undefined) return { everyEntries: NEVER, everyBytes: NEVER };
  if ("everyEntries" in rule) return { everyEntries: rule.everyEntries, everyBytes: NEVER };
  return { everyEntries: NEVER, everyBytes: rule.everyBytes };
}
