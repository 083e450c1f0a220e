/** The backup functions of the command line: writing, verifying and removing backups. */
import { basename } from "node:path";
import type { Archive } from "../../kv/5-machine/snapshot/archive.ts";
import { JournalArchiver } from "./journal-archiver.ts";
import { checkFounding, type Founding, keepNewest } from "./keep.ts";
import { backupName } from "./names.ts";
import { BackupWriter, type Place } from "./place.ts";
import { loadState } from "./restore.ts";
import { rewind } from "./rewind.ts";
import { placeAt, placeOfFile } from "./source.ts";

/** The interface is in `clients/cli/backup-port.ts`. */
export const backupFiles = {
  file: (path: string) => placeFor(placeOfFile(path), () => basename(path)),
  directory: (address: string) => placeFor(placeAt(address), backupName),
  rewind,
  verify: async (path: string): Promise<Archive> => {
    const { machine, archive } = await loadState(path);
    machine.close();
    return archive;
  },
};

function placeFor(place: Place, nameOf: (archive: Archive) => string) {
  return {
    address: place.address,
    begin: () => new BackupWriter(place, nameOf),
    keepNewest: (count: number, newest: Founding) => keepNewest(place, count, newest),
    journal: async (backup: Founding) => {
      const advice =
        "Their journals would mix, so give the new cluster another directory or prefix";
      await checkFounding(place, backup, advice);
      return await JournalArchiver.open(place, backup.cluster, backup.index);
    },
  };
}
