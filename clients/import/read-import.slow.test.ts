import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { afterEach, beforeEach, mock, test } from "node:test";
import { InvalidArgumentError } from "../errors.ts";
import { oneByOne, readImport } from "./read-import.ts";
import type { ReadOptions, SnapshotSelection } from "./record.ts";

const readItems = (...given: Parameters<typeof readImport>) => oneByOne(readImport(...given));

const ENCODER = new TextEncoder();
/** The time at which `SNAPSHOT` was saved, which is before all expiries in the other snapshots. */
const SAVED_MS = 0x6b2cc863 * 1_000;

let nowMs = SAVED_MS;
beforeEach(() => {
  nowMs = SAVED_MS;
  mock.method(Date, "now", () => nowMs);
});
afterEach(() => mock.restoreAll());

type Reading = ReadOptions & { readonly from?: number; readonly step?: number };

/**
 * Returns the records to write and the detected format. `step` is the number of bytes in each piece
 * of the file.
 */
async function read(file: string | Uint8Array, { from = 1, step = 7, ...options }: Reading = {}) {
  const bytes = typeof file === "string" ? ENCODER.encode(file) : file;
  const source = (async function* () {
    for (let at = 0; at < bytes.length; at += step) yield bytes.subarray(at, at + step);
  })();
  const records: unknown[] = [];
  let form = "";
  for await (const item of readItems(source, from, options)) {
    ({ form } = item);
    if (typeof item.record === "string") records.push(item.record);
    else if (item.record !== undefined) {
      assert.ok("value" in item.record);
      const { key, value, type, ttlMs } = item.record;
      records.push([key, value, ...(type === "text" ? [] : [type]), ...(ttlMs ? [ttlMs] : [])]);
    }
  }
  return { form, records };
}

/** The output of consul 1.7.3. */
const CONSUL = `[
\t{
\t\t"key": "app/bin",
\t\t"flags": 0,
\t\t"value": "/wA="
\t},
\t{
\t\t"key": "app/color",
\t\t"flags": 0,
\t\t"value": "Ymx1ZQ=="
\t},
\t{
\t\t"key": "app/folder/",
\t\t"flags": 0,
\t\t"value": ""
\t}
]
`;

const HEADER =
  '"header":{"cluster_id":14841639068965178418,"member_id":10276657743932975437,"revision":6,"raft_term":2}';
/** The output of etcdctl 3.4.16, which omits empty fields. */
const ETCD_RECORDS = [
  '{"key":"YXBwL2Jpbg==","create_revision":6,"mod_revision":6,"version":1,"value":"/wA="}',
  '{"key":"YXBwL2NvbG9y","create_revision":2,"mod_revision":2,"version":1,"value":"Ymx1ZQ=="}',
  '{"key":"YXBwL2VtcHR5","create_revision":3,"mod_revision":3,"version":1}',
  '{"key":"YXBwL2xlYXNlZA==","create_revision":5,"mod_revision":5,"version":1,"value":"eA==","lease":7587899784045016840}',
];
const ETCD = `{${HEADER},"kvs":[${ETCD_RECORDS.join()}],"count":4}\n`;
const BYTES = Uint8Array.of(0xff, 0);

test("what consul kv export prints is taken out of its base64", async () => {
  const records = [
    ["app/bin", BYTES, "binary"],
    ["app/color", "blue"],
    ["app/folder/", ""],
  ];
  assert.deepEqual(await read(CONSUL), { form: "consul kv export", records });
  const lines = JSON.parse(CONSUL).map((record: unknown) => JSON.stringify(record));
  assert.deepEqual(await read(lines.join("\n")), { form: "consul kv export", records });
  const byHttp =
    '[{"LockIndex":0,"Key":"a","Flags":0,"Value":"Ymx1ZQ==","CreateIndex":1,"ModifyIndex":1},' +
    '{"LockIndex":0,"Key":"b/","Flags":0,"Value":null,"CreateIndex":1,"ModifyIndex":1}]';
  assert.deepEqual((await read(byHttp)).records, [
    ["a", "blue"],
    ["b/", ""],
  ]);
});

test("what etcdctl get -w json prints is taken out of its base64", async () => {
  const records = [
    ["app/bin", BYTES, "binary"],
    ["app/color", "blue"],
    ["app/empty", ""],
    "leased",
  ];
  const form = "etcdctl get -w json";
  assert.deepEqual(await read(ETCD), { form, records });
  assert.deepEqual(await read(JSON.stringify(JSON.parse(ETCD), null, 2)), { form, records });
  assert.deepEqual(await read(ETCD_RECORDS.join("\n")), { form, records });
  const { header, kvs, count } = JSON.parse(ETCD);
  assert.deepEqual(await read(JSON.stringify({ count, header, kvs })), { form, records });
  assert.deepEqual((await read(`{${HEADER}}\n`)).records, []);
  const limited = ETCD.replace('"count"', '"more":true,"count"');
  await assert.rejects(read(limited), {
    message: /^the file does not contain all keys: .*--limit$/u,
  });
  await assert.rejects(read(ETCD + ETCD), {
    message: /^there is other text after the last record/u,
  });
});

