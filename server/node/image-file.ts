/**
 * The file with an image of the state in memory (docs/design/disk.md). It is only a cache: any
 * doubt about it makes a start read the snapshot and the log instead.
 *
 * - The file names its cluster, its node, its last entry and the build that wrote it. The storage
 *   accepts it only if the log has that entry.
 * - The file stays until the node knows that snapshot and log are intact, because it may be the
 *   only copy of the data. It is then removed (next-start.ts), so that a state that makes the node
 *   fail is not read again. No image outlives a repair.
 * - An image that may have made the node fail is renamed, and stays until a start succeeds.
 */
import { createHash } from "node:crypto";
import { closeSync, existsSync, openSync, readSync, renameSync } from "node:fs";
import type { SnapshotMetadata } from "../../raft/index.ts";
import {
  type Identity,
  readStateFileSync,
  removeStateFileSync,
  type StateFile,
  type StorageOptions,
  saveStateFile,
} from "../../storage/index.ts";
import { ImageDecoder, imageChunks, type Section } from "../kv/1-store/image/image-codec.ts";
import { ImageReader } from "../kv/1-store/image/image-parts.ts";
import { MemoryStore } from "../kv/1-store/memory/memory-store.ts";
import type { KvStateMachine } from "../kv/index.ts";
import type { ImageOrder, ReplicaLog, StateImages } from "../replica/index.ts";

const NAME = "image";
const DISTRUSTED_NAME = "image.distrusted";
/** Sessions, leases and the like, as in a snapshot. The lower sections are those of the stores. */
const REST_SECTION = 64;
/** What a slow core needs to load a record of a snapshot, and to copy a byte of an image. */
const LOAD_MS_PER_RECORD = 0.002;
const COPY_MS_PER_BYTE = 1.5e-6;
const HASH_MS_PER_RECORD = 0.0007;
/** Fewer records are loaded from a snapshot within a fifth of a second. */
const RECORDS_MIN = 100_000;
/** The indexes of a record, which `memoryBytes` leaves out. */
const INDEX_BYTES_PER_RECORD = 48;

export type ImagePlace = Pick<StorageOptions, "fileSystem" | "directory" | "clusterId" | "nodeId">;
type Machine = Pick<
  KvStateMachine,
  "beginRestore" | "captureBesideRecords" | "memoryBytes" | "stores"
>;

/**
 * Identifies the code of this process by the bytes of its bundle. Must be called at the start,
 * because an upgrade may replace the file later. Returns undefined without a readable bundle.
 */
export function identifyBuild(): string | undefined {
  try {
    const url = new URL(import.meta.url);
    return /\/image-file\.[cm]?[jt]s$/u.test(url.pathname) ? undefined : digestOf(url);
  } catch {
    return undefined;
  }
}

/** Reads small pieces, because the allocator would keep the memory of a large one. */
function digestOf(url: URL): string {
  const file = openSync(url, "r");
  try {
    // An image has numbers in the byte order of its processor.
    const hash = createHash("sha256").update(process.arch);
    const piece = Buffer.allocUnsafeSlow(64 * 1024);
    for (let count = readSync(file, piece); count > 0; count = readSync(file, piece)) {
      hash.update(piece.subarray(0, count));
    }
    return hash.digest("hex");
  } finally {
    closeSync(file);
  }
}

/** Hides the image from the next start, because the state that it has may be wrong. */
export function distrustImage(directory: string): void {
  const path = `${directory}/${NAME}`;
  if (existsSync(path)) renameSync(path, `${directory}/${DISTRUSTED_NAME}`);
}

export class ImageFile {
  readonly #file: StateFile;
  readonly #writer: Identity;
  readonly #build: string | undefined;
  readonly #log: ReplicaLog;
  #isLeftOver = false;
  #hasDistrusted = false;
  #found:
    | { readonly metadata: SnapshotMetadata; readonly sections: Map<number, Buffer[]> }
    | undefined;

  /** Without a `build`, an image is only removed. */
  constructor(place: ImagePlace, build: string | undefined, log: ReplicaLog) {
    const { fileSystem, directory, clusterId, nodeId } = place;
    this.#file = { fileSystem, directory, name: NAME };
    this.#writer = { clusterId, nodeId, incarnation: 0 };
    this.#build = build;
    this.#log = log;
  }

  /** Reads the file into memory. Returns the last entry of a usable image. */
  take(): SnapshotMetadata | undefined {
    const { fileSystem, directory } = this.#file;
    this.#found = undefined;
    const names = fileSystem.listSync(directory);
    this.#hasDistrusted = names.includes(DISTRUSTED_NAME);
    if (!names.includes(NAME)) return undefined;
    const reason = this.#read();
    this.#isLeftOver = true;
    if (reason !== undefined) {
      this.#log.info({ event: "image-ignored", reason }, "ignoring the image of the state");
    }
    return this.found;
  }

