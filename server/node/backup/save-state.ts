/** Writes a loaded state to a file or an object, as a backup. */
import { basename } from "node:path";
import {
  type ArchiveDescription,
  archiveOf,
  describeArchive,
} from "../../kv/5-machine/snapshot/archive.ts";
import { decodeSummary, type KvStateMachine } from "../../kv/index.ts";
import { readVersion } from "../version.ts";
import { BackupWriter, type Written } from "./place.ts";
import { placeOfFile } from "./source.ts";

type Source = Pick<ArchiveDescription, "cluster" | "node" | "time" | "index" | "consistency">;

/** Rejects with the reason if that fails; then there is no file. */
export async function saveState(
  machine: KvStateMachine,
  source: Source,
  file: string,
): Promise<Written> {
  const place = placeOfFile(file);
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
