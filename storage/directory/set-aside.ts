/**
 * Empties a data directory but keeps its identity and its promises, for a node whose state differs
 * from the majority's and must be copied from the leader.
 *
 * The hard state records the intention: term + 1 without a vote, and "emptying". From then on every
 * start completes the remaining steps and opens an empty, recovering log; before, nothing has
 * changed. The new term ensures that earlier acknowledgements of this node do not count any more:
 * they were in terms up to the old one, and a leader of a later term counts only new ones.
 */
import type { Term } from "../../raft/index.ts";
import type { StorageOptions } from "../durable-storage.ts";
import { HardStateLostError } from "../errors.ts";
import type { FileSystem } from "../file-system/file-system.ts";
import { segmentSequence } from "../log/segment-header.ts";
import type { EvidenceName } from "../repair/repair-contract.ts";
import { parseSnapshotName } from "../snapshots/snapshot-codec.ts";
import { keepAsEvidence, removeEvidence } from "./evidence.ts";
import {
  HARD_STATE_FILE,
  HardStateFile,
  type HardStateSlot,
  readHardStateFile,
} from "./hard-state-file.ts";
import { readIdentity } from "./identity-file.ts";

/** A state is only set aside because it diverged. */
const SET_ASIDE: EvidenceName = "diverged";

/**
 * Moves snapshots and log away, as evidence "diverged". The next `openStorage` finds an empty
 * recovering log. `lastTerm` is the newest term in which this node may have acknowledged anything:
 * a disk that lost entries may have lost terms, too. The directory must not be open. Throws
 * FileSystemError; the call can be repeated at any time.
 */
export function setAside(options: StorageOptions, lastTerm: Term): void {
  const { fileSystem, directory } = options;
  const identity = readIdentity(fileSystem, directory, options);
  const stored = readHardStateFile(fileSystem, directory, identity, options.onReport ?? (() => {}));
  if (stored === undefined) {
    throw new HardStateLostError(`${directory}/${HARD_STATE_FILE}`, 0, "the file is missing");
  }
  removeEvidence(fileSystem, directory, SET_ASIDE);
  const file = new HardStateFile(fileSystem, directory, identity, stored, () => {});
  try {
    const term = Math.max(stored.hardState.term, lastTerm) + 1;
    const hardState = { term, vote: 0, commitIndex: 0 };
    const nothing = { standing: "emptying", oldestSegment: 0 } as const;
    const empty = { hardState, newestSegment: 0, newestBatch: 0 };
    file.repairSync(empty, nothing);
    finishSetAside(fileSystem, directory, file, empty);
  } finally {
    file.closeSync();
  }
}

/** Completes the work once the intention is durable. It may be called any number of times. */
export function finishSetAside(
  fileSystem: FileSystem,
  directory: string,
  file: HardStateFile,
  slot: HardStateSlot,
): void {
  keepAsEvidence(fileSystem, directory, SET_ASIDE, dataNames(fileSystem, directory));
  file.repairSync(slot, { standing: "recovering", oldestSegment: 0 });
}

function dataNames(fileSystem: FileSystem, directory: string): readonly string[] {
  const isData = (name: string): boolean =>
    segmentSequence(name) !== undefined || parseSnapshotName(name) !== undefined;
  return fileSystem.listSync(directory).filter(isData);
}