test("an answer of etcd is read in whatever order a program has put its fields", async () => {
  const records = `"kvs":[${ETCD_RECORDS.slice(0, 3).join()}]`;
  const expected = (await read(`{${HEADER},${records},"count":3}`)).records;
  assert.equal(expected.length, 3);
  for (const file of [
    `{"count":3,${records},${HEADER}}`,
    `{"count":"3",${HEADER},${records}}`,
    `{${records},${HEADER},"count":3}\n`,
  ]) {
    assert.deepEqual((await read(file)).records, expected);
  }
  const part = `{${records},${HEADER},"more":true,"count":9}`;
  await assert.rejects(read(part), /does not contain all keys/u);
  await assert.rejects(read(`{"more":true,${records}}`), /does not contain all keys/u);
});

test("an answer of etcd without values is not taken for one with empty values", async () => {
  const keysOnly = ETCD.replaceAll(/,"value":"[^"]*"/gu, "");
  await assert.rejects(read(keysOnly), { message: /^no key has a value: .* --keys-only;/u });
  const one = `{${HEADER},"kvs":[{"key":"YQ==","mod_revision":1}],"count":1}`;
  await assert.rejects(read(one), { message: /--keys-only/u });
});

test("what redis-dump prints keeps its time, with and without base64", async () => {
  const line = (fields: object) =>
    JSON.stringify({
      db: 2,
      key: "color",
      ttl: -1,
      type: "string",
      value: "blue",
      size: 4,
      ...fields,
    });
  const lines = [
    line({}),
    line({ key: "soon", ttl: 5 }),
    line({ key: "encoded", value: "Ymx1ZQ==\n" }),
    line({ key: "wide", value: "é", size: 2 }),
    line({ key: "gone", ttl: -2, value: "", size: 0 }),
  ];
  assert.deepEqual(await read(lines.join("\n")), {
    form: "redis-dump of database 2",
    records: [
      ["color", "blue"],
      ["soon", "blue", 5_000],
      ["encoded", "blue"],
      ["wide", "é"],
    ],
  });
  await assert.rejects(read(line({ type: "hash", value: { a: "1" } })), {
    message: `line 1: it is a hash; select only the strings: grep '"type":"string"'`,
  });
  await assert.rejects(read(`${line({})}\n${line({ db: 3 })}`), {
    message: /^line 2: its format \(redis-dump of database 3\)/u,
  });
});

/**
 * A snapshot that redis-cli 7.0.15 saved with --rdb. It has numbers in binary form and a compressed
 * long string.
 */
const SNAPSHOT =
  "UkVESVMwMDEw+glyZWRpcy12ZXIGNy4wLjE1+gpyZWRpcy1iaXRzwED6BWN0aW1lwmPILGv6CHVzZWQtbWVtwliQ" +
  "DgD6DnJlcGwtc3RyZWFtLWRiwAD6B3JlcGwtaWQoYjU5ZjJlZDBiMGYyNjYxMjhhYWZlNDRmNjUxYmE0NTVjZmFi" +
  "M2UxZPoLcmVwbC1vZmZzZXTAAPoIYW9mLWJhc2XAAP4A+wcBAANiaWfCAJQ1d/zU+TqnogEAAAAEc29vbgF4AANi" +
  "aW4C/wAABWNvbG9yBGJsdWUABGxvbmfDFEOEA2FiY2Hg/wLh/wfh/wfhXQcBYmMABHNpemXACgADbmVnwpDu/v//" +
  "ipUmKKd/aws=";

test("the strings of a snapshot of Redis are read", async () => {
  const file = Uint8Array.from(Buffer.from(SNAPSHOT, "base64"));
  const { form, records } = await read(file);
  assert.equal(form, "a snapshot of Redis");
  assert.deepEqual(records, [
    ["big", "2000000000"],
    ["soon", "x", 4_994_844],
    ["bin", BYTES, "binary"],
    ["color", "blue"],
    ["long", "abc".repeat(300)],
    ["size", "10"],
    ["neg", "-70000"],
  ]);
  await assert.rejects(read(file.subarray(0, 200)), { message: "the snapshot is incomplete" });
});

/** Returns the refusal of a snapshot, which must come before its first record. */
async function refusalOf(...parts: readonly (Uint8Array | string)[]): Promise<string> {
  const items = readItems(Readable.from(parts));
  const error = await items.next().then(
    () => assert.fail("a record was returned"),
    (thrown: unknown) => thrown,
  );
  assert.ok(error instanceof InvalidArgumentError, String(error));
  return error.message;
}

