/**
 * Frees a directory whose first start had the settings of another cluster by mistake. The identity
 * is written before anything else can fail, so a mistyped list of members would otherwise bind the
 * directory permanently. Only a directory in which nothing was ever stored is freed.
 */
import type { Identity } from "../contract.ts";
import type { StorageOptions } from "../durable-storage.ts";
import { CorruptionError, HardStateLostError } from "../errors.ts";
import { segmentSequence } from "../log/segment-header.ts";
import { surveyDamage } from "../repair/damage-survey.ts";
import type { DamageSurvey } from "../repair/repair-contract.ts";
import { HARD_STATE_FILE } from "./hard-state-file.ts";
import { IDENTITY_FILE } from "./identity-file.ts";

/**
 * `found` is the owner of the directory. Returns whether the directory is free now; if not, nothing
 * changed. Promises of the node do not matter, because they were made to members of another
 * cluster.
 */
export function vacateUnused(options: StorageOptions, found: Identity): boolean {
  if (found.nodeId !== options.nodeId || !isUnused(options, found)) return false;
  const { fileSystem, directory } = options;
  const segments = fileSystem
    .listSync(directory)
    .filter((name) => segmentSequence(name) !== undefined);
  // The identity is removed last, because files without one would count as damage.
  for (const name of [...segments, HARD_STATE_FILE, IDENTITY_FILE]) {
    fileSystem.unlinkSync(`${directory}/${name}`);
    fileSystem.syncDirectorySync(directory);
  }
  return true;
}

/** Whether the owner `found` never stored anything, and nothing is damaged. */
export function isUnused(
  { fileSystem, directory }: Pick<StorageOptions, "fileSystem" | "directory">,
  found: Identity,
): boolean {
  let survey: DamageSurvey;
  try {
    survey = surveyDamage({ fileSystem, directory, ...found });
  } catch (error) {
    if (error instanceof CorruptionError || error instanceof HardStateLostError) return false;
    throw error;
  }
  const { places, snapshot, islands, lost, prefix, start } = survey;
  const isWhole = places.length === 0 && islands.length === 0 && lost.length === 0;
  const isFromTheBeginning = snapshot === undefined && start.index === 0;
  return isWhole && isFromTheBeginning && prefix.every(({ type }) => type !== "command");
}
