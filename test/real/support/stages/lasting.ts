/** Connections that stay open across a stage. Afterwards each one must work fully, or be closed. */
import { GrpcClient } from "../../../../server/api/etcd/testing/grpc-client.ts";
import { WATCH_REQUEST } from "../../../../server/api/etcd/wire/watch-messages.ts";
import { encode } from "../../../../server/api/resp/testing/talker.ts";
import { type Addresses, eventually } from "./nodes.ts";
import { dial, headersOf } from "./probes.ts";

/** The key that the test changes, and the channel on which it publishes. */
export const NEWS = "news";
const DATABASE = "database 1";

interface Heard {
  text: string;
  isClosed: boolean;
}

export class Lasting {
  readonly #heard = new Map<string, Heard>();
  readonly #closers: (() => void)[] = [];
  readonly #database: ReturnType<typeof dial>;

  constructor(at: Addresses, token: string | undefined) {
    const login = token === undefined ? "" : encode(["AUTH", token]);
    this.#database = this.#redis(DATABASE, at, login + encode(["SELECT", "1"]));
    this.#redis("subscriber", at, login + encode(["SUBSCRIBE", NEWS]));
    this.#watchHttp(at, token);
    this.#watchEtcd(at, token);
  }

  #open(name: string): Heard {
    const heard = { text: "", isClosed: false };
    this.#heard.set(name, heard);
    return heard;
  }

  #redis(name: string, at: Addresses, commands: string): ReturnType<typeof dial> {
    const heard = this.#open(name);
    const socket = dial(at.redis);
    socket.on("data", (text) => (heard.text += text)).on("error", () => socket.destroy());
    socket.on("close", () => (heard.isClosed = true)).write(commands);
    this.#closers.push(() => socket.destroy());
    return socket;
  }

  #watchHttp(at: Addresses, token: string | undefined): void {
    const heard = this.#open("watch");
    const ending = new AbortController();
    const read = async (): Promise<void> => {
      const init = { headers: headersOf(token), signal: ending.signal };
      const { body } = await fetch(`http://${at.http}/v1/watch?key=${NEWS}`, init);
      for await (const chunk of body ?? []) heard.text += Buffer.from(chunk);
    };
    // A broken connection counts as closed.
    void Promise.allSettled([read()]).then(() => (heard.isClosed = true));
    this.#closers.push(() => ending.abort());
  }

  #watchEtcd(at: Addresses, token: string | undefined): void {
    const client = new GrpcClient(Number(at.etcd.split(":")[1]));
    client.session.on("error", () => client.session.destroy());
    const stream = client.open("Watch/Watch", headersOf(token));
    stream.send(WATCH_REQUEST, { create_request: { key: NEWS } });
    const heard = {
      get text() {
        return stream.messages.join();
      },
      isClosed: false,
    };
    this.#heard.set("etcd watch", heard);
    void Promise.allSettled([stream.ended]).then(() => (heard.isClosed = true));
    this.#closers.push(() => client.session.destroy());
  }

  /**
   * Waits until each connection has carried `text` or is closed, and resolves with the closed ones.
   * `announce` writes and publishes the text. It is repeated, since a watch may begin later. So is
   * the write to database 1, which an election on a loaded machine may refuse.
   */
  async carry(text: string, announce: (text: string) => Promise<unknown>): Promise<string[]> {
    for (const [name, heard] of this.#heard) {
      await eventually(`the connection "${name}" works or is closed`, async () => {
        if (name === DATABASE)
          this.#database.write(encode(["SET", NEWS, text]) + encode(["GET", NEWS]));
        await announce(text);
        return heard.isClosed || heard.text.includes(text);
      });
    }
    return [...this.#heard].filter(([, { isClosed }]) => isClosed).map(([name]) => name);
  }

  hasCarried(text: string): boolean {
    return [...this.#heard.values()].some((heard) => heard.text.includes(text));
  }

  close(): void {
    for (const close of this.#closers) close();
  }
}
