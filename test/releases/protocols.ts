/**
 * Calls of Redis clients and of etcd's clients (`>`), each with its reply (`<`).
 *
 *   > LRANGE list 0 -1
 *   < ["*","$a","$b"]
 *   > Range {"key":"a"}
 *   < {"kvs":[{"value":"1"}],"count":"1"}
 *
 * Each part of a Redis reply begins with the mark of its type. etcd's messages have their bytes as
 * text, and an error is `error CODE TEXT`. The reply of `Watch` is its first message with events.
 */
import { on } from "node:events";
import { connect } from "node:net";
import { encode } from "../../server/api/resp/testing/talker.ts";
import { PATIENCE_MS } from "../real/support/cluster-process.ts";
import { EtcdClient, type EtcdOutcome, type Form } from "../real/support/etcd/client.ts";
import { METHODS, type MethodName } from "../real/support/etcd/messages.ts";
import { isMessage, listOf, type Message } from "../real/support/etcd/wire.ts";
import { firstReply } from "../real/support/redis/reply.ts";
import { wordsOf } from "./commands.ts";
import { Values } from "./pattern.ts";

/** Sends a line of words, and resolves with the reply. */
export type AskRedis = (line: string) => Promise<string>;

/** Lends one connection to `use`. */
export async function withRedis<Result>(
  address: string,
  use: (ask: AskRedis) => Promise<Result>,
): Promise<Result> {
  const { hostname, port } = new URL(`redis://${address}`);
  const socket = connect(Number(port), hostname).setEncoding("latin1");
  socket.setTimeout(PATIENCE_MS, () => socket.destroy(new Error("no reply")));
  const chunks = on(socket, "data");
  try {
    return await use(async (line) => {
      socket.write(encode(wordsOf(line)), "latin1");
      for (let received = ""; ; ) {
        received += (await chunks.next()).value[0];
        const { reply } = firstReply(received) ?? {};
        if (reply !== undefined) return typeof reply === "string" ? reply : JSON.stringify(reply);
      }
    });
  } finally {
    socket.destroy();
  }
}

/** Sends the commands on one connection. Returns the replies that differ from the recorded ones. */
export function redisProblems(text: string, address: string): Promise<readonly string[]> {
  return withRedis(address, (ask) => replyProblems(text, ask));
}

/** The same for etcd's calls. Watches always use gRPC. */
export async function etcdProblems(
  text: string,
  address: string,
  form: Form,
): Promise<readonly string[]> {
  const client = new EtcdClient(address);
  try {
    return await replyProblems(text, async (line) => {
      const [, name = "", json = ""] = /^(\w+) (.*)$/u.exec(line) ?? [];
      if (!isMethod(name)) throw new Error(`no method of etcd: ${line}`);
      const request: Message = JSON.parse(json);
      if (name === "Watch") return textOf(await firstEvents(client, request));
      return textOf(await client.call(name, request, form));
    });
  } finally {
    client.close();
  }
}

async function replyProblems(
  text: string,
  ask: (line: string) => Promise<string>,
): Promise<readonly string[]> {
  const values = new Values();
  const problems: string[] = [];
  for (const [, line = "", expected = ""] of text.matchAll(/^> (.*)(?:\n< (.*))?$/gmu)) {
    const reply = await ask(values.fill(line));
    if (!values.match(expected, reply)) problems.push(`> ${line}\n< ${reply}`);
  }
  return problems;
}

function isMethod(name: string): name is MethodName {
  return Object.hasOwn(METHODS, name);
}

function firstEvents(client: EtcdClient, request: Message): Promise<EtcdOutcome> {
  return new Promise((resolve, reject) => {
    const stream = client.watch((answer) => {
      if (listOf(answer["events"]).length > 0 || answer["canceled"] === true) resolve({ answer });
    });
    stream.send(request);
    stream.ended.then((error = {}) => resolve({ error }), reject);
  });
}

/** Both forms give the same text. */
function textOf(answered: EtcdOutcome): string {
  if ("error" in answered) {
    const { code, text, message } = answered.error;
    return `error ${code} ${text ?? message}`;
  }
  const { result } = answered.answer;
  return JSON.stringify(isMessage(result) ? result : answered.answer);
}
