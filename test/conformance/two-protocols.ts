/** A store that tests reach through the client, and through Redis commands as the other view. */

import assert from "node:assert/strict";
import type { ImportOptions } from "../../clients/index.ts";
import { KvClient } from "../../clients/kv-client.ts";
import { FakeGateway } from "../../server/api/http/testing/fake-gateway.ts";
import { type Fixture, request, startFixture } from "../../server/api/http/testing/http-fixture.ts";
import { Talker } from "../../server/api/resp/testing/talker.ts";

interface Store extends Fixture {
  readonly kv: KvClient;
  /** The words are bytes, and a single text is divided at its spaces. */
  redis(...words: readonly string[]): Promise<string>;
}

const opened: Store[] = [];
/** The first store of the current test. */
export let store: Store;

export async function openFirst(): Promise<void> {
  store = await open();
}

export async function closeAll(): Promise<void> {
  for (const { kv, close, errors } of opened.splice(0)) {
    await kv.close();
    await close();
    assert.deepEqual(errors, []);
  }
}

export async function open(gateway = new FakeGateway()): Promise<Store> {
  const fixture = await startFixture({}, gateway);
  // An import compares the times of an export with its own clock.
  fixture.gateway.clocks.wallTimeMs = Date.now() + 60_000;
  const talker = new Talker(fixture.gateway);
  const redis = (first = "", ...rest: readonly string[]) =>
    talker.command(...first.split(" "), ...rest);
  const made = { ...fixture, kv: new KvClient({ endpoints: `127.0.0.1:${fixture.port}` }), redis };
  opened.push(made);
  return made;
}

export async function post(target: string, body = "", headers: readonly string[] = []) {
  const { status, body: text } = await request(store.port, `POST ${target}`, headers, body);
  return { status, ...JSON.parse(text) };
}

export function numbers(count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => String(at));
}

export async function exported({ kv }: Store): Promise<string> {
  let text = "";
  for await (const { bytes } of kv.exportLines()) text += Buffer.from(bytes).toString();
  return text;
}

export async function imported({ kv }: Store, text: string, options: ImportOptions = {}) {
  const source = (async function* () {
    yield text;
  })();
  let written = 0;
  let skipped = 0;
  for await ({ written, skipped } of kv.importLines(source, { fast: true, ...options }));
  return { written, skipped };
}
