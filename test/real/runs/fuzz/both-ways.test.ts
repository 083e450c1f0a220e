/** Which differences between the two ways of a client port the fuzzer reports. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { areAlike } from "./both-ways.ts";

const HEAD = "GET /absent HTTP/1.1\r\nHost: localhost\r\n";
const WHOLE = `${HEAD}\r\n`;
const CUT = `${HEAD}Content-Length: 5\r\n\r\n`;
const BROKEN = `${HEAD}Transfer-Encoding: chunked\r\n\r\nzz\r\n`;
const CONTINUED = `${HEAD}Expect: 100-continue\r\nContent-Length: 1\r\n\r\nx`;

for (const [what, text, one, other, isAlike] of [
  ["a request without its body", CUT, [404], [400], true],
  ["a request with a broken chunk", WHOLE + BROKEN, [404, 404], [404, 400], true],
  [
    "a cut request behind an interim answer",
    CONTINUED + CUT,
    [100, 404, 404],
    [100, 404, 400],
    true,
  ],
  ["a connection that ends early", WHOLE + WHOLE, [404, 404], [404], true],
  ["a whole request", WHOLE, [404], [400], false],
  ["a request with all its body", `${CUT}value`, [404], [400], false],
  ["a whole request before a cut one", WHOLE + CUT, [404, 400], [400], false],
  ["a head that is not HTTP", `${HEAD}no colon\r\n\r\n`, [404], [400], false],
  ["a cut request that neither way refuses", CUT, [404], [200], false],
] as const) {
  test(`The answers ${one} and ${other} to ${what} ${isAlike ? "are alike" : "differ"}`, async () => {
    assert.equal(await areAlike(Buffer.from(text), one, other), isAlike);
    assert.equal(await areAlike(Buffer.from(text), other, one), isAlike);
  });
}
