import assert from "node:assert/strict";
import { test } from "node:test";
import { LIMITS } from "../../../../clients/contract.ts";
import { SeededRandom } from "../../../../raft/index.ts";
import { bytes } from "../../testing/entries.ts";
import { JsonCheck } from "./json-check.ts";

/** Returns "valid" or the reason why the text is invalid. Checks `portion` bytes at a time. */
function judge(text: string | Uint8Array, portion = 1 << 20): string {
  const check = new JsonCheck(typeof text === "string" ? bytes(text) : text);
  for (;;) {
    const verdict = check.advance(portion);
    if (verdict !== "more") return verdict === "valid" ? verdict : verdict.message;
  }
}

function isParsed(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Valid and invalid examples for each rule of the grammar. */
const TEXTS = [
  "0",
  "-0",
  "10",
  "-1.5e+10",
  "1E5",
  "0.0",
  "1e400",
  " [1 , 2 ] ",
  "true",
  "false",
  "null",
  '""',
  '"\\u00e9\\n\\"\\\\\\/\\b\\f\\r\\t"',
  '"é😀\u2028\u007f"',
  '"\\ud800"',
  "[]",
  "{}",
  "[[],{}]",
  '{"a":1,"a":[{"b":null}]}',
  '\t{ "a" : -1 , "" : "" }\r\n',
  '{"__proto__":{}}',
  "",
  " ",
  "01",
  "-",
  "+1",
  "1.",
  ".5",
  "1e",
  "1e+",
  "0x1",
  "1 2",
  "tru",
  "truee",
  "nul",
  "NaN",
  '"',
  '"a',
  '"\\x"',
  '"\\u12g4"',
  '"\\u123"',
  '"\n"',
  '"\u0000"',
  "'a'",
  '"a"b',
  "\ufeff1",
  "[",
  "]",
  "[1,]",
  "[,1]",
  "[1 2]",
  "[}",
  "{]",
  "{1:2}",
  '{"a"}',
  '{"a":}',
  '{"a":1,}',
  "{,}",
  '{"a" 1}',
  '{"a":1 "b":2}',
  "[1],",
  "[1]]",
  "{}}",
  '"a":1',
  ",",
  ":",
  "/**/1",
  "[1]\v",
  "1\u00a0",
];

test("a text is valid exactly if JSON.parse accepts it", () => {
  for (const text of TEXTS) {
    const verdict = isParsed(text) ? "valid" : "the body is not valid JSON";
    assert.equal(judge(text), verdict, JSON.stringify(text));
    assert.equal(judge(text, 1), verdict, `byte by byte: ${JSON.stringify(text)}`);
  }
});

test("texts with one byte changed, removed or inserted are judged as JSON.parse judges them", () => {
  const random = new SeededRandom(7);
  const alphabet = '{}[]:,"\\ue0-+.1 tfn\n\u0001';
  let valid = 0;
  for (let round = 0; round < 20_000; round += 1) {
    const text = TEXTS[random.below(TEXTS.length)] ?? "";
    const at = random.below(text.length + 1);
    const put = random.below(3) === 0 ? "" : (alphabet[random.below(alphabet.length)] ?? "");
    const changed = text.slice(0, at) + put + text.slice(at + random.below(2));
    // Half of a surrogate pair has no representation in UTF-8.
    if (/[\ud800-\udfff]/u.test(changed)) continue;
    const isValid = judge(changed, 1 + random.below(4)) === "valid";
    assert.equal(isValid, isParsed(changed), JSON.stringify(changed));
    if (isValid) valid += 1;
  }
  assert(valid > 1_000, `${valid} valid texts`);
});

test("JSON is UTF-8, and bounded in depth and in the number of its values", () => {
  assert.match(judge(new Uint8Array([0x22, 0xff, 0x22])), /UTF-8/);
  const nested = (depth: number): string => "[".repeat(depth) + "]".repeat(depth);
  assert.equal(judge(nested(LIMITS.jsonDepthMax)), "valid");
  assert.match(judge(nested(LIMITS.jsonDepthMax + 1)), /32 levels/);
  assert.equal(judge(`"${"[".repeat(100)}"`), "valid");
  const values = (count: number): string => `[${"1,".repeat(count - 2)}1]`;
  assert.equal(judge(values(LIMITS.jsonValuesMax)), "valid");
  assert.match(judge(values(LIMITS.jsonValuesMax + 1)), /at most 1048576 values/);
});
