/**
 * Repairs a directory as a node would, with an undamaged copy of it instead of peers: the survey
 * determines what is missing, the copy provides it, and the log is rebuilt.
 */
import assert from "node:assert/strict";
import type { Entry } from "../../raft/index.ts";
import type { ReceivedSnapshot } from "../contract.ts";
import { entryChecksum, type PreviousEntry, previousOf } from "../encoding/entry-codec.ts";
import { surveyDamage } from "../repair/damage-survey.ts";
import { rebuildLog, receiveRepairSnapshot } from "../repair/rebuild.ts";
import type { DamageSurvey } from "../repair/repair-contract.ts";
import { listSnapshots } from "../snapshots/snapshot-store.ts";
import { DIRECTORY, ScriptedRun } from "./scripted-run.ts";
import { SimulatedCrash, type SimulatedFileSystem } from "./simulated-file-system.ts";

/** The data of the other replicas. */
export interface Donor {
  /**
   * A damaged donor may offer entries that were replaced later, so there can be several at an
   * index.
   */
  readonly entries: ReadonlyMap<number, readonly Entry[]>;
  readonly lastIndex: number;
  readonly snapshot: Buffer | undefined;
}

/** `twin` cannot be used any more after this. */
export function donorOf(twin: SimulatedFileSystem): Donor {
  const run = new ScriptedRun(twin, 1);
  run.open();
  const { restored } = run.storage;
  const [newest] = listSnapshots(twin, DIRECTORY);
  const snapshot = newest === undefined ? undefined : twin.bytesOf(`${DIRECTORY}/${newest.name}`);
  const entries = new Map(restored.entries.map((entry) => [entry.index, [entry]]));
  const lastIndex = restored.entries.at(-1)?.index ?? restored.snapshot?.index ?? 0;
  return { entries, lastIndex, snapshot };
}

/**
 * "exact": the log was restored completely. "recovering": it was shortened, and is marked as such.
 */
export type Repaired = "exact" | "recovering";

/** Repairs a directory that cannot be opened. */
export function repair(run: ScriptedRun, donor: Donor): Repaired {
  const survey = surveyDamage(run.options);
  const entries = filled(survey, donor);
  if (entries !== undefined && survey.isTailKnown) {
    const { hardState, isRecovering } = survey;
    const snapshot = entries.needsSnapshot ? receive(run, survey, donor) : undefined;
    rebuildLog(run.options, { snapshot, entries: entries.log, hardState, isRecovering: false });
    return isRecovering ? "recovering" : "exact";
  }
  cut(run, survey);
  return "recovering";
}

/** Keeps only the proven entries, and enters the recovering state. */
export function cut(run: ScriptedRun, survey: DamageSurvey): void {
  const { hardState: promised, prefix: entries } = survey;
  const hardState = { term: promised.term + 1, vote: 0, commitIndex: 0 };
  rebuildLog(run.options, { snapshot: undefined, entries, hardState, isRecovering: true });
}

/**
 * Returns the whole log with its gaps filled, or undefined if the donor does not have the entries.
 */
function filled(
  survey: DamageSurvey,
  donor: Donor,
): { readonly log: readonly Entry[]; readonly needsSnapshot: boolean } | undefined {
  const base = survey.snapshot?.metadata.index ?? 0;
  const held = new Map<number, Entry>();
  for (const run of [survey.prefix, ...survey.islands]) {
    for (const entry of run) held.set(entry.index, entry);
  }
  checkIdentity(survey, donor);
  const log: Entry[] = [];
  let expected: PreviousEntry | undefined;
  for (let index = survey.lastKnownIndex; index > base; index -= 1) {
    // The entry above proves which of two is correct, because a lost write may have replaced this
    // node's own.
    const own = held.get(index);
    const candidates = [...(own === undefined ? [] : [own]), ...(donor.entries.get(index) ?? [])];
    const entry = candidates.find((found) => isNamed(found, expected));
    // Below the donor's own log, its snapshot must be used.
    if (entry === undefined) return { log: log.reverse(), needsSnapshot: true };
    expected = entry.encoded === undefined ? undefined : previousOf(entry.encoded);
    log.push(entry);
  }
  const before = survey.prefix.filter((entry) => entry.index <= base);
  return { log: [...before, ...log.reverse()], needsSnapshot: false };
}

function isNamed(entry: Entry, expected: PreviousEntry | undefined): boolean {
  if (expected === undefined) return true;
  const isKnown = expected.checksum !== 0;
  return entry.term === expected.term && (!isKnown || entryChecksum(entry) === expected.checksum);
}

/** The topmost entry is proven by the one above it. Those below may be from replaced entries. */
function checkIdentity({ lost, islands, isTailKnown }: DamageSurvey, donor: Donor): void {
  const top = lost.at(-1);
  const above = islands.at(-1)?.[0]?.index ?? Number.MAX_SAFE_INTEGER;
  if (top === undefined || top.index > above || !isTailKnown) return;
  const offered = donor.entries.get(top.index) ?? [];
  const isFound = offered.some((entry) => isNamed(entry, top));
  assert.ok(isFound || offered.length === 0, `entry ${top.index} is named by term and checksum`);
}

function receive(run: ScriptedRun, survey: DamageSurvey, donor: Donor): ReceivedSnapshot {
  assert.ok(donor.snapshot !== undefined, "the donor has a snapshot");
  const sink = receiveRepairSnapshot(run.options, survey.identity);
  let got: ReceivedSnapshot | undefined;
  sink.write(donor.snapshot, (writeError) => {
    assert.equal(writeError, undefined);
    sink.finish((error, received) => {
      assert.equal(error, undefined);
      got = received;
    });
  });
  run.fileSystem.run();
  if (run.fileSystem.hasCrashed) throw new SimulatedCrash("crashed while receiving");
  assert.ok(got !== undefined);
  return got;
}
