/**
 * A directory whose cluster is not named by the settings. It begins unassigned, with a placeholder
 * for the cluster id, and gets the real one when its node joins or founds a cluster. It keeps its
 * incarnation through that, because the cluster knows the disk by it before.
 *
 * Only a directory that has never served is emptied here. Any other would forget its promises, and
 * still pass for the disk that made them.
 */
import { assert } from "../../raft/index.ts";
import type { Identity } from "../contract.ts";
import type { StorageOptions } from "../durable-storage.ts";
import { isNodeData } from "./fill-directory.ts";
import {
  findIdentity,
  IDENTITY_FILE,
  isUnassigned,
  UNASSIGNED,
  writeIdentity,
} from "./identity-file.ts";
import { hasRestoreMark, removeRestoreMark } from "./restore-mark.ts";

type Place = Pick<StorageOptions, "fileSystem" | "directory" | "nodeId">;

/**
 * Returns the cluster id with which the directory must be opened. An interrupted assignment or
 * restore is undone. The caller must hold the directory's lock.
 */
export function assignedCluster(place: Place): string {
  const { fileSystem, directory, nodeId } = place;
  // Each node has its own placeholder, so that clients do not take waiting nodes for a cluster.
  const placeholder = `${UNASSIGNED}-${nodeId}`;
  fileSystem.makeDirectorySync(directory);
  const found = findIdentity(fileSystem, directory);
  if (hasServed(place, found)) return found?.clusterId ?? placeholder;
  assignDirectory(place, placeholder);
  return placeholder;
}

/** Empties a directory that is not open and has never served, and gives it to this cluster. */
export function assignDirectory(place: Place, clusterId: string): void {
  const { fileSystem, directory, nodeId } = place;
  const found = findIdentity(fileSystem, directory);
  assert(!hasServed(place, found), "a directory is assigned once");
  for (const name of fileSystem.listSync(directory)) {
    const isLeftover = isNodeData(name) || name === `${IDENTITY_FILE}.tmp`;
    if (isLeftover && name !== IDENTITY_FILE) fileSystem.unlinkSync(`${directory}/${name}`);
  }
  fileSystem.syncDirectorySync(directory);
  if (found !== undefined) writeIdentity(fileSystem, directory, { ...found, clusterId, nodeId });
  if (hasRestoreMark(fileSystem, directory)) removeRestoreMark(fileSystem, directory);
}

/** Files without an identity count as data, so that opening them reports the damage. */
function hasServed({ fileSystem, directory }: Place, found: Identity | undefined): boolean {
  if (hasRestoreMark(fileSystem, directory)) return false;
  if (found === undefined) return fileSystem.listSync(directory).some(isNodeData);
  return !isUnassigned(found);
}
