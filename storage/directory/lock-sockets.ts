/**
 * The sockets by which the kernel tells that the owner of a directory exists. It closes them as
 * soon as the owner ends, and keeps them while the owner is frozen.
 *
 * - The guard listens on an abstract address of Linux, named after the directory's device and
 *   inode. It needs nothing from the file system, but works only within a network namespace.
 * - A socket file in the directory works across all namespaces of a machine. A connection proves
 *   that its owner exists. A refusal proves nothing, because the owner may run on another machine.
 *
 * Each owner gives its file a name of its own, because Node.js removes the name when it closes the
 * socket, even if a successor has it by then.
 */
import { closeSync, fstatSync, openSync, readdirSync, rmSync } from "node:fs";
import { connect, createServer, type ListenOptions, type Server } from "node:net";
import { join } from "node:path";
import { DirectoryLockedError, errnoOf } from "../errors.ts";
import { namespaceOf } from "./lock-owner.ts";

const SOCKET_FILE = /^lock-[0-9a-f]{8}\.sock$/u;
/** The limit of macOS; Linux takes four more. Node.js 20 cuts a longer address without a word. */
const ADDRESS_BYTES_MAX = 103;

export class LockSockets {
  readonly #directory: string;
  /** While the directory is open, no other gets its inode number, even if it is deleted. */
  readonly #descriptor: number | undefined;
  #guard: Server | undefined;
  #file: { readonly name: string; readonly server: Server } | undefined;

  constructor(directory: string) {
    this.#directory = directory;
    this.#descriptor = process.platform === "linux" ? openSync(directory, "r") : undefined;
  }

  /** Returns the name of the guard, which includes the network namespace; "" if there is none. */
  async takeGuard(): Promise<string> {
    if (this.#descriptor === undefined) return "";
    const { dev, ino } = fstatSync(this.#descriptor);
    const name = `raft-kv:${dev}:${ino}`;
    try {
      this.#guard = await listen({ path: `\0${name}` });
    } catch (error) {
      if (errnoOf(error) !== "EADDRINUSE") return "";
      throw new DirectoryLockedError(`${this.#directory} is in use by another process`);
    }
    return `${namespaceOf("net")} ${name}`;
  }

  /** Whether another process listens on a socket file. */
  async findsListener(): Promise<boolean> {
    for (const name of this.#otherFiles()) {
      if (await this.#listensAt(name)) return true;
    }
    return false;
  }

  /**
   * Replaces the files of ended owners with one of this process, which must have the lock. Returns
   * the reason if there can be none.
   */
  async openFile(): Promise<string | undefined> {
    // In Node.js, the local sockets of Windows are pipes, which have no file.
    if (process.platform === "win32") return undefined;
    const number = Math.floor(Math.random() * 2 ** 32);
    const name = `lock-${number.toString(16).padStart(8, "0")}.sock`;
    try {
      for (const left of this.#otherFiles()) {
        if (!(await this.#listensAt(left))) rmSync(join(this.#directory, left), { force: true });
      }
      const path = this.#addressOf(name);
      if (path === undefined) return "ENAMETOOLONG";
      // The next process may have another user. The mode of the directory keeps strangers out.
      this.#file = { name, server: await listen({ path, writableAll: true }) };
      return undefined;
    } catch (error) {
      const errno = errnoOf(error);
      if (errno === undefined) throw error;
      return errno;
    }
  }

  /** For a process that exits without closing its sockets. */
  removeFile(): void {
    if (this.#file !== undefined) rmSync(join(this.#directory, this.#file.name), { force: true });
  }

  async closeFile(): Promise<void> {
    await close(this.#file?.server);
    this.#file = undefined;
  }

  async close(): Promise<void> {
    await this.closeFile();
    await close(this.#guard);
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
  }

  #otherFiles(): readonly string[] {
    const names = readdirSync(this.#directory);
    return names.filter((name) => SOCKET_FILE.test(name) && name !== this.#file?.name);
  }

  #addressOf(name: string): string | undefined {
    const path = join(this.#directory, name);
    if (Buffer.byteLength(path) <= ADDRESS_BYTES_MAX) return path;
    return this.#descriptor === undefined ? undefined : `/proc/self/fd/${this.#descriptor}/${name}`;
  }

  #listensAt(name: string): Promise<boolean> {
    const path = this.#addressOf(name);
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