/** Returns a snapshot as a server with `rdbchecksum no` writes it. */
function unsummed(snapshot: string): Buffer {
  const file = Buffer.from(snapshot, "base64");
  return file.fill(0, file.length - 8);
}

test("a snapshot with any changed bit, or without its end, is refused as a whole", async () => {
  const file = Uint8Array.from(Buffer.from(SNAPSHOT, "base64"));
  for (const [at, byte] of file.entries()) {
    for (let bit = 1; bit < 256; bit *= 2) await refusalOf(file.with(at, byte ^ bit));
    if (at > "REDIS".length) {
      assert.equal(await refusalOf(file.subarray(0, at)), "the snapshot is incomplete");
    }
  }
  const glue = file.with(Buffer.from(file).indexOf("blue"), "g".charCodeAt(0));
  assert.equal(await refusalOf(glue), "the snapshot is damaged: its checksum is wrong");
  // A compressed string of one byte that claims a length of 2^56.
  const huge = Buffer.from("REDIS0010\0\x01k\xc3\x01\x81\x01\0\0\0\0\0\0\0\0", "latin1");
  assert.equal(await refusalOf(huge), "the snapshot is damaged");
});

test("a snapshot may lack its checksum, and may end with the mark of redis-cli", async () => {
  const file = Buffer.from(SNAPSHOT, "base64");
  const expected = await read(file);
  const version4 = Buffer.concat([Buffer.from("REDIS0004"), file.subarray(9, -8)]);
  const ends = ["2bc8ada2100a3ec579d735d341a53fb402a1db86", "\n", "\0\0\0"];
  const longer = ends.map((end) => Buffer.concat([file, Buffer.from(end)]));
  for (const other of [unsummed(SNAPSHOT), version4, ...longer]) {
    assert.deepEqual(await read(other), expected);
  }
});

test("the snapshot of an append-only log is refused, with or without the later writes", async () => {
  const file = Buffer.from(SNAPSHOT, "base64");
  const later = "*2\r\n$3\r\nDEL\r\n$5\r\ncolor\r\n";
  const log = /^this is an append-only log of Redis, .* redis-cli --rdb FILE$/u;
  assert.match(await refusalOf(file, later), log);
  assert.match(await refusalOf(file, `#TS:1700000000\r\n${later}`), log);
  const base = unsummed(SNAPSHOT);
  base[base.indexOf("aof-base") + "aof-base".length + 1] = 1;
  assert.match(await refusalOf(base), /^this is the base of an append-only log of Redis/u);
  assert.match(await refusalOf(file, file), /^there is other data after the end of the snapshot/u);
});

test("a key of a snapshot ends at its time, however old the snapshot is", async () => {
  const soon = async () => (await read(Buffer.from(SNAPSHOT, "base64"))).records[1];
  nowMs += 4_000_000;
  assert.deepEqual(await soon(), ["soon", "x", 994_844]);
  nowMs += 994_844;
  assert.equal(await soon(), "expired");
  // An expired set, with the time in seconds as before Redis 2.6, is no reason for a refusal.
  const set = Buffer.from("REDIS0002\xfd\x01\0\0\0\x02\x01k\x01\x01a\xff", "latin1");
  assert.deepEqual((await read(set)).records, ["expired"]);
});

/**
 * Strings among hashes, lists, sets, sorted sets and a stream with a group, each small and large,
 * as Redis 7.0.15 saves them.
 */
const MIXED =
  "UkVESVMwMDEw+glyZWRpcy12ZXIGNy4wLjE1+gpyZWRpcy1iaXRzwED6BWN0aW1lwqv7LGv6CHVzZWQtbWVtwuALEg" +
  "D6DnJlcGwtc3RyZWFtLWRiwAD6B3JlcGwtaWQoM2NlNWU4NDFlZGJkM2UxZmEzN2JlODZkYjY1OTA0OGM5NTcyNTU2" +
  "YvoLcmVwbC1vZmZzZXTAAPoIYW9mLWJhc2XAAP4A+w0BAARsYXN0wAMLBGludHMOAgAAAAMAAAABAAIAAwASAWwBAh" +
  "AQAAAAAwCBYQKBYgKBYwL/BAJoMgIBYcABAWLAAhABaBERAAAABACBYQIBAYFiAgIB/xEBehQUAAAABACBYQIBAYFi" +
  "AoMyLjUE/wICczICAWEBYhMBeAEQAAAAAAAAAAEAAAAAAAAAASgoAAAADwACAQABAQGBZgIAAQIBAAEAAYF2AgQBAg" +
  "EBAQABgXcCBAH/AgIBAQEAAAIBAWcBAQEBAAAAAAAAAAEAAAAAAAAAAU4At6eiAQAAAQECYzFOALenogEAAAEAAAAA" +
  "AAAAAQAAAAAAAAABAAZiZWZvcmXAAQUCejIDAWMAAAAAAADwfwFiAAAAAAAABEABYQAAAAAAAPA/EgJsMgMCCgoAAA" +
  "ABAIFhAv8CCgoAAAABAIFiAv8CCgoAAAABAIFjAv8CAXMCAWEBYvxV4aytogEAAAAFYWZ0ZXLAAv+lGnMb8M+AZA==";

