/**
 * Stores term and vote in a separate file, in addition to their records in the log (Figure 2: both
 * must be durable before a vote is sent). Two slots on separate pages are written in turn, so one
 * of them is always intact. The file also contains facts that a damaged log could not show:
 *
 * - The newest log segment that has begun, and the oldest that is needed. Otherwise, the loss of a
 *   whole file at either end would leave no trace.
 * - A batch up to which the log was durable, which is the last one after a clean stop. Otherwise,
 *   zeros at the end of the newest segment would not look like a loss.
 * - The standing of the node. It is in the same slot as the term, so that the loss of a part of the
 *   log and the higher term that it requires become durable together.
 * - The newest change of the voters, for a node that lost a part of its log (raft/lost-voters.ts).
 *
 *   0 CRC over bytes 4 to 4095 (4)   4 format version (4)   8 slot sequence (8)
 *  16 term (8)   24 vote (8)   32 commit index (8)   40 newest segment (8)
 *  48 node id (8)   56 incarnation (8)   64 standing (4)   68 may vote (4)   72 oldest segment (8)
 *  80 newest batch (8)   88 index (8) and 96 term (8) of the newest change of the voters
 * 104 how many voters there were since then (4)   108 zero (4)   112 their ids (8 each)
 *
 * The rest of the page is zero, so that a slot fits in one sector. Earlier releases write zeros
 * from byte 80 on, and ignore what they find there.
 */
import { type HardState, NO_NODE, type VoterChange } from "../../raft/index.ts";
import type { Identity } from "../contract.ts";
import { getUint32, getUint64, putUint32, putUint64 } from "../encoding/bytes.ts";
import { checksum } from "../encoding/checksum.ts";
import {
  type FileSystemError,
  HardStateLostError,
  IdentityMismatchError,
  UnsupportedFormatError,
} from "../errors.ts";
import { type File, type FileSystem, replaceFileSync } from "../file-system/file-system.ts";
import { readPagesSync } from "../file-system/page-read.ts";
import { PAGE_BYTES, SECTOR_BYTES } from "../log/sector.ts";
import type { StorageReport } from "../report.ts";

export const HARD_STATE_FILE = "hard-state";
const FORMAT_VERSION = 1;
const SLOTS = 2;
const VOTERS_AT = 112;
const VOTERS_MAX = (SECTOR_BYTES - VOTERS_AT) / 8;

export const INITIAL_HARD_STATE: HardState = { term: 0, vote: 0, commitIndex: 0 };

/**
 * "recovering": the disk lost durable entries, and with them perhaps an acknowledgement, so no
 * message of this node counts until its leader has restored them. "emptying": snapshots and log are
 * being set aside, after which the node is recovering.
 */
export type Standing = "whole" | "recovering" | "emptying";

const STANDINGS: readonly Standing[] = ["whole", "recovering", "emptying"];

export interface HardStateSlot {
  readonly hardState: HardState;
  readonly newestSegment: number;
  /** A batch that is durable in this segment or an earlier one; 0 if none is known. */
  readonly newestBatch: number;
}

export interface StoredSlot extends HardStateSlot {
  readonly sequence: number;
  readonly standing: Standing;
  /** The log begins in this segment or an earlier one; 0 if there is none. */
  readonly oldestSegment: number;
  /** The node was allowed to vote before, so its disk was not wiped. */
  readonly mayVote: boolean;
  /** The newest change of the voters that was ever in the log. */
  readonly voters: VoterChange | undefined;
}

type Bearings = Omit<StoredSlot, keyof HardStateSlot | "sequence">;

const NO_BEARINGS: Bearings = {
  standing: "whole",
  oldestSegment: 0,
  mayVote: false,
  voters: undefined,
};

/** Returns the newest slot of the file, or undefined if there is no file. */
export function readHardStateFile(
  fileSystem: FileSystem,
  directory: string,
  identity: Identity,
  onReport: (report: StorageReport) => void,
): StoredSlot | undefined {
  if (!fileSystem.listSync(directory).includes(HARD_STATE_FILE)) return undefined;
  const path = `${directory}/${HARD_STATE_FILE}`;
  const { bytes } = readPagesSync(fileSystem, path);
  let newest: StoredSlot | undefined;
  const bad: number[] = [];
  for (let slot = 0; slot < SLOTS; slot += 1) {
    const stored = decodeSlot(bytes.subarray(slot * PAGE_BYTES, (slot + 1) * PAGE_BYTES), identity);
    if (stored === undefined) bad.push(slot * PAGE_BYTES);
    else if (newest === undefined || stored.sequence > newest.sequence) newest = stored;
  }
  if (newest === undefined) throw new HardStateLostError(path, 0, "both copies are damaged");
  for (const offset of bad) {
    // A slot is in one sector, so an interrupted write leaves it old, new or zero. Anything else is
    // damage.
    const isTorn = bytes.subarray(offset, offset + PAGE_BYTES).every((byte) => byte === 0);
    onReport({ kind: "hard-state-slot-repaired", file: path, offset, isTorn });
  }
  return newest;
}

