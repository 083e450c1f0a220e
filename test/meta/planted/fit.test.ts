/** Checks that the list of planted bugs is complete and that its edits fit the current sources. */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { transformSync } from "esbuild";
import { PLANTED_BUGS } from "./catalogue.ts";
import type { FindableBug } from "./planted-bug.ts";
import { EditError, edited, ROOT } from "./source-tree.ts";

const BUGS_IN_THE_LIST = 53;

const findable = PLANTED_BUGS.filter((bug): bug is FindableBug => "edits" in bug);

test("each bug of the list is planted, or has a reason why it cannot exist", () => {
  const numbers = [...new Set(PLANTED_BUGS.map(({ number }) => number))];
  assert.ok(numbers.length > BUGS_IN_THE_LIST, "ours stand behind those of the list");
  assert.deepEqual(
    numbers,
    Array.from(numbers, (_, at) => at + 1),
  );
});

test("every edit fits the sources as they are", () => {
  for (const { number, edits } of findable) {
    const texts = new Map<string, string>();
    for (const edit of edits) {
      const text = texts.get(edit.file) ?? readFileSync(join(ROOT, edit.file), "utf8");
      const after = edited(text, edit);
      assert.notEqual(after, text, `bug ${number} changes ${edit.file}`);
      texts.set(edit.file, after);
    }
    for (const [sourcefile, text] of texts) {
      const compile = () => transformSync(text, { loader: "ts", sourcefile });
      assert.doesNotThrow(compile, `bug ${number} is valid TypeScript`);
    }
  }
});

test("every test file that is to find a bug exists", () => {
  const files = findable
    .flatMap(({ finders }) => finders)
    .flatMap((finder) => (finder.kind === "test" ? finder.file : []));
  assert.deepEqual(
    files.filter((file) => !existsSync(join(ROOT, file))),
    [],
  );
});

test("an edit whose text is missing or stands twice is refused", () => {
  const edit = { file: "a.ts", find: "x", replace: "y" };
  assert.equal(edited("a x b", edit), "a y b");
  assert.throws(() => edited("a b", edit), EditError);
  assert.throws(() => edited("x x", edit), EditError);
});
