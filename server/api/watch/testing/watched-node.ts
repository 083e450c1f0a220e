/**
 * The state of one node with a watch hub. Applied commands cause events, and a test controls the
 * time.
 */

import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import { FEATURE_LEVEL_MAX, KvStateMachine } from "../../../kv/index.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../../kv/testing/entries.ts";
import type { MemoryAccount } from "../../../platform/memory-account.ts";
import { accountOf } from "../../../platform/testing/accounts.ts";
import type { ReadOutcome, ReadRequest } from "../../../replica/outcome.ts";
import type { NodeGateway } from "../../gateway.ts";
import { WatchHub } from "../index.ts";

interface HubLimits {
  readonly tailBytes: number;
  /** The limit of the account of memory and its reserve together. */
  readonly unsentBytes: number;
}

export class WatchedNode {
  readonly clock = new ManualClock();
  readonly hub: WatchHub;
  readonly memory: MemoryAccount;
  readonly machine = new KvStateMachine();
  log: LogWriter;
  /** If set, every read gets this outcome and is not granted. */
  refusal: ReadOutcome | undefined;
  hasLeader = true;
  #advanced: () => void = () => {};

  constructor(limits?: HubLimits) {
    this.log = new LogWriter(this.machine);
    this.log.raiseLevel(FEATURE_LEVEL_MAX);
    this.memory = accountOf(this.clock, limits && limits.unsentBytes / 2);
    this.hub = new WatchHub({
      gateway: this.#gateway(),
      clock: this.clock,
      work: { add: (step) => this.#work(step) },
      memory: this.memory,
      tailBytesMax: limits?.tailBytes,
    });
  }

  apply(command: Uint8Array): void {
    this.log.apply(command);
    this.#advanced();
  }

  /** Restores the state from a snapshot, with which its history begins. */
  restore(source: KvStateMachine): void {
    restoreFrom(this.machine, captureChunks(source));
    this.log = new LogWriter(this.machine, this.log.time, this.log.index);
    this.#advanced();
  }

  /** Runs until nothing is left to do at the current time. */
  settle(): void {
    while (this.clock.runSoon());
  }

  #work(step: () => boolean): void {
    this.clock.soon(() => {
      if (!step()) this.#work(step);
    });
  }

  #gateway(): Pick<NodeGateway, "reader" | "read" | "leader" | "onAdvance"> {
    const node = this;
    return {
      get reader() {
        return node.machine.reader;
      },
      read: (request, done) => node.#read(request, done),
      leader: () => (node.hasLeader ? LEADER : undefined),
      onAdvance: (listener) => {
        node.#advanced = listener;
      },
    };
  }

  #read(request: ReadRequest, done: (outcome: ReadOutcome) => void): void {
    if (this.refusal !== undefined) done(this.refusal);
    else if (request.minRevision > this.machine.revision) {
      done({ kind: "refused", reason: "beyond", leader: undefined });
    } else done({ kind: "granted", used: "stale" });
  }
}

const LEADER = {
  id: 1,
  incarnation: 1,
  role: "voter",
  peerAddress: "127.0.0.1:9001",
  clientAddress: "127.0.0.1:8001",
} as const;
