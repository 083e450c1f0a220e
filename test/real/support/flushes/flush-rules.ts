/**
 * What a node must have flushed before it relies on it. Each rule fails if the node has done
 * nothing that the rule could judge.
 */
import assert from "node:assert/strict";
import { basename } from "node:path";
import { encodeEnvelope } from "../../../../server/replica/peer/encoding/peer-codec.ts";
import { ByteWriter } from "../../../../storage/index.ts";
import { atLeastOne, type DiskHistory, describe } from "./disk-history.ts";
import type { Call } from "./system-calls.ts";

const ANY_FILE = /^\//u;
export const HARD_STATE = /\/hard-state$/u;
export const SEGMENT = /\/wal-\d+\.log$/u;
export const SNAPSHOT = /\/snapshot-\d+-\d+\.snap$/u;
const ENGINE_FILE = /\/engine\/\d+\/data\.mdb$/u;
const ENGINE_STATE = /\/engine\/state-\d+$/u;
/** The offsets in a slot of the hard state (storage/directory/hard-state-file.ts). */
const SLOT = { term: 16, vote: 24, oldestSegment: 72 } as const;

export interface Acknowledged {
  /** A text that only the value of this write has. */
  readonly mark: string;
  readonly revision: number;
}

export interface Vote {
  readonly from: number;
  readonly to: number;
  readonly term: number;
}

/**
 * A file gets its name only when it is complete, since its readers trust the name. This judges all
 * files, and a newly written one must be among them for each of the `expected` names.
 */
export function assertFlushedBeforeNamed(disk: DiskHistory, expected: readonly RegExp[]): void {
  for (const name of expected) disk.some("write", disk.some("rename", name)[0].from);
  for (const rename of disk.all("rename", ANY_FILE)) {
    disk.assertEarlierDurable(disk.all("write", rename.from), rename);
  }
}

export function assertNewDirectory(disk: DiskHistory, directory: string): void {
  const [made] = disk.some("mkdir", directory);
  const [identity] = disk.some("rename", `${directory}/identity`);
  const [hardState] = disk.some("rename", HARD_STATE);
  const [segment] = disk.some("rename", SEGMENT);
  // A start takes each of these without its predecessor for damage.
  disk.assertDurable(made, identity);
  disk.assertDurable(identity, hardState);
  disk.assertDurable(hardState, segment);
}

/** A segment needs a durable name before its first write, since the hard state then names it. */
export function assertLogBeforeAnswers(disk: DiskHistory, writes: readonly Acknowledged[]): void {
  for (const { mark, revision } of writes) {
    const written = logWriteOf(disk, mark);
    disk.assertDurable(written, disk.firstSaid(`"revision":${revision},`));
  }
  for (const named of disk.some("rename", SEGMENT)) {
    const [first] = disk.all("write", named.path);
    if (first !== undefined) disk.assertDurable(named, first);
  }
}

/** A node that leads alone has elected itself. */
export function assertTermBeforeLeading(disk: DiskHistory): void {
  const slots = disk.some("write", HARD_STATE).filter((slot) => fieldOf(slot, "vote") !== 0);
  const [voted] = atLeastOne(slots, "write of a vote");
  disk.assertDurable(voted, disk.firstSaid('"event":"leading"'));
}

/** Returns whether the node has granted this vote. */
export function assertStoredIfGranted(disk: DiskHistory, vote: Vote): boolean {
  const [sent] = disk.said(frameOf(vote));
  if (sent === undefined) return false;
  const slots = disk
    .some("write", HARD_STATE)
    .filter((slot) => fieldOf(slot, "term") === vote.term && fieldOf(slot, "vote") === vote.to);
  disk.assertDurable(atLeastOne(slots, `write of its vote in term ${vote.term}`)[0], sent);
  return true;
}

export function assertSnapshotsBeforeReports(disk: DiskHistory, event: string): void {
  const reports = atLeastOne(disk.said(`"event":"${event}"`), `report ${event}`);
  for (const report of reports) {
    const index = Number(new RegExp(`"${event}","index":(\\d+)`, "u").exec(`${report.bytes}`)?.[1]);
    const named = disk.some("rename", SNAPSHOT).filter(({ path }) => numberIn(path) === index);
    disk.assertDurable(atLeastOne(named, `snapshot of index ${index}`)[0], report);
  }
}

