import assert from "node:assert/strict";
import { test } from "node:test";
import { byteString, bytes, recordOf } from "../../testing/entries.ts";
import type { ValueType } from "../records/record.ts";
import { classifyValue, recordToJson, recordToJsonPieces, typeOfBytes } from "./value.ts";

const FORM = "application/x-www-form-urlencoded";
const NOT_UTF8 = new Uint8Array([0x61, 0xff]);

function jsonOf(value: string, type: ValueType): string {
  return recordToJson("k", recordOf(value, type, 7, 3, 2));
}

test("a value without a content type is text if it is UTF-8, whatever its length", () => {
  for (const start of ["", "a".repeat(5_000)]) {
    const types = ["a", "\xc3\xa9", "\xe9"].map((end) => typeOfBytes(start + end));
    assert.deepEqual(types, ["text", "text", "binary"]);
  }
});

test("a character may lie across the slices in which a long value is checked", () => {
  for (const start of ["", "a", "aa", "aaa"]) {
    const text = start + "\xf0\x9f\x98\x80".repeat(10_000);
    const broken = `${text.slice(0, 16_384)}\x80${text.slice(16_384)}`;
    assert.deepEqual([text, broken].map(typeOfBytes), ["text", "binary"]);
  }
});

test("the content type and the bytes decide the type of a value", () => {
  assert.equal(classifyValue(undefined, bytes("a")), "text");
  assert.equal(classifyValue(FORM, bytes("a=b&c")), "text");
  assert.equal(classifyValue("Text/HTML; charset=utf-8", bytes("é")), "text");
  assert.equal(classifyValue("text/plain", new Uint8Array(0)), "text");
  assert.equal(classifyValue(FORM, NOT_UTF8), "binary");
  assert.equal(classifyValue(undefined, NOT_UTF8), "binary");
  assert.equal(classifyValue("application/octet-stream", bytes("a")), "binary");
  assert.equal(classifyValue("image/png", bytes("a")), "binary");
  assert.equal(classifyValue("Application/JSON ;charset=utf-8", bytes('{"a":1}')), "json");
});

test("JSON and text are recognised by suffixes such as +json, and by common media types", () => {
  for (const type of ["application/ld+json", "Application/Problem+JSON; charset=utf-8"]) {
    assert.equal(classifyValue(type, bytes("{}")), "json", type);
  }
  for (const type of [
    "application/yaml",
    "application/xml",
    "application/atom+xml",
    "application/vnd.oai.openapi+yaml",
    "application/toml",
    "application/javascript",
    "application/x-ndjson",
    "image/svg+xml",
  ]) {
    assert.equal(classifyValue(type, bytes("a: é")), "text", type);
    assert.equal(classifyValue(type, NOT_UTF8), "binary", type);
  }
  assert.equal(classifyValue("application/jsonp", bytes("a")), "binary");
});

test("a record has its fields in the order of the contract", () => {
  assert.equal(
    jsonOf("hello", "text"),
    '{"key":"k","value":"hello","type":"text","revision":7,"createRevision":3,"version":2}',
  );
});

test("a record's JSON has the time of the write and the remaining time to live", () => {
  const record = { ...recordOf("x", "text", 1, 1, 1), lease: 9, expiresAt: 5_300, time: 7 };
  const clocks = { clusterTime: 5_000, wallTimeMs: 1_000_000 };
  const common = '{"key":"k","value":"x","type":"text","revision":1,"createRevision":1,"version":1';
  const left = '"ttlMs":300,"expiresAt":1000300';
  assert.equal(recordToJson("k", record, clocks), `${common},"lease":9,${left},"time":7}`);
  assert.equal(recordToJson("k", record), `${common},"lease":9,"time":7}`);
  const late = recordToJson("k", record, { ...clocks, clusterTime: 6_000 });
  assert.ok(late.includes('"ttlMs":0,"expiresAt":1000000'), late);
});

test("a time is printed with all its digits", () => {
  for (const time of [7, 999_999, 1_000_000, 1_700_000_000_000, 1_781_784_061_250]) {
    const json = recordToJson("k", { ...recordOf("x", "text", 1, 1, 1), time });
    assert.equal(JSON.parse(json).time, time);
  }
});

test("JSON is embedded as it was sent", () => {
  const sent = ' {"a": 12345678901234567890, "a": "é€"} ';
  assert.ok(jsonOf(byteString(sent), "json").includes(`"value":${sent},"type":"json"`));
});

test("text is a JSON string, whatever characters it contains", () => {
  for (const text of ["", 'a"b\\c', "\x00\x1f\x7f", "tab\t\r\n", "é€😀\u2028", "</script>"]) {
    const parsed: unknown = JSON.parse(jsonOf(byteString(text), "text"));
    assert(typeof parsed === "object" && parsed !== null && "value" in parsed);
    assert.equal(parsed.value, text);
  }
});

test("binary values are base64, and so is text that is not valid UTF-8", () => {
  assert.ok(jsonOf("\x00\xff", "binary").includes('"value":"AP8=","type":"binary"'));
  assert.ok(jsonOf("\xff", "text").includes('"value":"/w==","type":"binary"'));
});

test("a record written in pieces gives the same JSON, wherever its value is cut", () => {
  const long = (unit: string): string => byteString(unit.repeat(Math.ceil(100_001 / unit.length)));
  const values: readonly (readonly [ValueType, string])[] = [
    ["text", long("a")],
    ["text", long('x\u0001"\\é€😀\n\u007f\u2028')],
    ["text", `${long("not UTF-8")}\xff`],
    ["json", byteString(`"${"é€😀".repeat(20_000)}"`)],
    ["binary", `${long("abcde")}\x00\xff`],
    ["binary", ""],
  ];
  for (const [type, value] of values) {
    const record = recordOf(value, type, 7, 3, 2);
    const pieces = [...recordToJsonPieces("k\xff", record)];
    assert.equal(Buffer.concat(pieces).toString(), recordToJson("k\xff", record));
    for (const piece of pieces) assert(piece.length < 500_000, `${piece.length} bytes at once`);
  }
});
