/**
 * The store that `--engine` asks for; and a state of which an engine keeps the records, so that a
 * start goes on with it instead of reading a snapshot. The store in memory gets an image for that
 * (image-file.ts).
 */

import { randomUUID } from "node:crypto";
import { join } from "node:path";
import type { SnapshotMetadata } from "../../raft/index.ts";
import { FileSystemError, StorageFailedError, type StorageOptions } from "../../storage/index.ts";
import { chooseEngine } from "../kv/1-store/engines/choose-engine.ts";
import {
  DurableEngines,
  type DurableOptions,
} from "../kv/1-store/engines/durable/durable-engines.ts";
import { retryingFiles } from "../kv/1-store/engines/retrying-files.ts";
import { EngineStore, type KvStateMachine, type OpenStore, openMemoryStore } from "../kv/index.ts";
import { UNSAVED_BYTES_MAX } from "../platform/memory.ts";
import type { Checkpointer } from "../replica/index.ts";
import { ImageFile, type ImagePlace, identifyBuild } from "./image-file.ts";
import type { NodeContext } from "./mode.ts";
import type { ServerConfig } from "./settings/config.ts";

const BUILD = identifyBuild();

type StoreContext = Pick<NodeContext, "log" | "fail" | "lock"> & {
  readonly config: Pick<ServerConfig, "engine" | "data">;
  readonly storage: ImagePlace & Pick<StorageOptions, "writeReserve">;
};

export interface ChosenStore {
  readonly openStore: OpenStore;
  /** Undefined for a store that is filled anew at each start. */
  readonly engines: DurableEngines | undefined;
  /** Only the store in memory writes an image, but every start removes one. */
  readonly image: ImageFile;
}

/** The engines of a process that may end because of what it went on with. */
class GuardedEngines extends DurableEngines {
  readonly #onBroken = (error: unknown): void => {
    const isOfLog = error instanceof FileSystemError || error instanceof StorageFailedError;
    if (!isOfLog) this.distrust();
  };

  constructor(options: DurableOptions) {
    super(options);
    process.on("uncaughtExceptionMonitor", this.#onBroken);
  }

  override close(done: () => void): void {
    process.off("uncaughtExceptionMonitor", this.#onBroken);
    super.close(done);
  }
}

export function chooseStore(context: StoreContext): ChosenStore {
  const { config, storage, log, fail, lock } = context;
  const { engine, data } = config;
  const { fileSystem, clusterId, nodeId } = storage;
  const directory = join(data, "engine");
  const choice = chooseEngine(engine, directory, () => lock.confirmSync());
  const image = new ImageFile(storage, choice.kind === "memory" ? BUILD : undefined, log);
  if (choice.kind === "memory") return { openStore: openMemoryStore, engines: undefined, image };
  if (choice.kind === "engine") {
    const { open } = choice;
    return {
      openStore: (sum, ends) => new EngineStore(open(), sum, ends),
      engines: undefined,
      image,
    };
  }
  const { writeReserve } = storage;
  const files = writeReserve ? retryingFiles(choice.files, writeReserve) : choice.files;
  const engines = new GuardedEngines({
    fileSystem,
    directory,
    writer: { clusterId, nodeId, incarnation: 0 },
    files,
    mintMark: randomUUID,
    spilling: {
      layerBytesMax: UNSAVED_BYTES_MAX,
      onFailed: (error) => {
        log.warn(
          { event: "state-not-kept", directory, error: String(error) },
          "could not save the state",
        );
      },
    },
    onPassedOver: (reason) => {
      log.warn(
        { event: "engine-refilled", directory, reason },
        "filling the engine again from the snapshot and the log",
      );
    },
    onShrunk: (fileBytes, error) => {
      if (error === undefined) {
        log.info({ event: "engine-shrunk", directory, fileBytes }, "shrank the file of the engine");
        return;
      }
      log.warn(
        { event: "engine-not-shrunk", directory, fileBytes, error: String(error) },
        "could not shrink the file of the engine; the next start tries again",
      );
    },
    fail: (error) => {
      log.error(
        { event: "engine-damaged", directory, reason: error.message },
        "the file of the engine is damaged; it was removed, and the next start fills a new one",
      );
      fail(error);
    },
  });
  return { openStore: durableStore(engines), engines, image };
}

/** Lends the chosen store to `use`, and closes its engines afterwards. */
export async function withStore(
  context: StoreContext,
  use: (openStore: OpenStore) => Promise<void>,
): Promise<void> {
  const { openStore, engines } = chooseStore(context);
  try {
    await use(openStore);
  } finally {
    if (engines !== undefined) await new Promise<void>((done) => engines.close(done));
  }
}

export function durableStore(engines: DurableEngines, nearBytesMax?: number): OpenStore {
  return (sum, ends) => new EngineStore(engines.open(), sum, ends, nearBytesMax);
}

type Machine = Pick<KvStateMachine, "beginRestore" | "captureBesideRecords">;

export class KeptState implements Checkpointer {
  readonly #machine: Machine;
  readonly #engines: DurableEngines;

  constructor(machine: Machine, engines: DurableEngines) {
    this.#machine = machine;
    this.#engines = engines;
  }

  get found(): SnapshotMetadata | undefined {
    return this.#engines.found?.metadata;
  }

  get unkeptBytes(): number {
    return this.#engines.unkeptBytes;
  }

  get unkeptMemoryBytes(): number {
    return this.#engines.unkeptMemoryBytes;
  }

  get steps(): number {
    return this.#engines.steps;
  }

  resume(): void {
    const { engine, state } = this.#engines.resume();
    const restore = this.#machine.beginRestore((sum, ends) => new EngineStore(engine, sum, ends));
    for (const bytes of state) restore.chunk(bytes);
    restore.end();
  }

  discard(): void {
    this.#engines.discard();
  }

  keep(metadata: SnapshotMetadata, done: (error: Error | undefined) => void): void {
    const held = this.#machine.captureBesideRecords();
    if (held === undefined) throw new Error("the records are in an engine");
    this.#engines.keep({ metadata, summary: held.summary }, held.chunks(), (error) => {
      held.release();
      done(error);
    });
  }

  hurry(): void {
    this.#engines.hurry();
  }

  close(done: () => void): void {
    this.#engines.close(done);
  }
}
