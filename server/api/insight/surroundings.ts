/**
 * Data of the operating system: disk space and open files. It is read in the background, because a
 * hanging disk must not delay requests, so an answer contains the values of an earlier reading.
 */
import { readdir, statfs } from "node:fs/promises";
import { type DiskSpace, spaceOf } from "../../../storage/index.ts";

export class Surroundings {
  readonly #directory: string;
  /** Undefined until it is known, or if the system does not provide it. */
  disk: DiskSpace | undefined;
  openFiles: number | undefined;
  #isAsking = false;

  constructor(directory: string) {
    this.#directory = directory;
    void this.refresh();
  }

  async refresh(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const [disk, files] = await Promise.allSettled([
      statfs(this.#directory),
      readdir("/proc/self/fd"),
    ]);
    this.#isAsking = false;
    if (disk.status === "fulfilled") this.disk = spaceOf(disk.value);
    if (files.status === "fulfilled") this.openFiles = files.value.length;
  }
}
