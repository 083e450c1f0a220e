/**
 * The interface of a storage engine: an ordered map of bytes. Everything else is built on top of it
 * (server/kv/1-store/engine-store/): revisions, history, expiry, locks, snapshots. Any map that
 * keeps its keys in order will do, in memory or on disk.
 *
 * - All calls are synchronous, because the state machine applies the log without waiting.
 * - Keys have up to 1,200 bytes, and values up to 4 MiB and 100 bytes. The store cuts longer ones.
 * - If an engine throws, the process ends, and starts again from its log and its snapshot. So an
 *   engine need not survive a crash: it is filled again.
 */

/** Bytes that their owner may reuse as soon as the call returns. */
export type PassingBytes = Uint8Array;

export interface EngineRange {
  /** Inclusive. */
  readonly start: PassingBytes;
  /** Exclusive. */
  readonly end: PassingBytes;
  /** Visits from the last key to the first. */
  readonly reverse: boolean;
}

/** Returns false to end a scan. The visitor may read from the engine, but not write to it. */
export type VisitEntry = (key: Uint8Array, value: Uint8Array) => boolean;

export interface Engine {
  /** Returns undefined if the key does not exist. The result is valid until the next write. */
  get(key: PassingBytes): Uint8Array | undefined;
  /** Stores copies of key and value, and replaces an existing value. */
  put(key: PassingBytes, value: PassingBytes): void;
  /** Does nothing if the key does not exist. */
  delete(key: PassingBytes): void;
  /** Visits the entries of a range in byte order of their keys. */
  scan(range: EngineRange, visit: VisitEntry): void;
  /**
   * Calls `work`, which reads and writes. An engine for which many writes are cheaper together can
   * use one transaction; reads in `work` must see its writes.
   */
  batch?(work: () => void): void;
  /** The engine and its data are not needed any more. */
  close(): void;
}

/** Creates an empty engine. Called at each start, and for each snapshot that is installed. */
export type OpenEngine = () => Engine;
