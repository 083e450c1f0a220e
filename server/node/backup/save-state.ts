/** Writes a loaded state to a file or an object, as a backup. */
import { basename } from "node:path";
import {
  type ArchiveDescription,
  archiveOf,
  describeArchive,
} from "../../kv/5-machine/snapshot/archive.ts";
import { decodeSummary, type KvStateMachine } from "../../kv/index.ts";
import { readVersion } from "../version.ts";
import { isObjectAddress } from "./object-store.ts";
import { BackupWriter, type Place, type Written } from "./place.ts";
import { placeOfFile } from "./source.ts";

type Source = Pick<ArchiveDescription, "cluster" | "node" | "time" | "index" | "consistency">;

/** Rejects with the reason if that fails; then there is no file. */
export async function saveState(
  machine: KvStateMachine,
  source: Source,
  file: string,
): Promise<Written> {
  const place = placeOfFile(file);
  if (isObjectAddress(file)) await requireFreeName(place, basename(file));
  const held = machine.capture();
  const { revision, hash, featureLevel, clusterTime } = decodeSummary(held.summary);
  const description = describeArchive({
    ...source,
    revision,
    hash,
    keys: machine.reader.withCollections.keyCount,
    featureLevel,
    clusterTime,
    software: readVersion(),
  });
  const writer = new BackupWriter(place, () => basename(file));
  try {
    for (const bytes of archiveOf(held, description)) await writer.write(bytes);
    return await writer.finish();
  } catch (error) {
    await writer.abandon();
    throw error;
  } finally {
    held.release();
  }
}

/**
 * A directory keeps a replaced file, but S3 would destroy the object. Only a `.rewound` is no
 * original, and the Job of the Helm chart must be able to write it again.
 */
async function requireFreeName(place: Place, name: string): Promise<void> {
  if (name.endsWith(".rewound") || !(await place.list()).includes(name)) return;
  throw new Error(`${place.addressOf(name)} exists, and would be lost; choose another name`);
}
