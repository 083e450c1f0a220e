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

/** npx installs a package that it does not find. */
const INSTALLS =
  /\bnpm pack\b[^`\n]|\b(?:npx|bunx|dlx|install|add|npm i|pull)(?: -\S+)* (?:npm:)?raft-kv(?![\w/-]| docs\/)|git\+/u;

test("Only docs/install.md has the commands that install raft-kv", () => {
  const found = PAGES.filter(({ path }) => /^(?:README|docs\/(?!install\.md))/u.test(path)).flatMap(
    ({ path, text }) => INSTALLS.exec(text)?.map((words) => `${path}: ${words}`) ?? [],
  );
  assert.deepEqual(found, []);
});

// Kubernetes would ask a public registry for the default image.
test("Each installation in Kubernetes names the reader's image", () => {
  const commands = SHELL_LINES.map(({ line }) => line)
    .join("\n")
    .replaceAll(/[\\|]\n/gu, "")
    .split("\n")
    .filter((command) => /helm install|kubernetes\.yaml/u.test(command));
  assert.ok(commands.length >= 4);
  assert.deepEqual(
    commands.filter((command) => !/registry\.example\.com|--values/u.test(command)),
    [],
  );
});
