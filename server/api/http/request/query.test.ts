import assert from "node:assert/strict";
import { test } from "node:test";
import * as z from "zod";
import { RequestRefusal } from "../response/refusal.ts";
import { outputOf } from "../routing/schemas.ts";
import { atMostOne, booleanText, duration, flag, inMilliseconds, integer } from "./parameters.ts";
import { parseDigits, parseQuery } from "./query.ts";

const ALLOWED = new Map(["a", "b", "key"].map((name) => [name, "one"] as const));

function parsed(target: string): ReadonlyMap<string, unknown> {
  const query = parseQuery(target.slice("/x?".length), ALLOWED);
  assert(!(query instanceof RequestRefusal), `refused: ${target}`);
  return new Map(Object.entries(query));
}

function refused(target: string): string {
  const query = parseQuery(target.slice("/x?".length), ALLOWED);
  assert(query instanceof RequestRefusal, `not refused: ${target}`);
  return query.message;
}

test("values are percent-decoded once, to bytes", () => {
  const cases: readonly (readonly [string, string])[] = [
    ["/x?a=b", "b"],
    ["/x?a=%2e%2E", ".."],
    ["/x?a=%2541", "%41"],
    ["/x?a=%FF%00", "\u00ff\u0000"],
    ["/x?a=one+two%2B", "one two+"],
    ["/x?a=", ""],
    ["/x?a", ""],
    ["/x?a=b=c?d", "b=c?d"],
  ];
  for (const [target, value] of cases) assert.equal(parsed(target).get("a"), value, target);
});

test("a target without parameters has an empty query", () => {
  for (const target of ["/x", "/x?", "/x?&&"]) assert.equal(parsed(target).size, 0, target);
});

test("the parameter that whatwg-fetch adds against caches is ignored", () => {
  assert.deepEqual([...parsed("/x?a=1&_=1799500000000")], [["a", "1"]]);
});

test("unknown, repeated and broken parameters are refused by name", () => {
  assert.match(refused("/x?c=1"), /Unknown parameter c\. Known here: a, b, key\./);
  assert.match(refused("/x?recurse"), /Known here: a, b, key\. Use GET .*\?prefix=/);
  assert.match(refused("/x?a=1&a=2"), /a is given twice/);
  assert.match(refused("/x?a=%zz"), /a has an invalid % escape/);
  assert.match(refused("/x?a=%4"), /a has an invalid % escape/);
  assert.match(refused("/x?a=%"), /a has an invalid % escape/);
  assert.match(refused("/x?keys&separator=/"), /Use GET \/v1\/kv\?prefix=PREFIX&keys=true/);
  assert.match(refused("/x?__proto__=5"), /Unknown parameter __proto__/);
  assert.match(refused('/x?<b>"=5'), /Unknown parameter %3Cb%3E%22/);
});

test("booleans and integers take nothing but themselves", () => {
  assert.equal(flag.parse("true"), true);
  assert.equal(booleanText.default(true).parse("0"), false);
  assert.equal(booleanText.default(true).parse(undefined), true);
  assert(outputOf(flag, "yes", "parameter") instanceof RequestRefusal);

  const bounded = integer(1, 10).default(7);
  assert.equal(bounded.parse(undefined), 7);
  assert.equal(bounded.parse("10"), 10);
  for (const text of ["0", "11", "-1", "1e1", "1.0", "01", "", " 1", "0x1", "NaN"]) {
    const refusal = outputOf(bounded, text, "parameter");
    assert(refusal instanceof RequestRefusal, text);
  }
});

test("digits are exact numbers or nothing", () => {
  assert.equal(parseDigits("9007199254740991"), Number.MAX_SAFE_INTEGER);
  assert.equal(parseDigits("9007199254740992"), undefined);
  assert.equal(parseDigits("99999999999999999999"), undefined);
});

test("a time has a unit in its value or in the name of its parameter", () => {
  const schema = z
    .object({ ttl: duration("ttl", 1, 3_600_000), ttlMs: inMilliseconds(1, 3_600_000) })
    .check(atMostOne("ttl", "ttlMs"));
  const timeOf = (target: string) => {
    const given = Object.fromEntries(new URLSearchParams(target.slice(1)));
    const query = outputOf(schema, given, "parameter");
    return query instanceof RequestRefusal ? query.message : (query.ttl ?? query.ttlMs ?? 0);
  };
  assert.deepEqual(
    ["/", "/?ttl=30s", "/?ttlMs=30", "/?ttl=1h"].map(timeOf),
    [0, 30_000, 30, 3_600_000],
  );
  assert.match(
    String(timeOf("/?ttl=30")),
    /ttl must be a time such as 30s, .* milliseconds, use ttlMs/u,
  );
  assert.match(String(timeOf("/?ttl=2h")), /from 1ms to 1h/u);
  assert.match(String(timeOf("/?ttl=1s&ttlMs=1")), /either ttl or ttlMs/u);
});
