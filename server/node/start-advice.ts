/**
 * What a person can do about a start that failed: one sentence or two, beside the error itself, for
 * those whose way out is not plain from their message.
 */
import {
  DirectoryInUseError,
  DirectoryLockedError,
  ForeignDirectoryError,
  isOutOfSpace,
} from "../../storage/index.ts";
import { OverriddenDataError } from "./data-directory.ts";

export function adviceFor(error: Error): string | undefined {
  if (error instanceof ForeignDirectoryError) {
    return error.isOfOtherCluster
      ? "A cluster is identified by --token and by the ids and peer addresses of its first members. " +
          "They cannot change: start the node with the list of its first start. When all machines " +
          "have other addresses for good, `raft-kv recover DIR FILE` takes what this disk holds, and " +
          "a new cluster begins with it (--restore FILE). An empty --data on all nodes would lose " +
          "everything. Use host names in that list if machines may get other IP addresses."
      : "Give each node its own --data, or start this one with its previous --id.";
  }
  if (error instanceof DirectoryInUseError) {
    return "Choose an empty --data for the new cluster, or start without --restore.";
  }
  if (error instanceof DirectoryLockedError) {
    return "If that process runs, stop it first, or choose another --data: two nodes cannot share a directory.";
  }
  if (error instanceof OverriddenDataError) {
    return (
      "To keep the data, name its directory in the setting that takes precedence, or move the data there. " +
      "To restore a backup, give --restore as a flag. " +
      "To start with an empty directory, remove the overridden setting."
    );
  }
  if (isOutOfSpace(error)) return "Free some space on the disk that holds --data.";
  return "code" in error && error.code === "EADDRINUSE"
    ? "Stop the process that listens there, or choose other addresses for this node."
    : undefined;
}
