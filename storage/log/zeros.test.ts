import assert from "node:assert/strict";
import { test } from "node:test";
import { FileSystemError } from "../errors.ts";
import type { Done } from "../file-system/file-system.ts";
import { writeZeros, ZEROS } from "./zeros.ts";

test("Zeros are written at once, and a failure is reported only after all writes have ended", () => {
  const writes: { readonly place: readonly number[]; readonly done: Done }[] = [];
  const write = ({ length }: Uint8Array, position: number, done: Done): void => {
    writes.push({ place: [position, length], done });
  };
  const outcomes: (Error | undefined)[] = [];
  const { length } = ZEROS;
  writeZeros({ write }, length, 3 * length + 1, (error) => outcomes.push(error));
  assert.deepEqual(
    writes.map(({ place }) => place.join()),
    [`${length},${length}`, `${2 * length},${length}`, `${3 * length},1`],
  );
  const full = new FileSystemError("write", "segment", "ENOSPC");
  writes[1]?.done(full);
  writes[0]?.done(undefined);
  assert.equal(outcomes.length, 0);
  writes[2]?.done(undefined);
  assert.deepEqual(outcomes, [full]);
});