/** A save ends only when its removals are durable, so the newest snapshots always remain. */
export function assertSnapshotsBeforePruning(disk: DiskHistory): void {
  const named = disk.some("rename", SNAPSHOT);
  const removals = disk.some("unlink", SNAPSHOT);
  for (const removal of removals) disk.assertEarlierDurable(named, removal);
  for (const report of disk.said('"event":"snapshot-saved"')) {
    disk.assertEarlierDurable(removals, report);
  }
}

/** A segment leaves the log by its removal, or by a new name for its reuse. */
export function assertSegmentsRetiredSafely(
  disk: DiskHistory,
  writes: readonly Acknowledged[],
): void {
  const reuses = disk.all("rename", ANY_FILE).filter(({ from }) => SEGMENT.test(from));
  const retirements = atLeastOne([...reuses, ...disk.all("unlink", SEGMENT)], "retirement");
  // The index of an entry is at least the revision that it creates.
  const lastIndexes = new Map(
    writes.map(({ mark, revision }) => [logWriteOf(disk, mark).path, revision]),
  );
  for (const retirement of retirements) {
    const segment = retirement.kind === "rename" ? retirement.from : retirement.path;
    const assertAnyDurable = (what: string, changes: readonly Call[]): void => {
      const isSafe = changes.some((change) => disk.isDurable(change, retirement));
      assert.ok(isSafe, `no ${what} is durable before ${describe(retirement)}`);
    };
    const lastIndex = lastIndexes.get(segment) ?? 0;
    assertAnyDurable(
      `snapshot that replaces ${segment}`,
      disk.all("rename", SNAPSHOT).filter(({ path }) => numberIn(path) >= lastIndex),
    );
    assertAnyDurable(
      `hard state that gives up ${segment}`,
      disk
        .all("write", HARD_STATE)
        .filter((slot) => fieldOf(slot, "oldestSegment") > numberIn(segment)),
    );
    // Otherwise a crash could leave a gap in the log.
    disk.assertEarlierDurable(retirements, retirement);
  }
}

/**
 * A saved state lists what the engine's file may lack. So the list must be durable before the file
 * changes, and the file before the next list leaves those changes out.
 */
export function assertEngineAndStateInTurn(disk: DiskHistory): void {
  // A stop may interrupt the writes to the file. Its own list then has those changes again.
  const stop = disk.firstSaid('"event":"stopping"');
  const states = disk.some("rename", ENGINE_STATE).filter(({ began }) => began < stop.began);
  const writes = disk.some("write", ENGINE_FILE);
  assert.ok(states.length > 1, "the engine has saved its state more than once");
  for (const state of states) disk.assertEarlierDurable(writes, state);
  for (const write of writes) disk.assertEarlierDurable(states, write);
}

/** The mark of an unfinished restore must outlast any power failure that the data may not. */
export function assertRestoreInOrder(disk: DiskHistory, directory: string): void {
  const [marked] = disk.some("rename", `${directory}/unfinished-restore`);
  const [unmarked] = disk.some("unlink", marked.path);
  disk.assertDurable(marked, disk.some("rename", `${directory}/identity`)[0]);
  disk.assertDurable(disk.some("rename", SNAPSHOT)[0], unmarked);
  disk.assertDurable(unmarked, disk.firstSaid('"event":"restored"'));
}

function logWriteOf(disk: DiskHistory, mark: string): Call {
  const writes = disk.all("write", SEGMENT).filter(({ bytes }) => bytes.includes(mark));
  return atLeastOne(writes, `write of ${mark} to the log`)[0];
}

function fieldOf({ bytes }: Call, field: keyof typeof SLOT): number {
  return Number(bytes.readBigUInt64LE(SLOT[field]));
}

/** Returns the number of a segment, or the index of a snapshot. */
function numberIn(path: string): number {
  return Number(basename(path).split(/[-.]/u)[1]);
}

/** Nodes on one machine do not encrypt their frames. */
function frameOf(vote: Vote): Buffer {
  const writer = new ByteWriter();
  const message = { kind: "request-vote-response", phase: "vote", granted: true } as const;
  encodeEnvelope(writer, { ...vote, group: 0, isRecovering: false, message });
  return writer.take();
}
