/**
 * Pins the encodings of results, as bytes and as numbers, and how damaged results are refused.
 * Snapshots and older nodes use these encodings, so no digest here may ever change.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FieldReader, FieldWriter } from "../../1-store/bytes/bytes.ts";
import {
  fromNumbers,
  toNumbers,
  withoutRecords,
} from "../../3-execution/sessions/remembered-result.ts";
import { digestOf, outcomeOf, Samples } from "../../testing/samples.ts";
import type { KvResult } from "./result.ts";
import { readResult, writeResult } from "./result-codec.ts";
import { sampleResult, sampleStepResult } from "./testing/sample-results.ts";

const writer = new FieldWriter(1_024);

function encode(result: KvResult): Buffer {
  writeResult(writer, result);
  return writer.moveOut();
}

function decode(bytes: Buffer): KvResult {
  const reader = new FieldReader();
  reader.reset(bytes, 0, bytes.length);
  const result = readResult(reader);
  reader.end();
  return result;
}

test("results encode to the pinned bytes, and decode with every field (seed 1)", () => {
  const samples = new Samples(1);
  const results = Array.from({ length: 1_000 }, () => sampleResult(samples));
  const encoded = results.map(encode);
  assert.deepEqual(encoded.map(decode), results);
  const damaged = encoded.flatMap((bytes) => samples.damaged(bytes));
  const outcomes = damaged.map((bytes) => outcomeOf(() => decode(bytes)));
  assert.deepEqual(
    { bytes: digestOf(encoded), damaged: digestOf(outcomes) },
    { bytes: "257f8010eb1fc4fc", damaged: "87b9ec5346b42c83" },
  );
});

test("the results that sessions remember encode to the pinned numbers (seed 2)", () => {
  const samples = new Samples(2);
  const results = Array.from({ length: 1_000 }, () => sampleStepResult(samples));
  const numbers = results.map(toNumbers);
  assert.deepEqual(numbers.map(fromNumbers), results.map(withoutRecords));
  assert.equal(digestOf([JSON.stringify(numbers)]), "1f250d54f20ac9ef");
});
