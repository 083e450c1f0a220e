/** One connection that sends Redis commands and waits for their replies, without parsing them. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";

export type Words = readonly (string | number)[];

const LAST_REPLY = "+PONG\r\n";

export class RedisLine {
  readonly #socket: Socket;

  private constructor(socket: Socket) {
    this.#socket = socket;
  }

  static async open(address: string): Promise<RedisLine> {
    const [host = "", port = ""] = address.split(":");
    const socket = connect({ host, port: Number(port), noDelay: true });
    await once(socket, "connect");
    return new RedisLine(socket.setEncoding("latin1"));
  }

  /** Resolves with the replies to `encoded(commands)`. Rejects if one of them is an error. */
  async send(request: Buffer): Promise<string> {
    this.#socket.write(request);
    let replies = "";
    let end = "";
    for await (const chunk of this.#socket.iterator({ destroyOnReturn: false })) {
      replies += chunk;
      end = (end + chunk).slice(-LAST_REPLY.length);
      if (end === LAST_REPLY) break;
    }
    const error = end === LAST_REPLY ? /^-.*/mu.exec(replies)?.[0] : "the connection has ended";
    if (error !== undefined) throw new Error(error);
    return replies.slice(0, -LAST_REPLY.length);
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** Returns the commands, and a PING whose reply shows the end of theirs. */
export function encoded(commands: readonly Words[]): Buffer {
  const texts = [...commands, ["PING"]].map((words) => {
    const bulks = words.map((word) => `$${String(word).length}\r\n${word}\r\n`);
    return `*${words.length}\r\n${bulks.join("")}`;
  });
  return Buffer.from(texts.join(""), "latin1");
}
