/**
 * Snapshots in memory for tests: a source and a sink with the guarantees of the storage interface.
 */
import { crc32 } from "node:zlib";
import type { SnapshotMetadata } from "../../../../raft/index.ts";
import type { ReceivedSnapshot, SnapshotSink, SnapshotSource } from "../../../../storage/index.ts";
import type { SnapshotDestination } from "../snapshots/snapshot-receiver.ts";

export const METADATA: SnapshotMetadata = {
  term: 6,
  index: 900,
  group: 0,
  time: 12_345,
  configuration: {
    members: [
      {
        id: 1,
        incarnation: 101,
        role: "voter",
        peerAddress: "127.0.0.1:9001",
        clientAddress: "127.0.0.1:8001",
      },
      {
        id: 2,
        incarnation: 0,
        role: "learner",
        peerAddress: "[::1]:9002",
        clientAddress: "node-2.example:8002",
      },
      {
        id: 3,
        incarnation: 103,
        role: "observer",
        peerAddress: "node-3.example:9003",
        clientAddress: "node-3.example:8003",
        isMoved: true,
      },
    ],
  },
  configurationIndex: 17,
  entryChecksum: 0xdead_beef,
};

/** Counts the outcomes of snapshots. The last four bytes of a file are the CRC of the others. */
export class MemorySnapshotStore implements SnapshotDestination {
  aborted = 0;
  discarded = 0;
  opened = 0;
  roomBytes = Number.POSITIVE_INFINITY;
  writtenBytes = 0;
  /** The size of each write. */
  readonly writes: number[] = [];
  /** The write with this number fails, counted from 1. */
  failingWrite = 0;
  /** The metadata of every received file. */
  found: SnapshotMetadata = METADATA;
  files: Buffer[] = [];

  receiveSnapshot(): SnapshotSink {
    this.opened += 1;
    const pieces: Buffer[] = [];
    return {
      reserve: (byteLength, done) => {
        const hasRoom = byteLength <= this.roomBytes;
        setImmediate(done, hasRoom ? undefined : new Error("no room"));
      },
      write: (bytes, done) => {
        pieces.push(Buffer.from(bytes));
        this.writtenBytes += bytes.length;
        const isFailing = this.writes.push(bytes.length) === this.failingWrite;
        setImmediate(done, isFailing ? new Error("no space") : undefined);
      },
      finish: (done) => {
        const file = Buffer.concat(pieces);
        if (!isSound(file)) {
          done(new Error("checksum"), undefined);
          return;
        }
        this.files.push(file);
        const description = { metadata: this.found, summary: new Uint8Array() };
        done(undefined, { description, path: "memory", byteLength: file.length });
      },
      abort: () => {
        this.aborted += 1;
      },
    };
  }

  discardSnapshot(_received: ReceivedSnapshot): void {
    this.discarded += 1;
  }
}

/** Returns a file of `byteLength` bytes, with its CRC at the end. */
export function snapshotFile(byteLength: number): Buffer {
  const file = Buffer.alloc(byteLength, 7);
  file.writeUInt32LE(crc32(file.subarray(0, -4)), byteLength - 4);
  return file;
}

export class MemorySnapshotSource implements SnapshotSource {
  readonly description = { metadata: METADATA, summary: new Uint8Array() };
  readonly #file: Buffer;
  readonly #failAt: number;
  closed = 0;

  /** Reads fail from position `failAt` on. */
  constructor(file: Buffer, failAt = Number.POSITIVE_INFINITY) {
    this.#file = file;
    this.#failAt = failAt;
  }

  get byteLength(): number {
    return this.#file.length;
  }

  read(at: number, done: (error: Error | undefined, bytes: Uint8Array | undefined) => void): void {
    if (at >= this.#failAt) {
      done(new Error("unreadable"), undefined);
      return;
    }
    const piece = this.#file.subarray(at, at + 65_536);
    done(undefined, piece.length === 0 ? undefined : piece);
  }

  close(): void {
    this.closed += 1;
  }
}

function isSound(file: Buffer): boolean {
  return file.length >= 4 && file.readUInt32LE(file.length - 4) === crc32(file.subarray(0, -4));
}
