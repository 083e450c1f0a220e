import assert from "node:assert/strict";
import { test } from "node:test";
import { nearest } from "./nearest.ts";

const KNOWN = ["get", "put", "keys", "key", "transfer", "--listen", "--log-level"];

test("a slip of the fingers, or a name that is cut short or carried on, is recognised", () => {
  for (const [typed, meant] of [
    ["pt", "put"],
    ["gte", "get"],
    ["pot", "put"],
    ["putt", "put"],
    ["tra", "transfer"],
    ["transferring", "transfer"],
    ["trnsfr", "transfer"],
    ["--lis", "--listen"],
    ["--loglevl", "--log-level"],
  ] as const) {
    assert.equal(nearest(typed, KNOWN), meant, typed);
  }
});

test("a known name wins over an earlier one that begins with it", () => {
  assert.equal(nearest("key", KNOWN), "key");
});

test("a short word gets no suggestion if it shares too few letters with every name", () => {
  for (const typed of ["", "cat", "tr", "--li", "nonsense"]) {
    assert.equal(nearest(typed, KNOWN), undefined, typed);
  }
});
