/** The commands of the documents are safe to paste into a terminal. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "./planted/source-tree.ts";

const SHELL_BLOCK = /^ *```(?:sh|bash|zsh|shell)\n(.*?)\n *```$/gmsu;

const PAGES = execFileSync("git", ["ls-files", "*.md"], { cwd: ROOT, encoding: "utf8" })
  .trim()
  .split("\n")
  .map((path) => ({ path, text: readFileSync(join(ROOT, path), "utf8") }));

const SHELL_LINES = PAGES.flatMap(({ path, text }) =>
  [...text.matchAll(SHELL_BLOCK)].flatMap(([, block = ""]) =>
    block.split("\n").map((line, at, all) => ({ path, line, isLast: at === all.length - 1 })),
  ),
);

// At its prompt, zsh takes a comment for arguments, or for a command if it fills the line.
test("No shell block has a comment", () => {
  assert.ok(SHELL_LINES.length > 300);
  const commented = SHELL_LINES.filter(({ line }) =>
    /(?:^|\s)#/u.test(line.replaceAll(/'[^']*'|"[^"]*"/gu, "''")),
  );
  assert.deepEqual(commented, []);
});

// The next command would use a file that an earlier rewind has left.
test("No command runs after a rewind that has failed", () => {
  const unguarded = SHELL_LINES.filter(
    ({ line, isLast }) => /raft-kv rewind /u.test(line) && !isLast && !/^[^|;]* &&$/u.test(line),
  );
  assert.deepEqual(unguarded, []);
});

test("The backups that the pages for production advise have a journal", () => {
  for (const page of ["docs/three-machines.md", "docs/production.md"]) {
    const text = readFileSync(join(ROOT, page), "utf8");
    assert.match(/raft-kv backup\b.*--every.*/u.exec(text)?.[0] ?? "", /--journal/u, page);
  }
});
