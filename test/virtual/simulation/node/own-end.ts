/**
 * The errors with which a simulated process may end by itself, because something happened to its
 * disk. Every other error is a fault of the program.
 */
import { RottenFileError } from "../../../../server/kv/1-store/engines/durable/block-file.ts";
import {
  CorruptionError,
  FileSystemError,
  isAllocationFailure,
  StorageFailedError,
} from "../../../../storage/index.ts";
import type { CrashKeeps } from "../../../../storage/testing/simulated-disk.ts";
import { require } from "../checks/violation.ts";
import type { Drive } from "../environment/drive.ts";
import { ProcessDied } from "../environment/mounted-drive.ts";
import type { DiskFaults } from "../faults/disk-faults.ts";

interface Ending {
  readonly nodeId: number;
  readonly drive: Drive;
  readonly faults: DiskFaults;
  /** Whether the process was still starting. */
  readonly isStarting: boolean;
  /** Whether the node has no peers. */
  readonly isAlone: boolean;
}

interface OwnEnd {
  /** What the run counts. */
  readonly cause: string;
  readonly keeps: CrashKeeps;
  /** The path of damage that has to be undone before the next start. */
  readonly damaged?: string;
}

/** Returns undefined if the process may not end with this error. */
export function ownEndOf(error: Error, ending: Ending): OwnEnd | undefined {
  const { nodeId, drive, faults, isStarting, isAlone } = ending;
  const isDiskError = error instanceof FileSystemError || error instanceof StorageFailedError;
  if (error instanceof ProcessDied || (drive.hasFailed && isDiskError)) {
    require(drive.hasKilled || drive.hasFailed, () =>
      `node ${nodeId} ended by itself: ${error.message}`);
    const cause = drive.hasFailed ? "ended by a failed call" : "death in a call";
    return { cause, keeps: drive.deathKeeps };
  }
  if (error instanceof RottenFileError && faults.takeRottenEngine()) {
    return { cause: "ended by a rotten engine", keeps: "everything" };
  }
  if (!isStarting) return undefined;
  if (drive.isFull && isAllocationFailure(error)) {
    return { cause: "start refused by a full disk", keeps: "everything" };
  }
  // A node without peers cannot repair its disk. It refuses to start until the disk is restored.
  if (isAlone && error instanceof CorruptionError && faults.hasDamaged(error.file)) {
    const cause = "start refused by damage, alone";
    return { cause, keeps: "everything", damaged: error.file };
  }
  return undefined;
}
