/**
 * Keeps a restore from dropping the writes that the journal beside its backup has saved. Only the
 * operator knows whether those writes include the mistake to be undone, so the restore applies
 * none of them, and is refused until `rewind` has chosen a moment.
 */

import { realpath } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { shellWord } from "../../../clients/contract.ts";
import { type Entry, forEachCommand } from "../../../raft/index.ts";
import { isBackupNote } from "../../api/access/backup-notes.ts";
import { CLOCK_OFFSET } from "../../kv/3-execution/system/system-space.ts";
import type { Archive } from "../../kv/5-machine/snapshot/archive.ts";
import { decodeCommand } from "../../kv/index.ts";
import type { Logger } from "../../platform/logger.ts";
import { JournalParser, piecesOf } from "./journal.ts";
import { backupsIn } from "./names.ts";
import { isObjectAddress } from "./object-store.ts";
import { placeAt, readBackup } from "./source.ts";

const BEFORE_0_6 = /^0\.[0-5]\./u;

/** Rejects unless the backup may be restored. That needs no right to list the backup's place. */
export async function refuseLaterWrites(
  given: string,
  archive: Archive,
  log: Pick<Logger, "warn">,
): Promise<void> {
  // A link may lie elsewhere than the backup and its journal. A pipe has no real path.
  const file = isObjectAddress(given) ? given : await realpath(given).catch(() => given);
  if (isChosen(file, archive)) return;
  let addresses: readonly string[];
  try {
    addresses = await laterPieces(dirname(file), archive);
  } catch (error) {
    log.warn(
      { event: "journal-unchecked", file, error: String(error) },
      "cannot tell whether a journal beside the backup has later writes",
    );
    return;
  }
  const problem = await problemOf(addresses, archive.index);
  if (problem === undefined) return;
  // The advice names the file, since the newest backup of its place may be another cluster's.
  const rewind = `raft-kv rewind ${shellWord(file)} chosen.backup`;
  throw new Error(
    `the journal beside ${file} ${problem}. Choose a moment, and restore chosen.backup instead: ` +
      `\`${rewind} --time latest\` keeps all later writes, and \`${rewind} --revision ${archive.revision}\` drops them`,
  );
}

/**
 * Whether `rewind` or `recover` wrote the file. In every release, they leave out `stateBytes`. The
 * nodes before 0.6.0 did so, too, but the backup job has given their files its names.
 */
function isChosen(file: string, { stateBytes, software }: Archive): boolean {
  if (stateBytes !== undefined) return false;
  return !BEFORE_0_6.test(software) || backupsIn([basename(file)]).length === 0;
}

/** Returns the files of the journal that may have entries after the backup. */
async function laterPieces(
  address: string,
  { cluster, index }: Archive,
): Promise<readonly string[]> {
  const place = placeAt(address);
  const pieces = piecesOf(cluster, await place.list());
  const first = pieces.findLastIndex(({ after }) => after <= index);
  return pieces.slice(Math.max(0, first)).map(({ name }) => place.addressOf(name));
}

async function problemOf(addresses: readonly string[], index: number): Promise<string | undefined> {
  let hasWrites = false;
  try {
    for (const address of addresses) {
      const parser = new JournalParser(address, (entries) => {
        hasWrites ||= entries.some((entry) => entry.index > index && hasWrite(entry));
      });
      for await (const bytes of readBackup(address)) {
        parser.feed(bytes);
        if (hasWrites) return "has later writes";
      }
      parser.end();
    }
    return undefined;
  } catch (error) {
    return `may have later writes, but cannot be read (${String(error)})`;
  }
}

/** An idle cluster also logs its elections, its clock and its backups. A restore needs none. */
function hasWrite(entry: Entry): boolean {
  if (entry.type !== "command") return false;
  let isFound = false;
  forEachCommand(entry.data, (bytes) => {
    const command = decodeCommand(bytes);
    isFound ||=
      command.kind !== "system" ||
      !(isBackupNote(command.write) || command.write.changes[0]?.name === CLOCK_OFFSET);
  });
  return isFound;
}
