/**
 * Data of the operating system: disk space, open files and the installed program. It is read in the
 * background, because a hanging disk must not delay requests, so an answer contains the values of
 * an earlier reading.
 */
import { access, readdir, statfs } from "node:fs/promises";
import type { Report } from "../../../clients/contract.ts";
import { type DiskSpace, spaceOf } from "../../../storage/index.ts";
import { MIB } from "../../platform/limits.ts";

export class Surroundings {
  readonly #directory: string;
  /** Undefined until it is known, or if the system does not provide it. */
  disk: DiskSpace | undefined;
  openFiles: number | undefined;
  /** The node loads Lua, its metrics and the dashboard from that folder at their first use. */
  isProgramGone = false;
  /** An application that embeds a node may have bundled this file. */
  #wasProgramSeen = false;
  #isAsking = false;
  #lacksInodes = false;

  constructor(directory: string) {
    this.#directory = directory;
    void this.refresh();
  }

  /** Returns what has run out, if the disk has refused a call with this error. */
  lackBehind(errno: string | undefined): Report["diskLacks"] {
    if (errno === "EDQUOT") return "quota";
    if (errno === "ENOSPC") return this.#lacksInodes ? "inodes" : "space";
    return undefined;
  }

  async refresh(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const [disk, files, program] = await Promise.allSettled([
      statfs(this.#directory),
      readdir("/proc/self/fd"),
      findProgram(),
    ]);
    this.#isAsking = false;
    if (disk.status === "fulfilled") {
      this.disk = spaceOf(disk.value);
      // btrfs counts no inodes, and a full XFS has none because it makes them from free space.
      const { files: inodes, ffree } = disk.value;
      this.#lacksInodes = inodes > 0 && ffree === 0 && this.disk.freeBytes >= MIB;
    }
    if (files.status === "fulfilled") this.openFiles = files.value.length;
    this.#wasProgramSeen ||= program.status === "fulfilled";
    this.isProgramGone = this.#wasProgramSeen && program.status === "rejected";
  }
}

async function findProgram(): Promise<void> {
  await access(new URL(import.meta.url));
}
