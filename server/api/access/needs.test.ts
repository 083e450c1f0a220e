import assert from "node:assert/strict";
import { test } from "node:test";
import { SAMPLE_COMMANDS } from "../../kv/2-commands/command/testing/sample-commands.ts";
import { decodeCommand } from "../../kv/index.ts";
import { digestOf, outcomeOf, Samples } from "../../kv/testing/samples.ts";
import { unmetNeed } from "./needs.ts";
import type { Need } from "./principal.ts";

function needsOf(command: Buffer): readonly Need[] {
  const needs: Need[] = [];
  unmetNeed(decodeCommand(command), (need) => needs.push(need) > 0);
  return needs;
}

test("commands need the same rights as in earlier releases (seed 1)", () => {
  const samples = new Samples(1);
  const needs = Object.values(SAMPLE_COMMANDS).flatMap((sample) =>
    Array.from({ length: 500 }, () => needsOf(sample(samples))),
  );
  assert.equal(digestOf([outcomeOf(() => needs)]), "f977de77bb265bcb");
});
