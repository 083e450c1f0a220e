import assert from "node:assert/strict";
import { test } from "node:test";
import { addDecimals } from "./decimal.ts";

test("decimals are added exactly and printed without exponent", () => {
  const cases = [
    ["10.5", "0.1", "10.6"],
    ["0.1", "0.2", "0.3"],
    ["5.0e3", "2.0e2", "5200"],
    ["3", "-3", "0"],
    ["-1.5", "0.25", "-1.25"],
    [".5", "+1.", "1.5"],
    ["1e-18", "0", "0"],
    ["0.000000000000000005", "0", "0.00000000000000001"],
    ["123456789012345678901234567890", "0.5", "123456789012345678901234567890.5"],
  ] as const;
  for (const [a, b, sum] of cases) assert.equal(addDecimals(a, b), sum, `${a} + ${b}`);
});

test("text that is not a decimal is refused", () => {
  for (const text of ["", ".", "e5", "1 ", "0x1", "inf", "nan", "1e5000", "1".repeat(129)]) {
    assert.equal(addDecimals("1", text), undefined, text);
    assert.equal(addDecimals(text, "1"), undefined, text);
  }
});
