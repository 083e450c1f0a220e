import assert from "node:assert/strict";
import { test } from "node:test";
import { double, textOfDouble } from "./doubles.ts";

/** As redis-server 8.6 answers `ZADD` and `ZSCORE`. */
const TEXTS: readonly (readonly [given: string, text: string | undefined])[] = [
  ["0.1", "0.1"],
  ["3.0", "3"],
  ["-0", "0"],
  [".5", "0.5"],
  ["5.", "5"],
  ["-17", "-17"],
  ["007", "7"],
  ["999999999", "999999999"],
  ["4294967297", "4294967297"],
  ["9007199254740993", "9007199254740992"],
  ["+5", "5"],
  ["1e17", "100000000000000000"],
  ["1e20", "1e+20"],
  ["1.234e25", "1.234e+25"],
  ["1e-5", "0.00001"],
  ["1e-7", "1e-7"],
  ["0.000001234", "1.234e-6"],
  ["123456789012345678", "123456789012345680"],
  ["5e-324", "5e-324"],
  ["infinity", "inf"],
  ["-Inf", "-inf"],
  ["0x10", "16"],
  ["0x1.8p3", "12"],
  ...(["1e400", "1e-400", "nan", "", " 1", "1 ", "1_000", "0x", "e5", "0b1", "0o7"] as const).map(
    (given) => [given, undefined] as const,
  ),
];

test("scores are read and written as in Redis", () => {
  for (const [given, text] of TEXTS) {
    const value = double(given);
    assert.equal(value === undefined ? undefined : textOfDouble(value), text, given);
  }
});
