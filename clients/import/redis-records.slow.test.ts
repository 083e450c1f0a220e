import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Readable } from "node:stream";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { oneByOne, readImport } from "./read-import.ts";
import type { ReadItem, SnapshotSelection } from "./record.ts";

const readItems = (...given: Parameters<typeof readImport>) => oneByOne(readImport(...given));

const NEWEST = gunzipSync(readFileSync("clients/rdb/testing/redis-8.8.rdb.gz"));

async function itemsOf(file: Uint8Array, selection: SnapshotSelection = {}, from = 1) {
  const items: ReadItem[] = [];
  for await (const item of readItems(Readable.from([file]), from, selection)) items.push(item);
  return items;
}

function recordsOf(items: readonly ReadItem[]) {
  return items.flatMap(({ record }) => (typeof record === "object" ? [record] : []));
}

/** Returns a snapshot without a checksum. */
function snapshot(body: string): Buffer {
  return Buffer.from(`REDIS0004${body}\xff`, "latin1");
}

test("keys that cannot be stored are all named, and skipped only on request", async () => {
  const named = [
    '"array" in database 5 is an array',
    '"vectors" in database 5 is a value of a module',
  ];
  await assert.rejects(readItems(Readable.from([NEWEST])).next(), ({ message }: Error) => {
    assert.deepEqual(
      message
        .replace(", which raft-kv cannot store", "")
        .split("; ")
        .sort((one, other) => (one < other ? -1 : 1)),
      named,
    );
    return true;
  });
  const items = await itemsOf(NEWEST, { skipUnsupported: true });
  assert.deepEqual(
    items
      .flatMap(({ unsupported }) => unsupported ?? [])
      .sort((one, other) => (one < other ? -1 : 1)),
    named,
  );
  assert.equal(recordsOf(items).length, 18);
});

test("a field keeps its date, and a hash of past fields is left out", async () => {
  const hash = (key: string, time: string) => `\x16\x01${key}\x01${time}\x01a\x01v`;
  const file = snapshot(hash("p", "\x09") + hash("h", "\x81\0\0\x04\0\0\0\0\0"));
  const items = await itemsOf(file);
  assert.equal(items[0]?.record, "expired");
  assert.deepEqual(
    recordsOf(items).map((record) => "elements" in record && record.elements),
    [[{ name: "a", value: "v", expiresAt: 2 ** 42 }]],
  );
});

test("a key that is empty, too long or in database 16 cannot be stored, unlike a long-lived one", async () => {
  const keys = [
    `\0\0\x01v`,
    `\0\x80\0\0\x40\x01${"k".repeat(16_385)}\x01v`,
    `\xfc${"\x01".repeat(8)}\0\x01t\x01v`,
  ];
  const items = await itemsOf(snapshot(`${keys.join("")}\0\x01a\x01v\xfe\x10\0\x01b\x01v`), {
    skipUnsupported: true,
  });
  assert.deepEqual(
    recordsOf(items).map(({ key }) => key),
    ["t", "a"],
  );
  const why = items.flatMap(({ unsupported }) => unsupported ?? []).join();
  assert.match(why, /of 0 bytes.*of 16385 bytes.*"b" in database 16/u);
});

test("a key keeps its database, unless one database is chosen", async () => {
  const textsIn = async (selection: SnapshotSelection) =>
    recordsOf(await itemsOf(NEWEST, selection)).flatMap(({ key, db }) =>
      key === "text" ? [db] : [],
    );
  assert.deepEqual(await textsIn({ skipUnsupported: true }), [undefined, 3]);
  assert.deepEqual(await textsIn({ database: 3 }), [undefined]);
});

test("a large collection comes in pieces of one record, at which an import can continue", async () => {
  const file = snapshot(`\0\x01a\x01v\x01\x01l\x53\x88${"\x01\xfe".repeat(5_000)}`);
  const pieces = recordsOf(await itemsOf(file, {}, 2)).filter((record) => "elements" in record);
  assert.deepEqual(
    pieces.map(({ place, elements, more }) => [place.number, elements.length, more]),
    [
      [2, 2_000, true],
      [2, 2_000, true],
      [2, 1_000, undefined],
    ],
  );
  assert.deepEqual(pieces[0]?.elements[0], { value: Uint8Array.of(0xfe) });
});

test("a checked snapshot is read only as far as its records are taken", async () => {
  async function* endless() {
    yield Buffer.from("REDIS0010");
    for (;;) yield Buffer.from("\0\x01k\x01v".repeat(1_000));
  }
  const { value } = await readItems(endless(), 50_000, { checked: true }).next();
  assert.equal(value?.place.number, 50_000);
});

test("packed values keep their bytes while later ones are unpacked", async () => {
  const bytes = Array.from({ length: 128 }, (_, at) => 0x80 + at);
  // One byte, and a reference that repeats the byte 199 times.
  const packed = (byte: number) => `\xc3\x05\x40\xc8\x00${String.fromCharCode(byte)}\xe0\xbe\x00`;
  const body = bytes.map((byte) => `\0\x03${byte}${packed(byte)}`).join("");
  assert.deepEqual(
    recordsOf(await itemsOf(snapshot(body))).map((record) => "value" in record && record.value),
    bytes.map((byte) => new Uint8Array(200).fill(byte)),
  );
});

test("a key is ordered by its bytes, whether it is ASCII, other text or no text", async () => {
  const keys = ["a\x7f", "a\xc2\x80", "a\xc3\xa9", "a\xe9"];
  const body = keys.map((key) => `\0${String.fromCharCode(key.length)}${key}\x01v`).join("");
  const orders = recordsOf(await itemsOf(snapshot(body))).map(({ order }) => order);
  assert.deepEqual(orders, keys);
});
