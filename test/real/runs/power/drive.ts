/** Serves a disk to qemu by NBD, with the old handshake. It offers FLUSH, but no FUA or TRIM. */
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { Disk } from "./disk.ts";

const DISK_BYTES = 3 * 2 ** 30;
/** A slow flush gives an acknowledgement that does not wait for it the time to arrive first. */
const FLUSH_MS = 15;

const HEADER_BYTES = 28;
const READ = 0;
const WRITE = 1;
const FLUSH = 3;
const REPLY_OK = Buffer.from("6744669800000000", "hex");

function greeting(): Buffer {
  const bytes = Buffer.alloc(152);
  bytes.write("NBDMAGIC");
  bytes.writeBigUInt64BE(0x420281861253n, 8);
  bytes.writeBigUInt64BE(BigInt(DISK_BYTES), 16);
  // The flags HAS_FLAGS and SEND_FLUSH.
  bytes.writeUInt32BE(0b101, 24);
  return bytes;
}

export class Drive {
  /** May be replaced while the guest has not mounted it. */
  disk = new Disk();
  readonly #server = createServer((socket) => this.#serve(socket));

  async listen(path: string): Promise<void> {
    await once(this.#server.listen(path), "listening");
  }

  close(): void {
    this.#server.close();
  }

  #serve(socket: Socket): void {
    let header: Buffer | null = null;
    socket.on("error", (error: NodeJS.ErrnoException) => {
      // A power cut kills qemu in the midst of its requests.
      if (error.code !== "ECONNRESET" && error.code !== "EPIPE") throw error;
    });
    socket.on("readable", () => {
      for (;;) {
        header ??= socket.read(HEADER_BYTES);
        if (header?.length !== HEADER_BYTES) return;
        const length = header.readUInt16BE(6) === WRITE ? header.readUInt32BE(24) : 0;
        const payload: Buffer | null = length === 0 ? Buffer.alloc(0) : socket.read(length);
        if (payload?.length !== length) return;
        this.#answer(socket, header, payload);
        header = null;
      }
    });
    socket.write(greeting());
  }

  #answer(socket: Socket, header: Buffer, payload: Buffer): void {
    const type = header.readUInt16BE(6);
    const offset = Number(header.readBigUInt64BE(16));
    const reply = Buffer.concat([REPLY_OK, header.subarray(8, 16)]);
    if (type === READ) {
      socket.write(Buffer.concat([reply, this.disk.read(offset, header.readUInt32BE(24))]));
    } else if (type === WRITE) {
      this.disk.write({ offset, bytes: payload });
      socket.write(reply);
    } else if (type === FLUSH) {
      const complete = this.disk.beginFlush();
      setTimeout(() => {
        if (!socket.writable) return;
        complete();
        socket.write(reply);
      }, FLUSH_MS);
    } else {
      throw new Error(`qemu sent the NBD command ${type}`);
    }
  }
}
