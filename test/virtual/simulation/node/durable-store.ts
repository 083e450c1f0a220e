/** The persistent engine of a simulated node, composed as in server/node/kept-state.ts. */
import assert from "node:assert/strict";
import type { SnapshotMetadata } from "../../../../raft/index.ts";
import { DurableEngines } from "../../../../server/kv/1-store/engines/durable/durable-engines.ts";
import {
  type TwinDisk,
  TwinFiles,
} from "../../../../server/kv/1-store/engines/testing/twin-files.ts";
import type { OpenStore } from "../../../../server/kv/index.ts";
import { durableStore, KeptState } from "../../../../server/node/kept-state.ts";
import type { FileSystem } from "../../../../storage/index.ts";
import type { WatchedMachine } from "../checks/watched.ts";
import type { SimulatedClock } from "../environment/simulated-clock.ts";
import type { Tally } from "../tally.ts";

const DIRECTORY = "/engine";
/** Some values are longer than this. */
const NEAR_BYTES_MAX = 12;
/** This is small, so that requests arrive before everything has been read. */
const BLOCKS_AT_START = 1;
/** This is small, so that a few commands spill a layer. */
const LAYER_BYTES_MAX = 16_000;

export interface DurableStore {
  readonly openStore: OpenStore;
  readonly findKept: () => SnapshotMetadata | undefined;
  readonly checkpointerOf: (machine: WatchedMachine) => KeptState;
}

export interface DurableParts {
  readonly disk: TwinDisk;
  readonly fileSystem: FileSystem;
  readonly clock: SimulatedClock;
  readonly nodeId: number;
  readonly tally: Tally;
  readonly mint: () => number;
}

export function durableStoreOf(parts: DurableParts): DurableStore {
  const { disk, fileSystem, clock, nodeId, tally, mint } = parts;
  const engines = new DurableEngines({
    fileSystem,
    directory: DIRECTORY,
    writer: { clusterId: "simulated", nodeId, incarnation: 0 },
    files: new TwinFiles(disk, (run) => void clock.after(1, run)),
    mintMark: () => String(mint()),
    blocksAtStart: BLOCKS_AT_START,
    spilling: { layerBytesMax: LAYER_BYTES_MAX, onFailed: assert.ifError },
    onPassedOver: () => tally.count("kept state passed over"),
    // The error is thrown from a timer, because the caller might handle it and continue. In
    // production the process ends in any case.
    fail: (error) => {
      clock.after(0, () => {
        throw error;
      });
    },
  });
  const openStore = durableStore(engines, NEAR_BYTES_MAX);
  return {
    openStore,
    findKept: () => engines.found?.metadata,
    checkpointerOf: (machine) => new WatchedCheckpointer(machine, engines, tally),
  };
}

class WatchedCheckpointer extends KeptState {
  readonly #tally: Tally;

  constructor(machine: WatchedMachine, engines: DurableEngines, tally: Tally) {
    super(machine, engines);
    this.#tally = tally;
  }

  override resume(): void {
    super.resume();
    this.#tally.count("went on with a kept state");
  }

  override keep(metadata: SnapshotMetadata, done: (error: Error | undefined) => void): void {
    super.keep(metadata, (error) => {
      this.#tally.count(error === undefined ? "state kept" : "state not kept");
      done(error);
    });
  }
}