function encodeSlot(slot: StoredSlot, identity: Identity): Buffer {
  const page = Buffer.alloc(PAGE_BYTES);
  putUint32(page, 4, FORMAT_VERSION);
  putUint64(page, 8, slot.sequence);
  putUint64(page, 16, slot.hardState.term);
  putUint64(page, 24, slot.hardState.vote);
  putUint64(page, 32, slot.hardState.commitIndex);
  putUint64(page, 40, slot.newestSegment);
  putUint64(page, 48, identity.nodeId);
  putUint64(page, 56, identity.incarnation);
  putUint32(page, 64, STANDINGS.indexOf(slot.standing));
  putUint32(page, 68, slot.mayVote ? 1 : 0);
  putUint64(page, 72, slot.oldestSegment);
  putUint64(page, 80, slot.newestBatch);
  if (slot.voters !== undefined) encodeVoters(page, slot.voters);
  putUint32(page, 0, checksum(page.subarray(4)));
  return page;
}

/** If there are more voters than fit, the list is empty, which means that they are unknown. */
function encodeVoters(page: Buffer, { index, term, voters }: VoterChange): void {
  const written = voters.length > VOTERS_MAX ? [NO_NODE] : voters;
  putUint64(page, 88, index);
  putUint64(page, 96, term);
  putUint32(page, 104, written.length);
  for (const [i, id] of written.entries()) putUint64(page, VOTERS_AT + 8 * i, id);
}

function decodeVoters(page: Uint8Array): VoterChange | undefined {
  const index = getUint64(page, 88);
  if (index === 0) return undefined;
  const count = getUint32(page, 104);
  if (count > VOTERS_MAX) throw new UnsupportedFormatError("number of voters", count);
  const voters = Array.from({ length: count }, (_, i) => getUint64(page, VOTERS_AT + 8 * i));
  return { index, term: getUint64(page, 96), voters };
}

/** Returns undefined for a damaged slot. */
function decodeSlot(page: Uint8Array, identity: Identity): StoredSlot | undefined {
  if (page.length !== PAGE_BYTES) return undefined;
  if (checksum(page.subarray(4)) !== getUint32(page, 0)) return undefined;
  const version = getUint32(page, 4);
  if (version !== FORMAT_VERSION) throw new UnsupportedFormatError("hard state version", version);
  if (getUint64(page, 48) !== identity.nodeId || getUint64(page, 56) !== identity.incarnation) {
    throw new IdentityMismatchError("the hard state belongs to another node or another life");
  }
  const term = getUint64(page, 16);
  const hardState = { term, vote: getUint64(page, 24), commitIndex: getUint64(page, 32) };
  const standing = STANDINGS[getUint32(page, 64)];
  if (standing === undefined) throw new UnsupportedFormatError("standing", getUint32(page, 64));
  const newestSegment = getUint64(page, 40);
  const oldestSegment = getUint64(page, 72);
  const mayVote = getUint32(page, 68) !== 0;
  const bearings = { standing, oldestSegment, mayVote, voters: decodeVoters(page) };
  const slot = { hardState, newestSegment, newestBatch: getUint64(page, 80) };
  return { sequence: getUint64(page, 8), ...slot, ...bearings };
}

export class HardStateFile {
  readonly #identity: Identity;
  readonly #file: File;
  readonly #onFailure: (error: FileSystemError) => void;
  #sequence: number;
  #bearings: Bearings;
  /** The newest slot that was written or waits to be written. */
  #latest: HardStateSlot;
  #writing = false;
  /** The newest slot that arrived during a write. Older ones are never written. */
  #waiting: HardStateSlot | undefined;
  #waitingDone: (() => void)[] = [];
  #writes = 0;
  #closing: (() => void) | undefined;
  #isClosed = false;

