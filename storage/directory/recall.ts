/**
 * A node that lost its disk may found its cluster again through its old command, until members of
 * the first cluster recall it (`server/replica/members/recall.ts`). Its disk then contains data of
 * a second cluster, while the node belongs to the first.
 *
 * - A mark is durable before anything else changes, and it stays: the settings of the node still
 *   say that it founds a cluster, and without the mark its next start would do that again.
 * - The data of the second cluster is set aside as evidence "refounded" and never deleted, because
 *   it may contain writes that exist nowhere else. It includes the identity.
 */

import type { StorageOptions } from "../durable-storage.ts";
import { checksum } from "../encoding/checksum.ts";
import { CorruptionError } from "../errors.ts";
import { readFileSync, replaceFileSync } from "../file-system/file-system.ts";
import { keepAsEvidence } from "./evidence.ts";
import { isNodeData } from "./fill-directory.ts";
import { findIdentity, IDENTITY_FILE } from "./identity-file.ts";

const MARK = "recalled";
const TEXT = /^raft-kv recalled 1\ncluster ([!-~]+)\ndisk (\d+)\nfounded with((?: \d+:\d+)*)\n/;

export interface Recall {
  /** The cluster to which the node belongs. */
  readonly clusterId: string;
  /** The incarnation with which the second cluster was founded. */
  readonly disk: number;
  /** The other founders of the second cluster. They may not know yet that it is a second one. */
  readonly foundedWith: readonly Founder[];
}

export interface Founder {
  readonly id: number;
  readonly incarnation: number;
}

type Place = Pick<StorageOptions, "fileSystem" | "directory">;

/** From now on, each start finds the mark and no data of the second cluster. */
export function recallDirectory(place: Place, recall: Recall): void {
  replaceFileSync(place.fileSystem, place.directory, MARK, encode(recall));
  finish(place, recall);
}

/** Returns undefined unless the node was recalled. Completes an interrupted recall. */
export function findRecall(place: Place): Recall | undefined {
  const { fileSystem, directory } = place;
  if (!fileSystem.listSync(directory).includes(MARK)) return undefined;
  const path = `${directory}/${MARK}`;
  const recall = decode(readFileSync(fileSystem, path));
  if (recall === undefined) throw new CorruptionError(path, 0, "the mark cannot be read");
  finish(place, recall);
  return recall;
}

/** The identity is moved last, because it tells a start that the work is not complete. */
function finish({ fileSystem, directory }: Place, { disk }: Recall): void {
  if (findIdentity(fileSystem, directory)?.incarnation !== disk) return;
  const names = fileSystem.listSync(directory).filter(isNodeData);
  const data = names.filter((name) => name !== IDENTITY_FILE);
  keepAsEvidence(fileSystem, directory, "refounded", data);
  keepAsEvidence(fileSystem, directory, "refounded", [IDENTITY_FILE]);
}

function encode({ clusterId, disk, foundedWith }: Recall): Buffer {
  const founders = foundedWith.map(({ id, incarnation }) => ` ${id}:${incarnation}`).join("");
  const text = `raft-kv recalled 1\ncluster ${clusterId}\ndisk ${disk}\nfounded with${founders}\n`;
  return Buffer.from(`${text}crc32 ${sumOf(text)}\n`, "latin1");
}

function decode(bytes: Buffer): Recall | undefined {
  const [, clusterId, disk, founders = ""] = TEXT.exec(bytes.toString("latin1")) ?? [];
  if (clusterId === undefined) return undefined;
  const foundedWith = [...founders.matchAll(/(\d+):(\d+)/g)].map(([, id, incarnation]) => ({
    id: Number(id),
    incarnation: Number(incarnation),
  }));
  const recall = { clusterId, disk: Number(disk), foundedWith };
  // There is only one valid text for a recall, so any other byte is damage.
  return encode(recall).equals(bytes) ? recall : undefined;
}

function sumOf(text: string): string {
  return checksum(Buffer.from(text, "latin1")).toString(16).padStart(8, "0");
}
