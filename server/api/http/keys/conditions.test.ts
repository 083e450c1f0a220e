import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestRefusal } from "../response/refusal.ts";
import { outputOf } from "../routing/schemas.ts";
import { parseSession } from "../sessions/repeats.ts";
import { conditionalHeaders, conditionOf, isNotModified } from "./conditions.ts";

function conditionIn(headers: Readonly<Record<string, string>>) {
  const output = outputOf(conditionalHeaders, headers, "header");
  return output instanceof RequestRefusal ? output : conditionOf(output);
}

test("the conditions of a write", () => {
  assert.deepEqual(conditionIn({}), { kind: "none" });
  assert.deepEqual(conditionIn({ "If-Match": '"7"' }), {
    kind: "revision",
    revision: 7,
  });
  assert.deepEqual(conditionIn({ "If-Match": '"7-bytes"' }), {
    kind: "revision",
    revision: 7,
  });
  assert.deepEqual(conditionIn({ "If-Match": "*" }), { kind: "exists" });
  assert.deepEqual(conditionIn({ "If-None-Match": "*" }), { kind: "absent" });
});

test("a condition that is not understood is refused, never ignored", () => {
  const cases: readonly Record<string, string>[] = [
    { "If-Match": "7" },
    { "If-Match": '"7' },
    { "If-Match": '""' },
    { "If-Match": '"' },
    { "If-Match": 'W/"7"' },
    { "If-Match": '"7", "8"' },
    { "If-Match": '"-1"' },
    { "If-Match": '"07"' },
    { "If-Match": '"9007199254740992"' },
    { "If-Match": "" },
    { "If-None-Match": '"7"' },
    { "If-Match": "*", "If-None-Match": "*" },
    { "If-Match": '"7-byte"' },
    { "If-Unmodified-Since": "Sat, 31 Jan 2026 12:00:00 GMT" },
    { "If-Unmodified-Since": "Sat, 31 Jan 2026 12:00:00 GMT", "If-Match": '"7"' },
  ];
  for (const headers of cases) {
    assert(conditionIn(headers) instanceof RequestRefusal, JSON.stringify(headers));
  }
});

test("a reader that has a revision is told so", () => {
  for (const header of ['"7"', 'W/"7"', '"6", "7"', "*", ' "7" ']) {
    assert.equal(isNotModified(header, '"7"'), true, header);
  }
  for (const header of ['"8"', "7", "", '"6","8"', '"x"', '"7-bytes"']) {
    assert.equal(isNotModified(header, '"7"'), false, header);
  }
  assert.equal(isNotModified(undefined, '"7"'), false);
});

test("a session stamp is an id and two numbers", () => {
  assert.equal(conditionalHeaders.parse({}).Session, undefined);
  const stamp = { id: "s-1-ab", sequence: 5, lowestUnanswered: 3 };
  assert.deepEqual(parseSession("s-1-ab;5;3"), stamp);
  assert.deepEqual(parseSession("s-1-ab; 5; 3"), stamp);
  const bad = [
    "",
    "s",
    "s;5",
    "s;5;3;1",
    ";5;3",
    "s;5;6",
    "s;5;0",
    "s;0;0",
    "s;-1;1",
    "s;1e3;1",
    "s;9007199254740992;1",
    "s\u00e9;1;1",
    "s t;1;1",
    `${"s".repeat(129)};1;1`,
  ];
  for (const session of bad) assert(parseSession(session) instanceof RequestRefusal, session);
});
