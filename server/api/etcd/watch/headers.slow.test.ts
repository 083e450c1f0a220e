/** A client may resume behind any header, so no header may be ahead of the events still to come. */
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { test } from "node:test";
import { encodeNested } from "../../../kv/index.ts";
import { type EtcdPort, withPort } from "../testing/etcd-port.ts";
import { JSON_FORM } from "../wire/form.ts";
import { WATCH_REQUEST, WATCH_RESPONSE } from "../wire/watch-messages.ts";

type Message = (typeof WATCH_RESPONSE)["message"];

const ALL = { key: "a", range_end: "z", start_revision: 1 };

/** Writes revisions of so many keys, and then one that no watch wants. Returns that revision. */
async function write(
  { gateway }: EtcdPort,
  counts: readonly number[],
  bytes: number,
): Promise<number> {
  const plain = {
    kind: "put",
    value: "v".repeat(bytes),
    type: "text",
    lease: 0,
    wantPrevious: false,
  } as const;
  const revisions = counts.map((count) => Array.from({ length: count }, (_, at) => `a${at}`));
  for (const keys of [...revisions, ["z"]]) {
    const whenMet = keys.map((key) => ({ ...plain, key }));
    const command = encodeNested({ compares: [], whenMet, otherwise: [] });
    await new Promise((done) => gateway.submit({ command, forward: true }, done));
  }
  return gateway.reader.revision;
}

/** Checks the messages of one watch, which all have events. */
function check(messages: readonly Message[], eventCount: number): void {
  assert.ok(messages.length > 1);
  assert.equal(messages.flatMap(({ events }) => events).length, eventCount);
  for (const [at, { header, events, fragment }] of messages.slice(0, -1).entries()) {
    const revision = Number(header?.revision);
    assert.equal(revision, events.at(-1)?.kv?.mod_revision);
    const next = messages[at + 1];
    if (fragment) assert.equal(next?.header?.revision, revision);
    else assert.ok(Number(next?.events[0]?.kv?.mod_revision) > revision);
  }
}

for (const [what, counts, bytes] of [
  ["many revisions", Array<number>(100).fill(1), 20_000],
  ["revisions that are longer than a fragment", [1, 4, 1, 1, 4, 1], 500_000],
] as const) {
  test(`the headers of watches that catch up on ${what} stay with their events`, () =>
    withPort(async (port) => {
      const newest = await write(port, counts, bytes);
      const stream = port.client.open("Watch/Watch");
      for (const fragment of [false, true]) {
        stream.send(WATCH_REQUEST, { create_request: { ...ALL, fragment } });
      }
      stream.send(WATCH_REQUEST, { progress_request: {} });
      const messages: Message[] = [];
      while (messages.at(-1)?.watch_id !== -1)
        messages.push(...(await stream.take(WATCH_RESPONSE, 1)));
      assert.equal(messages.at(-1)?.header?.revision, newest);
      for (const id of [0, 1]) {
        const own = messages.filter(({ watch_id, created }) => watch_id === id && !created);
        check(
          own,
          counts.reduce((sum, count) => sum + count, 0),
        );
      }
      assert.equal(
        messages.some(({ fragment }) => fragment),
        bytes > 20_000,
      );
      stream.cancel();
    }));
}

test("the headers of a watch as JSON stay with their events", () =>
  withPort(async (port) => {
    await write(port, Array<number>(100).fill(1), 20_000);
    const body = JSON_FORM.encode(WATCH_REQUEST, { create_request: ALL }).toString();
    const answer = await fetch(`${port.url}/v3/watch`, { method: "POST", body });
    assert(answer.body !== null);
    const input = Readable.from(answer.body);
    const messages: Message[] = [];
    for await (const line of createInterface({ input })) {
      const result = Buffer.from(line.slice('{"result":'.length, -1));
      messages.push(JSON_FORM.decode(WATCH_RESPONSE, result));
      if (messages.flatMap(({ events }) => events).length === 100) break;
    }
    input.destroy();
    check(messages.slice(1), 100);
  }));

test("a watch that catches up in one message gets the newest revision, as from etcd", () =>
  withPort(async (port) => {
    const newest = await write(port, [1, 1], 1);
    const stream = port.client.open("Watch/Watch");
    stream.send(WATCH_REQUEST, { create_request: ALL });
    const [, told] = await stream.take(WATCH_RESPONSE, 2);
    assert.deepEqual([told?.events.length, told?.header?.revision], [2, newest]);
    stream.cancel();
  }));
