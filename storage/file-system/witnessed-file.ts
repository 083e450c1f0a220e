/**
 * Tells a write that has found no space from a flush that has failed. Both reach the caller as the
 * error of a write: with O_DSYNC that of its own flush, and on NFS that of earlier writes.
 *
 * Linux reports a failed flush once to each descriptor that was open at that time. So the fsync of
 * a second descriptor, the witness, fails exactly if pages were lost.
 */
import { isOutOfSpace } from "../errors.ts";
import type { File } from "./file-system.ts";

export function witnessedFile(file: File, witness: File): File {
  return {
    path: file.path,
    writeSync(bytes, position) {
      try {
        file.writeSync(bytes, position);
      } catch (error) {
        if (isOutOfSpace(error)) witness.syncSync();
        throw error;
      }
    },
    write(bytes, position, done) {
      file.write(bytes, position, (error) => {
        if (error === undefined || !isOutOfSpace(error)) done(error);
        else witness.sync((syncError) => done(syncError ?? error));
      });
    },
    closeSync() {
      file.closeSync();
      witness.closeSync();
    },
    close(done) {
      file.close((error) => witness.close((witnessError) => done(error ?? witnessError)));
    },
    readSync: (into, position) => file.readSync(into, position),
    syncSync: () => file.syncSync(),
    sizeSync: () => file.sizeSync(),
    read: (into, position, done) => file.read(into, position, done),
    sync: (done) => file.sync(done),
  };
}
