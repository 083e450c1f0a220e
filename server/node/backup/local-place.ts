/**
 * Backups in a directory. Each is written under another name, synced and renamed, so that readers
 * never see an incomplete one. A backup contains all data, so only its owner may read it.
 */
import { randomBytes } from "node:crypto";
import { constants } from "node:fs";
import { copyFile, type FileHandle, link, open, readdir, rename, rm, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { dirname, join, resolve } from "node:path";
import { errnoOf, NodeFileSystem } from "../../../storage/index.ts";
import { NAME_PREFIX } from "./names.ts";
import { hasScheme, type Place, type Sink } from "./place.ts";

const PARTIAL = ".partial";
const PREVIOUS = ".previous";
/** A running backup writes more often than this: it gives up a node after 15 s without data. */
const LEFT_MS = 10 * 60 * 1000;
const PRIVATE_FILE = 0o600;
const LEFTOVER = /\.[\da-f]{8}\.partial$/u;
const { O_CREAT, O_EXCL, O_WRONLY, O_NOFOLLOW } = constants;

export class LocalPlace implements Place {
  readonly #directory: string;
  readonly #keepsPrevious: boolean;

  /**
   * With `keepsPrevious`, a replaced file remains as `NAME.previous`. This is for names that people
   * choose: whoever meant to restore a backup may type the command that replaces it.
   */
  constructor(directory: string, { keepsPrevious = false } = {}) {
    this.#directory = directory;
    this.#keepsPrevious = keepsPrevious;
  }

  get address(): string {
    return `${hostname()}:${resolve(this.#directory)}`;
  }

  addressOf(name: string): string {
    const path = join(this.#directory, name);
    // `join` drops the ./ that marks such a path as local.
    return hasScheme(path) ? `./${path}` : path;
  }

  async create(name: string): Promise<Sink> {
    new NodeFileSystem().makeDirectorySync(this.#directory);
    const path = this.addressOf(name);
    if ((await kindOf(path)) === "directory") throw new Error(`${path} is a directory`);
    const partial = `${path}.${randomBytes(4).toString("hex")}${PARTIAL}`;
    const flags = O_CREAT | O_EXCL | O_WRONLY | O_NOFOLLOW;
    const file = await open(partial, flags, PRIVATE_FILE);
    const { mtimeMs } = await file.stat();
    await this.#removeLeftovers(name, mtimeMs - LEFT_MS);
    return new LocalFile(file, partial, path, this.#keepsPrevious);
  }

  async list(): Promise<readonly string[]> {
    return await readdir(this.#directory);
  }

  async remove(name: string): Promise<void> {
    await rm(this.addressOf(name));
  }

  /** Removes the files of killed processes. The disk's own clock determines their age. */
  async #removeLeftovers(name: string, beforeMs: number): Promise<void> {
    for (const other of await this.list()) {
      const isOurs = other.startsWith(`${name}.`) || other.startsWith(NAME_PREFIX);
      if (!isOurs || !LEFTOVER.test(other)) continue;
      const path = this.addressOf(other);
      if ((await stat(path)).mtimeMs < beforeMs) await rm(path, { force: true });
    }
  }
}

class LocalFile implements Sink {
  readonly #file: FileHandle;
  readonly #partial: string;
  readonly #path: string;
  readonly #keepsPrevious: boolean;
  #isOpen = true;

  constructor(file: FileHandle, partial: string, path: string, keepsPrevious: boolean) {
    this.#keepsPrevious = keepsPrevious;
    this.#file = file;
    this.#partial = partial;
    this.#path = path;
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; ) {
      const { bytesWritten } = await this.#file.write(bytes, at);
      at += bytesWritten;
    }
  }

  async publish(): Promise<string | undefined> {
    await this.#file.sync();
    await this.#close();
    const previous = this.#keepsPrevious ? await keepPrevious(this.#path) : undefined;
    await rename(this.#partial, this.#path);
    new NodeFileSystem().syncDirectorySync(dirname(this.#path));
    return previous;
  }

  async abandon(): Promise<void> {
    await this.#close();
    await rm(this.#partial, { force: true });
  }

  async #close(): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    await this.#file.close();
  }
}

/** The file keeps its own name, too, so that there is a backup under it at every moment. */
async function keepPrevious(path: string): Promise<string | undefined> {
  if ((await kindOf(path)) === "nothing") return undefined;
  const previous = `${path}${PREVIOUS}`;
  await rm(previous, { force: true });
  // Some file systems have no links.
  await link(path, previous).catch(() => copyFile(path, previous));
  return previous;
}

async function kindOf(path: string): Promise<"directory" | "file" | "nothing"> {
  try {
    return (await stat(path)).isDirectory() ? "directory" : "file";
  } catch (error) {
    if (errnoOf(error) === "ENOENT") return "nothing";
    throw error;
  }
}
