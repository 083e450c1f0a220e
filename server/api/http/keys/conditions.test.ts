import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestRefusal } from "../response/refusal.ts";
import { isNotModified, parseSession, parseWriteCondition } from "./conditions.ts";

function sent(headers: Readonly<Record<string, string>>) {
  return { header: (name: string) => headers[name] };
}

test("the conditions of a write", () => {
  assert.deepEqual(parseWriteCondition(sent({})), { kind: "none" });
  assert.deepEqual(parseWriteCondition(sent({ "if-match": '"7"' })), {
    kind: "revision",
    revision: 7,
  });
  assert.deepEqual(parseWriteCondition(sent({ "if-match": '"7-bytes"' })), {
    kind: "revision",
    revision: 7,
  });
  assert.deepEqual(parseWriteCondition(sent({ "if-match": "*" })), { kind: "exists" });
  assert.deepEqual(parseWriteCondition(sent({ "if-none-match": "*" })), { kind: "absent" });
});

test("a condition that is not understood is refused, never ignored", () => {
  const cases: readonly Record<string, string>[] = [
    { "if-match": "7" },
    { "if-match": '"7' },
    { "if-match": '""' },
    { "if-match": '"' },
    { "if-match": 'W/"7"' },
    { "if-match": '"7", "8"' },
    { "if-match": '"-1"' },
    { "if-match": '"07"' },
    { "if-match": '"9007199254740992"' },
    { "if-match": "" },
    { "if-none-match": '"7"' },
    { "if-match": "*", "if-none-match": "*" },
    { "if-match": '"7-byte"' },
    { "if-unmodified-since": "Sat, 31 Jan 2026 12:00:00 GMT" },
    { "if-unmodified-since": "Sat, 31 Jan 2026 12:00:00 GMT", "if-match": '"7"' },
  ];
  for (const headers of cases) {
    assert(parseWriteCondition(sent(headers)) instanceof RequestRefusal, JSON.stringify(headers));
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
  assert.equal(parseSession(sent({})), undefined);
  const stamp = { id: "s-1-ab", sequence: 5, lowestUnanswered: 3 };
  assert.deepEqual(parseSession(sent({ session: "s-1-ab;5;3" })), stamp);
  assert.deepEqual(parseSession(sent({ session: "s-1-ab; 5; 3" })), stamp);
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
  for (const session of bad)
    assert(parseSession(sent({ session })) instanceof RequestRefusal, session);
});
