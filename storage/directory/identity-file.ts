/**
 * The owner of this data directory, as five lines of text with a CRC. The file is created once and
 * atomically, before any other file, and checked at every start. A wiped directory gets a new
 * incarnation, so the cluster can distinguish it from the member that knew its promises.
 */

import type { Identity } from "../contract.ts";
import { checksum } from "../encoding/checksum.ts";
import { CorruptionError, ForeignDirectoryError, UnsupportedFormatError } from "../errors.ts";
import { type FileSystem, readFileSync, replaceFileSync } from "../file-system/file-system.ts";
import { readOrDamage } from "../file-system/page-read.ts";

export const IDENTITY_FILE = "identity";
/** Begins the cluster id of a directory that belongs to no cluster yet (assignment.ts). */
export const UNASSIGNED = "unassigned";
const FORMAT_VERSION = 1;
const TEXT = /^raft-kv data directory (\d+)\ncluster ([!-~]+)\nnode (\d+)\nincarnation (\d+)\n/;

export interface IdentityExpectation {
  readonly clusterId: string;
  readonly nodeId: number;
  /** Called once, at the first start. Must return a number that this node never had before. */
  readonly mintIncarnation: () => number;
  /**
   * For a node that founds its cluster alone: returns what distinguishes this cluster from others
   * founded with the same settings. It is added to the id of a new directory, permanently.
   */
  readonly mintFounding?: (() => string) | undefined;
}

function encodeIdentity(identity: Identity): Buffer {
  const text =
    `raft-kv data directory ${FORMAT_VERSION}\ncluster ${identity.clusterId}\n` +
    `node ${identity.nodeId}\nincarnation ${identity.incarnation}\n`;
  const sum = checksum(Buffer.from(text, "latin1"));
  return Buffer.from(`${text}crc32 ${sum.toString(16).padStart(8, "0")}\n`, "latin1");
}

/** Reads the identity, or creates it in a directory without other files of ours. */
export function openIdentity(
  fileSystem: FileSystem,
  directory: string,
  expected: IdentityExpectation,
  isOurs: (name: string) => boolean,
): Identity {
  const names = fileSystem.listSync(directory);
  if (names.includes(IDENTITY_FILE)) return readIdentity(fileSystem, directory, expected);
  const path = `${directory}/${IDENTITY_FILE}`;
  const stray = names.find(isOurs);
  if (stray !== undefined) {
    throw new CorruptionError(path, 0, `the identity is missing, though ${stray} exists`);
  }
  const { clusterId: described, nodeId, mintFounding, mintIncarnation } = expected;
  const clusterId = mintFounding === undefined ? described : `${described}-${mintFounding()}`;
  const identity = { clusterId, nodeId, incarnation: mintIncarnation() };
  writeIdentity(fileSystem, directory, identity);
  return identity;
}

export function writeIdentity(fileSystem: FileSystem, directory: string, identity: Identity): void {
  replaceFileSync(fileSystem, directory, IDENTITY_FILE, encodeIdentity(identity));
}

/** Returns the owner of a directory, or undefined if it has none yet. */
export function findIdentity(fileSystem: FileSystem, directory: string): Identity | undefined {
  if (!fileSystem.listSync(directory).includes(IDENTITY_FILE)) return undefined;
  const path = `${directory}/${IDENTITY_FILE}`;
  const bytes = readOrDamage(path, () => readFileSync(fileSystem, path));
  return decodeIdentity(bytes, path);
}

/** Reads the identity of a directory that must have one. */
export function readIdentity(
  fileSystem: FileSystem,
  directory: string,
  expected: Pick<IdentityExpectation, "clusterId" | "nodeId">,
): Identity {
  const identity = findIdentity(fileSystem, directory);
  if (identity === undefined) {
    throw new CorruptionError(`${directory}/${IDENTITY_FILE}`, 0, "the identity is missing");
  }
  const isOurs = isOfCluster(identity, expected.clusterId) && identity.nodeId === expected.nodeId;
  if (!isOurs) throw new ForeignDirectoryError(directory, identity, expected);
  return identity;
}

/**
 * Whether the directory belongs to the cluster in the settings. After the id, a restored cluster
 * has the mark of its backup, and one with a single founder a generated text, so neither is ever
 * confused with a lost cluster.
 */
export function isOfCluster(
  { clusterId }: Pick<Identity, "clusterId">,
  described: string,
): boolean {
  return clusterId === described || clusterId.startsWith(`${described}-`);
}

export function isUnassigned(identity: Pick<Identity, "clusterId">): boolean {
  return isOfCluster(identity, UNASSIGNED);
}

function decodeIdentity(bytes: Buffer, path: string): Identity {
  const match = TEXT.exec(bytes.toString("latin1"));
  const [, version, clusterId, nodeId, incarnation] = match ?? [];
  if (version === undefined || clusterId === undefined) {
    throw new CorruptionError(path, 0, "the identity cannot be read");
  }
  const identity = { clusterId, nodeId: Number(nodeId), incarnation: Number(incarnation) };
  if (Number(version) !== FORMAT_VERSION && bytes.length > 0) {
    if (hasValidChecksum(bytes))
      throw new UnsupportedFormatError("directory version", Number(version));
  }
  // There is only one valid text for an identity. Any other byte, even in numbers or line ends, is
  // damage.
  if (!encodeIdentity(identity).equals(bytes)) {
    throw new CorruptionError(path, 0, "the identity fails its checksum");
  }
  return identity;
}

function hasValidChecksum(bytes: Buffer): boolean {
  const text = bytes.toString("latin1");
  const at = text.lastIndexOf("crc32 ");
  return Number.parseInt(text.slice(at + 6), 16) === checksum(bytes.subarray(0, Math.max(at, 0)));
}