test("the strings are read from among other types when only they are wanted", async () => {
  const file = Uint8Array.from(Buffer.from(MIXED, "base64"));
  const source = async function* () {
    yield file;
  };
  const records = [];
  for await (const { record } of readItems(source(), 1, { stringsOnly: true })) {
    records.push(
      typeof record === "object" && "value" in record ? [record.key, record.value] : record,
    );
  }
  assert.equal(records.filter((record) => record === "other").length, 10);
  const strings = records.filter((record) => record !== "other");
  assert.deepEqual(strings, [
    ["last", "3"],
    ["before", "1"],
    ["after", "2"],
  ]);
});

/** Databases 0, 1 and 3, as Redis 7.0.15 saves them. Database 1 also has a hash. */
const DATABASES =
  "UkVESVMwMDEw+glyZWRpcy12ZXIGNy4wLjE1+gpyZWRpcy1iaXRzwED6BWN0aW1lwgIZLWv6CHVzZWQtbWVtwhBNDw" +
  "D6DnJlcGwtc3RyZWFtLWRiwAD6B3JlcGwtaWQoMWI5OWUzMGQzMzE1YzQzODcxN2JiYTJmNTEwOTczOTBmZGZhYWE1M" +
  "/oLcmVwbC1vZmZzZXTAAPoIYW9mLWJhc2XAAP4A+wEAAAFhBHplcm/+AfsDARABaA0NAAAAAgCBZgKBdgL//DXndaii" +
  "AQAAAAFiA29uZQABYQNvbmX+A/sBAAABYwV0aHJlZf/Sy7XtTSwSYA==";

test("one database of a snapshot is read if it is named", async () => {
  const file = Uint8Array.from(Buffer.from(DATABASES, "base64"));
  const keysIn = async (selection: SnapshotSelection): Promise<readonly unknown[]> => {
    const source = async function* () {
      yield file;
    };
    const keys = [];
    for await (const { record } of readItems(source(), 1, selection)) {
      keys.push(
        typeof record === "object" && "value" in record ? `${record.key}=${record.value}` : record,
      );
    }
    return keys;
  };
  assert.deepEqual(await keysIn({ database: 0 }), ["a=zero"]);
  assert.deepEqual(await keysIn({ database: 1, stringsOnly: true }), ["other", "b=one", "a=one"]);
  assert.deepEqual(await keysIn({ database: 3 }), ["c=three"]);
  await assert.rejects(keysIn({ database: 5 }), { message: "it has no keys in database 5" });
});

const OWN = [
  ["a", "1"],
  ["b", '{"n":12345678901234567890, "x":[","]}', "json"],
];
const OWN_LINES = [
  '{"key":"a","value":"1"}',
  '{"key":"b","value":{"n":12345678901234567890, "x":[","]}}',
];

test("our own records are read from lines and from an array", async () => {
  for (const file of [
    OWN_LINES.join("\n"),
    `\n${OWN_LINES.join("\r\n\r\n")}\r\n`,
    OWN_LINES.join("\r"),
    `[${OWN_LINES.join()}]`,
    `[\r\n  ${OWN_LINES.join(",\r\n  ")}\r\n]\r\n`,
  ]) {
    for (const step of [1, 7, 100_000]) {
      assert.deepEqual(await read(file, { step }), { form: "raft-kv export", records: OWN }, file);
    }
  }
  assert.deepEqual((await read("[]")).records, []);
  assert.deepEqual((await read("")).records, []);
  assert.deepEqual((await read(`[${OWN_LINES.join()}]`, { from: 2 })).records, OWN.slice(1));
});

test("a file is read alike in every encoding that Windows saves", async () => {
  const text = `${OWN_LINES.join("\r\n")}\r\n{"key":"é€","value":"𝄞"}\r\n`;
  const expected = [...OWN, ["é€", "𝄞"]];
  const little = new Uint8Array(Buffer.from(text, "utf16le"));
  const big = new Uint8Array(Buffer.from(text, "utf16le").swap16());
  for (const file of [
    ENCODER.encode(`\uFEFF${text}`),
    Buffer.concat([Uint8Array.of(0xff, 0xfe), little]),
    Buffer.concat([Uint8Array.of(0xfe, 0xff), big]),
    little,
    big,
  ]) {
    for (const step of [1, 5, 100_000]) {
      assert.deepEqual((await read(file, { step })).records, expected);
    }
  }
});

