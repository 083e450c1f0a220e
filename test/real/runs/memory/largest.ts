/** The largest value of a node of 512 MiB. The other parts send several smaller ones at once. */
import type { ClusterNode } from "../../support/cluster-process.ts";
import type { Attempt, Outcome } from "./attempt.ts";
import { requestOf, send } from "./redis.ts";
import { ask, inBothWays } from "./web.ts";

/** Escapes make it six times as long in JSON. */
const VALUE = "\x01".repeat(8 * 1024 * 1024);
const JSON_BYTES = JSON.stringify(VALUE).length;

export async function* largestAttempts(node: ClusterNode): AsyncIterable<Attempt> {
  const put = (): Promise<Outcome> => ask(node.client, "PUT", "/v1/kv/k", VALUE);
  const get = (path: string) => (): Promise<Outcome> => ask(node.client, "GET", path, "");
  const redis = (...words: string[]): Attempt["send"] => {
    const request = requestOf([words]);
    return () => send(node, request);
  };
  let opened: Promise<Response>[] = [];
  let written: Promise<void> | undefined;
  const write = async (): Promise<void> => {
    const { kind, text } = await put();
    if (kind !== "answered") throw new Error(`the largest value: ${text}`);
  };
  const prepare = (): Promise<void> => {
    opened = [];
    written = undefined;
    return write();
  };
  // The value is written once, when all watches of the crowd have begun.
  const watch = async (): Promise<Outcome> => {
    const stream = fetch(`http://${node.client}/v1/watch?key=k&key=own/${opened.length}`);
    opened.push(stream);
    await stream;
    written ??= Promise.all(opened).then(write);
    const [outcome] = await Promise.all([receiveValue(await stream), written]);
    return outcome;
  };
  const sends: Readonly<Record<string, Attempt["send"]>> = {
    PUT: put,
    GET: get("/v1/kv/k"),
    list: get("/v1/kv?prefix=k"),
    history: get("/v1/kv/k?history=true"),
    "watch with a snapshot": get("/v1/watch?key=k&snapshot=true"),
    "watch with a query of its own": watch,
    "Redis SET": redis("set", "k", VALUE),
    "Redis GET": redis("get", "k"),
  };
  for (const [title, sendOne] of Object.entries(sends)) yield* inBothWays(title, prepare, sendOne);
}

async function receiveValue({ body }: Response): Promise<Outcome> {
  let bytes = 0;
  for await (const chunk of body ?? []) {
    bytes += chunk.length;
    if (bytes > JSON_BYTES) return { kind: "answered", text: "" };
  }
  return { kind: "lost", text: `the watch ended after ${bytes} bytes` };
}
