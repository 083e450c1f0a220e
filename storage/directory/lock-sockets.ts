/**
 * The sockets by which the kernel tells that the owner of a directory exists. It closes them as
 * soon as the owner ends, and keeps them while the owner is frozen.
 *
 * - The guard listens on an abstract address of Linux, named after the directory's device and
 *   inode. It needs nothing from the file system, but works only within a network namespace.
 * - A socket file works across all namespaces of a machine. A connection proves that its owner
 *   exists. A refusal proves nothing, because the owner may run on another machine. Many tools fail
 *   on a directory with a socket, so that place is the last resort: Linux has flock, and all
 *   processes of macOS share /tmp.
 *
 * Each owner gives its file a name of its own, because Node.js removes the name when it closes the
 * socket, even if a successor has it by then.
 */
import { closeSync, openSync, readdirSync, rm, rmSync, statSync } from "node:fs";
import { connect, createServer, type ListenOptions, type Server } from "node:net";
import { basename, join } from "node:path";
import { DirectoryLockedError, errnoOf } from "../errors.ts";
import { Flock } from "./lock-flock.ts";
import { namespaceOf } from "./lock-owner.ts";

const SOCKET_FILE = /^(.+)-[0-9a-f]{8}\.sock$/u;
/** Node.js 20 pads an abstract address with zeros to this length, so that it is another one. */
const PADDED_BYTES = 108;
const NODE_MAJOR = Number.parseInt(process.versions.node, 10);
/** The limit of macOS; Linux takes four more. Node.js 20 cuts a longer address without a word. */
const ADDRESS_BYTES_MAX = 103;

export class LockSockets {
  /** Takes the place of the socket file, where it works. */
  readonly flock: Flock;
  readonly #directory: string;
  /** While the directory is open, no other gets its inode number, even if it is deleted. */
  readonly #descriptor: number | undefined;
  readonly #name: string;
  /** Where a socket file may be, with the best place first. */
  readonly #places: { readonly folder: string; readonly stem: string }[];
  readonly #guards: Server[] = [];
  #file: { readonly path: string; readonly server: Server } | undefined;

  constructor(directory: string) {
    this.#directory = directory;
    this.flock = new Flock(directory);
    const { dev, ino } = statSync(directory);
    this.#name = `raft-kv:${dev}:${ino}`;
    this.#descriptor = process.platform === "linux" ? openSync(directory, "r") : undefined;
    this.#places = [{ folder: directory, stem: "lock" }];
    if (process.platform === "darwin") this.#places.unshift({ folder: "/tmp", stem: this.#name });
  }

  /**
   * Returns the name of the guard, which includes the network namespace; "" if there is none. Two
   * processes never have the same name at once. Releases up to 0.9.0 use the plain name for either
   * address, so only a process that has both addresses may use that name.
   */
  async takeGuard(): Promise<string> {
    if (this.#descriptor === undefined) return "";
    const path = `\0${this.#name}`;
    try {
      this.#guards.push(await listen({ path }));
      // Node.js 22.12 refuses an address of this length.
      const padded = path.padEnd(PADDED_BYTES, "\0");
      if (NODE_MAJOR >= 22) this.#guards.push(await listen({ path: padded }));
    } catch (error) {
      const inUse = `${this.#directory} is in use by another process`;
      if (errnoOf(error) === "EADDRINUSE") throw new DirectoryLockedError(inUse);
      if (this.#guards.length === 0) return "";
    }
    const name = `${namespaceOf("net")} ${this.#name}`;
    return this.#guards.length === 2 ? name : `${name} node-${NODE_MAJOR}`;
  }

  /** Whether another process listens on a socket file. */
  async findsListener(): Promise<boolean> {
    for (const file of this.#otherFiles()) {
      if (await this.#listensAt(file)) return true;
    }
    return false;
  }

  /** Removes the files of ended owners. This process must have the lock. */
  async removeLeftFiles(): Promise<void> {
    for (const file of this.#otherFiles()) {
      // A file that cannot be removed, such as another user's in /tmp, keeps nobody out.
      if (!(await this.#listensAt(file))) await new Promise((tried) => rm(file, tried));
    }
  }

  /** Returns the reason if there can be no file. */
  async openFile(): Promise<string | undefined> {
    // In Node.js, the local sockets of Windows are pipes, which have no file.
    if (process.platform === "win32") return undefined;
    const number = Math.floor(Math.random() * 2 ** 32);
    let errno: string | undefined;
    for (const { folder, stem } of this.#places) {
      const path = join(folder, `${stem}-${number.toString(16).padStart(8, "0")}.sock`);
      const address = this.#addressOf(path);
      if (address === undefined) return "ENAMETOOLONG";
      try {
        // The next process may have another user. A stranger's connection is only closed.
        this.#file = { path, server: await listen({ path: address, writableAll: true }) };
        return undefined;
      } catch (error) {
        errno = errnoOf(error);
        if (errno === undefined) throw error;
      }
    }
    return errno;
  }

  /** For a process that exits without closing its sockets. */
  removeFile(): void {
    if (this.#file !== undefined) rmSync(this.#file.path, { force: true });
  }

  /** Ends what other namespaces see of this owner. */
  async withdraw(): Promise<void> {
    this.flock.release();
    await close(this.#file?.server);
    this.#file = undefined;
  }

  async close(): Promise<void> {
    await this.withdraw();
    for (const guard of this.#guards) await close(guard);
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
  }

  #otherFiles(): readonly string[] {
    return this.#places.flatMap(({ folder, stem }) => {
      try {
        const names = readdirSync(folder).filter((name) => SOCKET_FILE.exec(name)?.[1] === stem);
        return names.map((name) => join(folder, name)).filter((path) => path !== this.#file?.path);
      } catch (error) {
        // A sandbox may deny /tmp.
        if (folder === this.#directory) throw error;
        return [];
      }
    });
  }

  #addressOf(path: string): string | undefined {
    if (Buffer.byteLength(path) <= ADDRESS_BYTES_MAX) return path;
    if (this.#descriptor === undefined) return undefined;
    return `/proc/self/fd/${this.#descriptor}/${basename(path)}`;
  }

  #listensAt(file: string): Promise<boolean> {
    const path = this.#addressOf(file);
    if (path === undefined) return Promise.resolve(false);
    return new Promise((resolve) => {
      const socket = connect({ path }, () => {
        socket.destroy();
        resolve(true);
      });
      // A frozen owner accepts no connections, so those of earlier starts may fill its backlog.
      socket.on("error", (error) => resolve(errnoOf(error) === "EAGAIN"));
    });
  }
}

function listen(options: ListenOptions): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    // The listener stays, since a connection that cannot be accepted must not end the process.
    server.on("error", reject);
    server.listen({ ...options, exclusive: true }, () => resolve(server.unref()));
  });
}

async function close(server: Server | undefined): Promise<void> {
  if (server !== undefined) await new Promise((closed) => server.close(closed));
}