test("a table is read by its header, whatever parts its cells", async () => {
  const records = [
    ["color", "blue"],
    ["size", "10"],
    ["say", 'so "much"\nof it, and; more'],
    ["empty", ""],
  ];
  const rows = [
    ["Key", "Value"],
    ["color", "blue"],
    ["size", "10"],
    ["say", '"so ""much""\nof it, and; more"'],
    ["empty", ""],
  ];
  const table = (separator: string, end = "\n") =>
    rows.map((row) => row.join(separator)).join(end) + end;
  const form = "CSV with key and value";
  for (const file of [
    table(","),
    table(";"),
    table("\t"),
    table(", "),
    table(",", "\r\n"),
    table(",").trimEnd(),
    `sep=;\r\n${table(";", "\r\n")}`,
    `Settings of the shop;\n;\n${table(";")};\n \n`,
  ]) {
    for (const step of [1, 100_000]) {
      assert.deepEqual(await read(file, { step }), { form, records }, file);
    }
  }
  const wide = "note,value,key\nold,blue,color\n";
  assert.deepEqual(await read(wide), {
    form: `${form}, without note`,
    records: [["color", "blue"]],
  });
  assert.deepEqual((await read(table(","), { from: 4 })).records, records.slice(2));
});

test("a row of a table never loses a part of its value", async () => {
  const cut =
    /^line 2: it has more cells than the header; put a value that contains "," in quotes$/u;
  await assert.rejects(read("key,value\na,1,5\n"), { message: cut });
  await assert.rejects(read("key,value,\na,1,5\n"), { message: cut });
  await assert.rejects(read("value,key\n1,5,a\n"), { message: cut });
  const twice = /^line 1: there are two columns value; remove or rename one$/u;
  await assert.rejects(read("key,value,Value\na,1,2\n"), { message: twice });
  // Blank cells at the end come from a spreadsheet, and a first column without a name from pandas.
  assert.deepEqual((await read("key,value\na,1,, \n")).records, [["a", "1"]]);
  assert.deepEqual((await read(",key,value\n0,a,1\n")).records, [["a", "1"]]);
});

test("a record with a repeated field is refused, and a value may have one", async () => {
  const message = /^line 1: it has the field "value" twice/u;
  await assert.rejects(read('{"key":"k","value":"a", "v\\u0061lue" :"b"}\n'), { message });
  const kvs = '"kvs":[{"key":"YQ==","value":"YQ==","mod_revision":1}]';
  await assert.rejects(read(`{"header":{"revision":1},${kvs},${kvs}}`), { message: /after/u });
  const elements = '[{"name":"a","value":"],"},{"name":"b","value":"1","value":"2"}]';
  await assert.rejects(read(`{"key":"k","type":"hash","elements":${elements}}\n`), { message });
  const { records } = await read('{"key":"k","value":{"a":1,"a":2}}\n');
  assert.equal(Object(records[0])[1], '{"a":1,"a":2}');
});

test("the history of a key is refused, since its oldest value would be written last", async () => {
  const lines = (...revisions: readonly number[]) =>
    revisions.map((revision) => `{"key":"k","value":"v","revision":${revision}}\n`).join("");
  await assert.rejects(read(lines(3, 2)), { message: /^line 2: it is an older version/u });
  assert.equal((await read(lines(2, 3))).records.length, 2);
});

test("the time of a record that somebody wrote by hand is kept or refused", async () => {
  const line = (ending: string) => `{"key":"a","value":"1",${ending}}\n`;
  assert.deepEqual((await read(line('"ttl":"30s"'))).records, [["a", "1", 30_000]]);
  await assert.rejects(read(line('"ttl":"30s","ttlMs":5')), /it has both ttl and ttlMs/u);
  for (const ending of ['"ttl":30', '"ttl":"30"']) {
    await assert.rejects(read(line(ending)), {
      message: /^line 1: its ttl is not a time such as 30s, 5m or 1h; ttlMs takes milliseconds$/u,
    });
  }
});

test("an exported key ends at its time, however old the export is", async () => {
  const line = (ending: string) => `{"key":"a","value":"1",${ending}}\n`;
  const exported = line(`"ttlMs":5000,"expiresAt":${SAVED_MS + 5_000}`);
  for (const [laterMs, record] of [
    [-60_000, ["a", "1", 5_000]],
    [3_000, ["a", "1", 2_000]],
    [5_000, "expired"],
  ] as const) {
    nowMs = SAVED_MS + laterMs;
    assert.deepEqual((await read(exported)).records, [record]);
  }
  assert.deepEqual((await read(line(`"expiresAt":${nowMs + 7}`))).records, [["a", "1", 7]]);
  await assert.rejects(read(line('"expiresAt":"2030-01-01"')), /its expiresAt is not in milli/u);
});

