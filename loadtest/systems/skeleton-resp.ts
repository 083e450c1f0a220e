/**
 * The skeleton's Redis port. It supports SET and GET as arrays of bulk strings, and answers "OK" to
 * everything else. Replies are sent in order, and those that become ready in the same turn share
 * one write to the socket.
 */
import { createServer, type Socket } from "node:net";

interface Store {
  readonly values: ReadonlyMap<string, string>;
  put(write: { readonly key: string; readonly value: Buffer; readonly done: () => void }): void;
}

interface Reply {
  text: string | undefined;
}

export function serveRedis(port: number, store: Store): void {
  createServer({ noDelay: true }, (socket) => {
    const conversation = new Conversation(socket, store);
    socket.on("error", () => socket.destroy());
    socket.on("data", (bytes) => conversation.take(bytes));
  }).listen(port, "127.0.0.1");
}

class Conversation {
  readonly #socket: Socket;
  readonly #store: Store;
  #rest = "";
  #replies: Reply[] = [];
  #isDue = false;

  constructor(socket: Socket, store: Store) {
    this.#socket = socket;
    this.#store = store;
  }

  take(bytes: Buffer): void {
    const text = this.#rest + bytes.toString("latin1");
    let at = 0;
    for (;;) {
      const found = readCommand(text, at);
      if (found === undefined) break;
      at = found.end;
      this.#run(found.words);
    }
    this.#rest = text.slice(at);
  }

  #run([name = "", key = "", value = ""]: readonly string[]): void {
    const reply: Reply = { text: undefined };
    this.#replies.push(reply);
    if (name === "SET") {
      const done = (): void => this.#answer(reply, "+OK\r\n");
      this.#store.put({ key, value: Buffer.from(value, "latin1"), done });
    } else if (name === "GET") {
      const found = this.#store.values.get(key);
      this.#answer(reply, found === undefined ? "$-1\r\n" : `$${found.length}\r\n${found}\r\n`);
    } else this.#answer(reply, "+OK\r\n");
  }

  #answer(reply: Reply, text: string): void {
    reply.text = text;
    if (this.#isDue) return;
    this.#isDue = true;
    queueMicrotask(() => this.#write());
  }

  #write(): void {
    this.#isDue = false;
    let text = "";
    let ready = 0;
    for (const reply of this.#replies) {
      if (reply.text === undefined) break;
      text += reply.text;
      ready += 1;
    }
    this.#replies = ready === this.#replies.length ? [] : this.#replies.slice(ready);
    if (text !== "") this.#socket.write(text, "latin1");
  }
}

/** Returns undefined if the command is incomplete. */
function readCommand(
  text: string,
  from: number,
): { readonly words: readonly string[]; readonly end: number } | undefined {
  const headEnd = text.indexOf("\r\n", from);
  if (headEnd === -1) return undefined;
  const count = Number(text.slice(from + 1, headEnd));
  const words: string[] = [];
  let at = headEnd + 2;
  while (words.length < count) {
    const lengthEnd = text.indexOf("\r\n", at);
    if (lengthEnd === -1) return undefined;
    const start = lengthEnd + 2;
    const end = start + Number(text.slice(at + 1, lengthEnd));
    if (text.length < end + 2) return undefined;
    words.push(text.slice(start, end));
    at = end + 2;
  }
  return { words, end: at };
}
