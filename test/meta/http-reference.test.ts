import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { ERRORS } from "../../clients/contract.ts";

test("docs/http-reference.md names every error with its status, and whether to send it again", () => {
  const text = readFileSync(new URL("../../docs/http-reference.md", import.meta.url), "utf8");
  const documented = [...text.matchAll(/^\| (\d{3}) \| (.*?) \| (yes)? ?\|/gmu)].flatMap(
    ([, status, codes = "", again]) =>
      [...codes.matchAll(/`(\w+)`/gu)].map(([, code]) => `${code} ${status} ${again === "yes"}`),
  );
  const errors = Object.entries(ERRORS).map(
    ([code, { status, retryable }]) => `${code} ${status} ${retryable}`,
  );
  assert.deepEqual(new Set(documented), new Set(errors));
});