test("what is not known is refused by name", async () => {
  const refused: readonly (readonly [string | Uint8Array, RegExp])[] = [
    ['{"color":"blue","size":"10"}', /^line 1: it has no key; import takes what/u],
    ["COLOR=blue\nSIZE=10\n", /^unknown file format: import takes what/u],
    ["color: blue\n", /^unknown file format/u],
    ["[section]\ncolor=blue\n", /^unknown file format/u],
    ["app/color\nblue\n", /^unknown file format/u],
    [`${OWN_LINES[0]},\n${OWN_LINES[1]}\n`, /^line 1: it ends with a comma; remove it, or put \[/u],
    [`# made by hand\n${OWN_LINES[0]}`, /^line 1: JSON has no comments; remove it$/u],
    [`${OWN_LINES[0]}\n// the next\n`, /^line 2: JSON has no comments; remove it$/u],
    [`[\n${OWN_LINES[0]},\n]`, /^line 3: there is a superfluous comma; remove it$/u],
    [
      `[\n${OWN_LINES[0]},\n// one\n${OWN_LINES[1]}]`,
      /^record 2 \(line 3\): JSON has no comments/u,
    ],
    [
      `[${OWN_LINES[0]}]\n[${OWN_LINES[1]}]`,
      /^there is other text after the last record; import one/u,
    ],
    [`${ETCD}${ETCD}`, /^there is other text after the last record; import one file at a time$/u],
    [`[${OWN_LINES[0]}`, /^the array is not closed: the file is incomplete$/u],
    ['{\n  "key": "a",\n', /^line 1: it is not JSON; each record must be on one line \(jq -c\)$/u],
    ["key,value\na\n", /^line 2: it has no value$/u],
    ['key,value\na,"b\n', /^line 2: a quote is never closed$/u],
    [Buffer.from("key,value\na,\xe9\n", "latin1"), /^this is not UTF-8; save it as UTF-8/u],
    [Buffer.from('{"key":"a","value":"\xe9"}', "latin1"), /^line 1: it is not UTF-8$/u],
    [Buffer.from("key,value\na,\ud800\n", "utf16le"), /^the file begins as UTF-16, but is dam/u],
    [Buffer.from("key,value\na,12", "utf16le").subarray(0, -1), /damaged or incomplete$/u],
    [Uint8Array.of(0x1f, 0x8b, 8, 0), /^this is compressed: gunzip/u],
    [`\u0001${"\0".repeat(20)}{"backup":1,`, /^this is a backup, which begins a new cluster/u],
    [
      "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n",
      /^this is a log of Redis: take a snapshot of the server: redis-cli --rdb FILE$/u,
    ],
  ];
  for (const [file, message] of refused) {
    for (const step of [1, 100_000]) await assert.rejects(read(file, { step }), { message });
  }
});

async function itemOf(record: object, format?: "cloudflare") {
  const items = readItems(Readable.from([JSON.stringify([record])]), 1, { format });
  return (await items.next()).value ?? assert.fail("there is no record");
}

test("Cloudflare's expiry is in seconds, and its TTL goes before its date", async () => {
  const ttlOf = async (fields: object) => {
    const { record } = await itemOf({ key: "a", value: "b", ...fields }, "cloudflare");
    return typeof record === "object" ? record.ttlMs : record;
  };
  assert.equal(await ttlOf({ expiration: null, base64: null }), undefined);
  assert.equal(await ttlOf({ expiration: nowMs / 1000 + 90 }), 90_000);
  assert.equal(await ttlOf({ expiration: nowMs / 1000 }), "expired");
  assert.equal(await ttlOf({ expiration: 1, expiration_ttl: 600 }), 600_000);
  for (const expiration of [nowMs, 0, "soon"]) {
    await assert.rejects(ttlOf({ expiration }), /record 1 .*its expiration is not/u);
  }
  await assert.rejects(ttlOf({ base64: "false" }), /its base64 is not/u);
  await assert.rejects(ttlOf({ base64: true }), /its value is not base64/u);
  await assert.rejects(ttlOf({ value: {} }), /its value is not a string/u);
});

test("every JSON format names the fields that it leaves out, but no bookkeeping", async () => {
  const pair = { key: "YQ==", value: "blue" };
  const encoded = { key: "a", value: "cmVk" };
  const versions = { revision: 3, createRevision: 2, version: 2, time: 1, principal: "ann" };
  const cases: readonly (readonly [whole: object, lost: object])[] = [
    [
      { ...pair, note: null },
      { version: 2, groups: [] },
    ],
    [{ ...pair, ...versions }, { note: "" }],
    [
      { key: "a", type: "set", elements: [{ name: "b" }], bytes: 9, length: 1, ...versions },
      { value: 1 },
    ],
    [{ ...encoded, flags: 0 }, { flags: 7 }],
    [
      { Key: "a", Value: null, Flags: 0, LockIndex: 1 },
      { Flags: 7, Session: "s" },
    ],
    [{ ...pair, create_revision: 1, mod_revision: 1, version: 1 }, { note: 0 }],
    [{ ...pair, db: 0, ttl: -1, type: "string", size: 4 }, { note: 5 }],
  ];
  for (const [whole, lost] of cases) {
    assert.equal((await itemOf(whole)).ignoredFields, undefined);
    assert.deepEqual((await itemOf({ ...whole, ...lost })).ignoredFields, Object.keys(lost));
  }
  assert.equal((await itemOf({ ...pair, ...new Array(50).fill(1) })).ignoredFields?.length, 20);
});

const base64 = (text: string): string => Buffer.from(text).toString("base64");
const PAIRS = [
  ["shop/color", "red"],
  ["shop/", ""],
  ["shop/url", `https://shop.example/${"x".repeat(99)}`],
] as const;

/** Returns the records as an array, as lines and as a table. */
function filesOf(records: readonly Readonly<Record<string, unknown>>[]): readonly string[] {
  const rows = [Object.keys(records[0] ?? {}), ...records.map((record) => Object.values(record))];
  return [
    JSON.stringify(records, null, 2),
    records.map((record) => JSON.stringify(record)).join("\n"),
    rows.map((row) => row.join()).join("\n"),
  ];
}

test("base64 that nothing marks is refused, and decoded or kept once the format is named", async () => {
  const sources = [
    ["consul", PAIRS.map(([key, value]) => ({ key, value: base64(value) }))],
    ["etcd", PAIRS.map(([key, value]) => ({ key: base64(key), value: base64(value), version: 1 }))],
  ] as const;
  for (const [format, records] of sources) {
    for (const file of filesOf(records)) {
      await assert.rejects(read(file), /its value looks like base64.*--format consul/u, file);
      assert.deepEqual((await read(file, { format })).records, PAIRS);
      const kept = records.map(({ key, value }) => [key, value]);
      assert.deepEqual((await read(file, { format: "plain" })).records, kept);
    }
  }
});

test("a long file of such base64 is refused before its first record", async () => {
  const lines = Array.from({ length: 500 }, (_, at) => `{"key":"k${at}","value":"cmVk"}\n`);
  await assert.rejects(readItems(Readable.from(lines)).next(), /^[^:]*: line 1: its value looks/u);
});

test("words, ids and some base64 among other values are plain text", async () => {
  const hex = "0123456789abcdef0123456789abcdef";
  for (const values of [["blue", "true", "1234", hex], ["cmVk", "red"], Array(300).fill(hex)]) {
    const pairs = values.map((value, at) => [`k${at}`, value]);
    for (const file of filesOf(pairs.map(([key, value]) => ({ key, value }))))
      assert.deepEqual((await read(file, { step: 999 })).records, pairs);
  }
  assert.deepEqual((await read('{"key":"a","value":"cmVk","type":"text"}')).records, [
    ["a", "cmVk"],
  ]);
});

test("unmarked base64 of binary values is refused also without padding", async () => {
  for (const value of ["q83vEjRWeJCrze8S", "3q2+7wAB/+8Q", "AAAAAAAB"]) {
    for (const file of filesOf([{ key: "a", value }])) {
      await assert.rejects(read(file), /its value looks like base64/u, file);
      assert.deepEqual((await read(file, { format: "plain" })).records, [["a", value]]);
    }
  }
  const words = ["John", "/usr/bin", "PROD", "2400"].map((value) => ({ key: value, value }));
  for (const file of filesOf(words)) assert.equal((await read(file)).records.length, 4);
});

test("records of Consul whose values may be decoded already are refused", async () => {
  const shapes = [
    (key: string, value: string) => ({ key, flags: 0, value }),
    (Key: string, Value: string) => ({ Key, Flags: 0, Value }),
  ];
  for (const shape of shapes) {
    const fileOf = (values: readonly string[]) =>
      JSON.stringify(values.map((value, at) => shape(`k${at}`, value)));
    for (const values of [["true", "8080", ""], ["2400"], ["MyPassword12"], ["cmVk", "prod"]]) {
      await assert.rejects(read(fileOf(values)), /--format consul.*--format plain/u, `${values}`);
      assert.equal(
        (await read(fileOf(values), { format: "consul" })).records.length,
        values.length,
      );
      const kept = values.map((value, at) => [`k${at}`, value]);
      assert.deepEqual((await read(fileOf(values), { format: "plain" })).records, kept);
    }
    for (const values of [["QUJD"], [""], ["q83vEjRW", "cmVk"], ["/w=="]])
      assert.equal((await read(fileOf(values))).records.length, values.length);
  }
});

test("Consul and etcd are recognized by what jq and other programs leave of them", async () => {
  const pair = { key: "YQ==", value: "cmVk" };
  const files = [
    { ...pair, mod_revision: 3, lease: null },
    { ...pair, createRevision: "2", modRevision: "3", lease: "0" },
    { kvs: [pair] },
    { Key: "a", Value: "cm\nVk\n", ModifyIndex: 3, Namespace: "default" },
    { key: "a", value: "red", lease: 0, ttl: null, expiresAt: null },
  ];
  for (const file of files)
    assert.deepEqual((await read(JSON.stringify(file))).records, [["a", "red"]]);
  // With `@base64d`, jq has decoded these fields, which a lenient decoder would decode again.
  const decoded = '{"key":"config","value":"true","mod_revision":3}';
  await assert.rejects(read(decoded), /its key is not base64; --format plain/u);
  assert.deepEqual((await read(decoded, { format: "plain" })).records, [["config", "true"]]);
});

test("a dropped field that names an expiry, an encoding or a database refuses the file", async () => {
  const names = {
    "an expiry":
      "TTL,ttl_seconds,cacheTtl,pttl,expires,Expires At,expirationTtl,exptime,EX,max-age,validUntil,deleteAt,ends_at",
    "an encoding": "encoding,valueEncoding,isBase64,b64,compressed",
    "a database": "db,DB,db_index,namespace,Partition",
  };
  for (const [meaning, list] of Object.entries(names)) {
    for (const name of list.split(",")) {
      const message = new RegExp(`its field "${name}" names ${meaning}`, "u");
      const record = { key: "a", value: "red", [name]: 5 };
      for (const file of filesOf([record])) await assert.rejects(read(file), message, file);
      for (const format of ["consul", "etcd", "cloudflare", "plain"] as const) {
        const file = JSON.stringify({ ...record, key: "YQ==", value: "cmVk" });
        await assert.rejects(read(file, { format }), message, format);
      }
      for (const file of filesOf([{ ...record, [name]: null }]))
        assert.deepEqual((await read(file)).records, [["a", "red"]]);
    }
  }
  await assert.rejects(read('{"key":"a","value":"x y","options":{"ttl":5}}'), /"options.ttl"/u);
  const ofEtcd = '{"key":"YQ==","value":"cmVk","mod_revision":1}';
  await assert.rejects(read(ofEtcd, { format: "consul" }), /--format etcd/u);
  await assert.rejects(read("key,value,type\na,red,binary"), /"type" names an encoding/u);
  await assert.rejects(read('{"key":"a","value":"red","expiration":5}'), /--format cloudflare/u);
  for (const name of ["note", "title", "settlement", "release", "feedback", "example", "text2"]) {
    for (const file of filesOf([{ key: "a", value: "red", [name]: 5 }]))
      assert.deepEqual((await read(file)).records, [["a", "red"]]);
  }
});

test("no live key is left out for a time or a lease that means something else", async () => {
  const seconds = nowMs / 1000 + 86_400;
  const refused: readonly (readonly [object, RegExp])[] = [
    [{ expiresAt: seconds }, /its expiresAt .*multiply seconds by 1000/u],
    [{ expiresAt: 0 }, /its expiresAt .*leave the field out/u],
    [{ expiresAt: -1 }, /its expiresAt .*leave the field out/u],
    [{ ttlMs: 0 }, /ttlMs is 0/u],
    [{ lease: "12 months" }, /its lease is not the id/u],
    [
      { type: "hash", elements: [{ name: "a", value: "b", expiresAt: seconds }] },
      /the expiresAt of a field looks like seconds/u,
    ],
  ];
  for (const [fields, message] of refused)
    await assert.rejects(read(JSON.stringify({ key: "a", value: "red", ...fields })), message);
  await assert.rejects(
    itemOf({ key: "a", value: "b", expiration: 3_600 }, "cloudflare"),
    /expiration_ttl/u,
  );
  const exported = { key: "a", value: "red", type: "text", createRevision: 1, ttlMs: 0 };
  assert.deepEqual((await read(JSON.stringify(exported))).records, [["a", "red", 1]]);
});

test("the keys of redis-dump keep their database, unless it is the selected one", async () => {
  const line = '{"db":2,"key":"a","ttl":-1,"type":"string","value":"red","size":3}';
  for (const [database, db] of [
    [undefined, 2],
    [2, undefined],
  ]) {
    const { value } = await readItems(Readable.from([line]), 1, { database }).next();
    assert.equal(Object(value?.record).db, db);
  }
});
