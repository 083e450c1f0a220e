/**
 * Files as they were before their damage. A start from a saved state skips old segments, so a node
 * may find their damage much later, when a copy of the whole disk would lack its newer writes.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { DiskFile } from "../../../../storage/testing/simulated-disk.ts";
import { DIRECTORY, type Drive } from "../environment/drive.ts";

export class IntactFiles {
  readonly #files = new Map<string, DiskFile>();
  /** The file of the last damage, unless it was damaged before. */
  #last: string | undefined;

  /** Must be called before the damage. The copy takes no random numbers. */
  keep(name: string, file: DiskFile, random: SeededRandom): void {
    this.#last = this.#files.has(name) ? undefined : name;
    if (this.#last !== undefined) this.#files.set(name, file.crash("everything", random));
  }

  /** The last damage was undone in another way. */
  forgetLast(): void {
    if (this.#last !== undefined) this.#files.delete(this.#last);
    this.#last = undefined;
  }

  /** Whether the file was damaged. For the directory: whether one of its files was lost. */
  explains(path: string, drive: Drive): boolean {
    return this.#at(path, drive).length > 0;
  }

  restore(path: string, drive: Drive): void {
    const directory = drive.directory(DIRECTORY);
    for (const [name, file] of this.#at(path, drive)) {
      directory.apply({ kind: "create", name, file });
      this.#files.delete(name);
    }
    directory.flush();
  }

  #at(path: string, drive: Drive): readonly (readonly [string, DiskFile])[] {
    const { names } = drive.directory(DIRECTORY);
    return [...this.#files].filter(([name]) =>
      path === DIRECTORY ? !names.has(name) : path === `${DIRECTORY}/${name}`,
    );
  }
}
