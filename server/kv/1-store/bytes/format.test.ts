import assert from "node:assert/strict";
import { test } from "node:test";
import { FieldReader, FieldWriter } from "./bytes.ts";
import { choice, FLAG, type Format, list, optional, STRING, UINT, union } from "./format.ts";

type Shape =
  | { readonly kind: "dot" }
  | {
      readonly kind: "line";
      readonly end: "round" | "flat";
      readonly labels: readonly string[];
      readonly width?: number | undefined;
    };

const LINE = { end: choice("round", "flat"), labels: list(UINT, STRING), width: optional(UINT) };

function assertWritesAndReads(): void {
  const format: Format<Shape> = union("kind", { dot: [3, {}], line: [7, LINE] });
  const line: Shape = { kind: "line", end: "flat", labels: ["a"], width: undefined };
  const writer = new FieldWriter(64);
  format.write(writer, line);
  format.write(writer, { kind: "dot" });
  const bytes = writer.moveOut();
  assert.equal(bytes.toString("hex"), "07 01 0100000000000000 0100000061 00 03".replace(/ /gu, ""));
  const reader = new FieldReader();
  reader.reset(bytes, 0, bytes.length);
  assert.deepEqual([format.read(reader), format.read(reader)], [line, { kind: "dot" }]);
}

test("a case is written as its code and its fields in order", assertWritesAndReads);

test("formats work in a process that may not generate code", (t) => {
  // biome-ignore lint/complexity/useArrowFunction: the mock is called as a constructor
  const refusing = t.mock.method(globalThis, "Function", function () {
    throw new EvalError("Code generation from strings disallowed for this context");
  });
  assertWritesAndReads();
  assert.equal(refusing.mock.callCount(), 3);
});

test("two cases with the same code are refused", () => {
  const create = (): Format<Shape> => union("kind", { dot: [3, {}], line: [3, LINE] });
  assert.throws(create, /a code of its own/u);
});

/** The compiler checks this list: each description has a mistake. */
export const MISTAKES: readonly (() => Format<Shape>)[] = [
  // @ts-expect-error: a case is missing
  () => union("kind", { line: [7, LINE] }),
  // @ts-expect-error: an optional field is missing
  () => union("kind", { dot: [3, {}], line: [7, { end: LINE.end, labels: LINE.labels }] }),
  // @ts-expect-error: a value of a choice is missing
  () => union("kind", { dot: [3, {}], line: [7, { ...LINE, end: choice("round") }] }),
  // @ts-expect-error: a field has the format of another type
  () => union("kind", { dot: [3, {}], line: [7, { ...LINE, width: FLAG }] }),
  // @ts-expect-error: the type does not have this field
  () => union("kind", { dot: [3, {}], line: [7, { ...LINE, isDashed: FLAG }] }),
];
