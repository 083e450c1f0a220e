/**
 * A disk whose writes can be made to hang: ext4 on a loop device, since a tmpfs cannot be frozen.
 * A process that waits for it cannot be killed, so the disk also thaws when this process exits.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync } from "node:fs";

export class FreezableDisk {
  readonly #path: string;
  readonly #onExit = (): void => this.unmount();

  private constructor(path: string) {
    this.#path = path;
    // This listener must run before those that remove the directories with the mount.
    process.prependOnceListener("exit", this.#onExit);
  }

  /** Returns undefined if mounting is not permitted. */
  static mount(path: string): FreezableDisk | undefined {
    const image = `${path}.image`;
    mkdirSync(path, { recursive: true });
    spawnSync("mkfs.ext4", ["-q", image, "400M"]);
    const { status } = spawnSync("mount", ["-o", "loop", image, path]);
    return status === 0 ? new FreezableDisk(path) : undefined;
  }

  freeze(): void {
    execFileSync("fsfreeze", ["--freeze", this.#path]);
  }

  /** Does nothing if the disk is not frozen. */
  thaw(): void {
    spawnSync("fsfreeze", ["--unfreeze", this.#path]);
  }

  unmount(): void {
    process.removeListener("exit", this.#onExit);
    this.thaw();
    spawnSync("umount", ["--lazy", this.#path]);
  }
}