  /** Returns why the file cannot be used. */
  #read(): string | undefined {
    const decoder = new ImageDecoder();
    let isOfThisBuild: boolean | undefined;
    const described = readStateFileSync(this.#file, (chunk) => {
      // The first chunk names the build, because another build may encode all others differently.
      if (isOfThisBuild === true) decoder.push(chunk);
      isOfThisBuild ??= Buffer.from(chunk).toString() === this.#build;
    });
    if (described === undefined) return "it is damaged";
    const { clusterId, nodeId } = described.writer;
    const isOwn = clusterId === this.#writer.clusterId && nodeId === this.#writer.nodeId;
    if (!isOwn) return "another node wrote it";
    if (isOfThisBuild !== true) return "another build or engine wrote it";
    this.#found = { metadata: described.metadata, sections: decoder.sections };
    return undefined;
  }

  get found(): SnapshotMetadata | undefined {
    return this.#found?.metadata;
  }

  /** Frees the memory of an image that was read. */
  discard(): void {
    this.#found = undefined;
  }

  removeSync(): void {
    this.discard();
    this.#isLeftOver = false;
    removeStateFileSync(this.#file);
  }

  #resume(machine: Machine): void {
    try {
      this.#restore(machine);
    } catch (error) {
      const { fileSystem, directory } = this.#file;
      fileSystem.renameSync(`${directory}/${NAME}`, `${directory}/${DISTRUSTED_NAME}`);
      throw error;
    }
  }

  #restore(machine: Machine): void {
    const sections = this.#found?.sections;
    if (sections === undefined) throw new Error("no image was found");
    this.#found = undefined;
    const rest = sections.get(REST_SECTION) ?? [];
    sections.delete(REST_SECTION);
    const images = new Map([...sections].map(([place, parts]) => [place, new ImageReader(parts)]));
    const restore = machine.beginRestore((sum, ends) => new MemoryStore(sum, { ends, images }));
    for (const bytes of rest) restore.chunk(bytes);
    restore.end();
  }

  #save(machine: Machine, order: ImageOrder, done: (error: Error | undefined) => void): void {
    const { fileSystem, directory } = this.#file;
    const { metadata, isCancelled } = order;
    const neededBytes = imageBytesOf(machine) + order.spareBytes;
    fileSystem.freeBytes(directory, (freeBytes) => {
      if (freeBytes < neededBytes) {
        done(new Error(`it needs ${neededBytes} free bytes, and the disk has ${freeBytes}`));
        return;
      }
      const stores = isCancelled() ? undefined : machine.stores.records.images?.();
      const rest = stores && machine.captureBesideRecords();
      if (stores === undefined || rest === undefined) {
        done(new Error("the state has changed"));
        return;
      }
      const chunks = this.#chunks([...stores, [REST_SECTION, partsOf(rest.chunks())]]);
      const description = { metadata, summary: rest.summary };
      saveStateFile(this.#file, this.#writer, description, chunks, isCancelled, (error) => {
        rest.release();
        done(error);
      });
    });
  }

  *#chunks(sections: readonly Section[]): IterableIterator<Uint8Array> {
    yield Buffer.from(this.#build ?? "");
    yield* imageChunks(sections);
  }

  /** A file that stays is harmless, because the next start compares it with the log. */
  #remove(done: () => void): void {
    const { fileSystem, directory } = this.#file;
    fileSystem.unlink(`${directory}/${NAME}`, done);
  }

  /**
   * Must be called once the storage has opened, which shows that the node can do without the files
   * that it will not use. Returns undefined if this process writes no images.
   */
  of(machine: Machine): StateImages | undefined {
    if (this.#hasDistrusted) removeStateFileSync({ ...this.#file, name: DISTRUSTED_NAME });
    if (this.#build === undefined && this.#isLeftOver) this.removeSync();
    if (this.#build === undefined) return undefined;
    return {
      found: this.found,
      isLeftOver: this.#isLeftOver,
      resume: () => this.#resume(machine),
      discard: () => this.discard(),
      estimate: () => {
        if (recordCountOf(machine) < RECORDS_MIN) return undefined;
        if (machine.stores.records.images?.() === undefined) return undefined;
        const copyMs = imageBytesOf(machine) * COPY_MS_PER_BYTE;
        const saveMs = copyMs + recordCountOf(machine) * HASH_MS_PER_RECORD;
        return { copyMs, saveMs, loadMs: recordCountOf(machine) * LOAD_MS_PER_RECORD };
      },
      save: (order, done) => this.#save(machine, order, done),
      remove: (done) => this.#remove(done),
    };
  }
}

function recordCountOf({ stores: { records, collections } }: Machine): number {
  return records.size + collections.heads.size + collections.elements.size;
}

function imageBytesOf(machine: Machine): number {
  return machine.memoryBytes + recordCountOf(machine) * INDEX_BYTES_PER_RECORD;
}

function* partsOf(chunks: Iterable<Uint8Array>): Section[1] {
  for (const bytes of chunks) yield { bytes };
}