  /** `stored` is the result of `readHardStateFile`; undefined creates the file. */
  constructor(
    fileSystem: FileSystem,
    directory: string,
    identity: Identity,
    stored: StoredSlot | undefined,
    onFailure: (error: FileSystemError) => void,
  ) {
    this.#identity = identity;
    this.#onFailure = onFailure;
    this.#sequence = stored?.sequence ?? 1;
    const { standing, oldestSegment, mayVote, voters } = stored ?? NO_BEARINGS;
    this.#bearings = { standing, oldestSegment, mayVote, voters };
    this.#latest = stored ?? { hardState: INITIAL_HARD_STATE, newestSegment: 0, newestBatch: 0 };
    if (stored === undefined) {
      const slot = { ...this.#latest, ...this.#bearings, sequence: 1 };
      const page = encodeSlot(slot, identity);
      replaceFileSync(fileSystem, directory, HARD_STATE_FILE, Buffer.concat([page, page]));
    }
    const path = `${directory}/${HARD_STATE_FILE}`;
    this.#file = fileSystem.openSync(path, { access: "write", durable: true });
  }

  get writes(): number {
    return this.#writes;
  }

  get isRecovering(): boolean {
    return this.#bearings.standing === "recovering";
  }

  get mayVote(): boolean {
    return this.#bearings.mayVote;
  }

  /** The last given value, which is written with the next slot. */
  get voters(): VoterChange | undefined {
    return this.#bearings.voters;
  }

  set voters(voters: VoterChange | undefined) {
    this.#bearings = { ...this.#bearings, voters };
  }

  /** Makes both slots equal, one after the other, so that one is intact at every moment. */
  repairSync(slot: HardStateSlot, changes: Partial<Bearings> = {}): void {
    this.#bearings = { ...this.#bearings, ...changes };
    this.#latest = slot;
    for (let i = 0; i < SLOTS; i += 1) {
      const { page, offset } = this.#next(slot);
      this.#file.writeSync(page, offset);
    }
  }

  /**
   * Calls `done` once this slot, or a newer one, is durable. It is never called if the file is
   * closed.
   */
  write(slot: HardStateSlot, done: () => void): void {
    if (this.#isClosed) return;
    this.#latest = slot;
    this.#waiting = slot;
    this.#waitingDone.push(done);
    if (!this.#writing) this.#writeWaiting();
  }

  /** Calls `done` when the segments before this one may be removed. */
  dropBefore(oldestSegment: number, done: () => void): void {
    this.#bearings = { ...this.#bearings, oldestSegment };
    this.write(this.#latest, done);
  }

  /** Calls `done` when later starts need not check again whether the disk was wiped. */
  allowVoting(done: () => void): void {
    this.#bearings = { ...this.#bearings, mayVote: true };
    this.write(this.#latest, done);
  }

  /**
   * Ends the recovering state in both slots, because one may be lost. From now on the node votes
   * like any other, which a later start must know, also on a disk that was emptied before it was
   * allowed to vote.
   */
  markWhole(done: () => void): void {
    this.#bearings = { ...this.#bearings, standing: "whole", mayVote: true };
    this.write(this.#latest, () => this.write(this.#latest, done));
  }

  /** Closes the file once the last slot is written. */
  close(done: () => void): void {
    this.#closing = done;
    if (!this.#writing) this.#close(done);
  }

  closeSync(): void {
    this.#file.closeSync();
  }

  #writeWaiting(): void {
    if (this.#waiting === undefined) return;
    const { page, offset } = this.#next(this.#waiting);
    const done = this.#waitingDone;
    this.#waiting = undefined;
    this.#waitingDone = [];
    this.#writing = true;
    this.#writes += 1;
    this.#file.write(page, offset, (error) => {
      this.#writing = false;
      if (error !== undefined) {
        this.#onFailure(error);
        return;
      }
      for (const finished of done) finished();
      if (!this.#writing) this.#writeWaiting();
      if (!this.#writing && this.#closing !== undefined) this.#close(this.#closing);
    });
  }

  #close(done: () => void): void {
    this.#isClosed = true;
    this.#file.close(() => done());
  }

  #next(slot: HardStateSlot): { readonly page: Buffer; readonly offset: number } {
    this.#sequence += 1;
    const { hardState, newestSegment, newestBatch } = slot;
    const written = { hardState, newestSegment, newestBatch, sequence: this.#sequence };
    const stored = { ...written, ...this.#bearings };
    const page = encodeSlot(stored, this.#identity);
    return { page, offset: (this.#sequence % SLOTS) * PAGE_BYTES };
  }
}
