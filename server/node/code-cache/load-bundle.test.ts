import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { cacheHome, privateDirectory } from "./cache-directory.ts";
import { ENTRIES_MAX, keyOf, readEntry, writeEntry } from "./cache-entries.ts";
import { loadBundle } from "./load-bundle.ts";

const POSIX = { skip: process.platform === "win32" && "Windows has no code cache" };
const USER = process.geteuid?.() ?? 0;
const root = realpathSync(mkdtempSync(join(tmpdir(), "raft-kv-code-cache-")));
after(() => rmSync(root, { recursive: true }));

interface Exports {
  readonly word: string;
  readonly stack: () => string;
}

/** A bundle and a home for its cache, which does not exist yet. */
function place() {
  const folder = mkdtempSync(join(root, "place-"));
  const bundle = join(folder, "bundle.cjs");
  const home = join(folder, "cache");
  const directory = join(home, "raft-kv");
  /** Returns the path of the bundle's entry. */
  const write = (word: string): string => {
    const text = `exports.word = "${word}";\nexports.stack = () => new Error().stack; // no end`;
    writeFileSync(bundle, text);
    return join(directory, keyOf(Buffer.from(text)));
  };
  const entry = write("one");
  const loaded = () => loadBundle<Exports>(bundle, { XDG_CACHE_HOME: home });
  const load = (): string => {
    const { exports, outcome } = loaded();
    return `${exports.word} ${outcome.cache}`;
  };
  return { folder, bundle, home, directory, entry, write, loaded, load };
}

test("the first start writes a private entry, and the next start uses it", POSIX, () => {
  const { load, entry, directory } = place();
  assert.deepEqual([load(), load()], ["one written", "one used"]);
  assert.equal(statSync(entry).mode & 0o777, 0o600);
  assert.equal(statSync(directory).mode & 0o777, 0o700);
  assert.equal(readdirSync(directory).length, 1);
});

test("stack traces name the file and the line, with and without the cache", POSIX, () => {
  const { loaded, bundle } = place();
  for (const { exports } of [loaded(), loaded()]) {
    assert.ok(exports.stack().includes(`${bundle}:2:23`), exports.stack());
  }
});

test("another bundle of the same length never gets the code of the first", POSIX, () => {
  const { load, write, entry } = place();
  load();
  const other = write("two");
  renameSync(entry, other);
  assert.deepEqual([load(), load()], ["two written", "two used"]);
});

const SPOILED: Readonly<Record<string, (entry: string) => void>> = {
  "is empty": (entry) => writeFileSync(entry, ""),
  "is cut short": (entry) => writeFileSync(entry, readFileSync(entry).subarray(0, -8)),
  "has a changed byte": (entry) => {
    const bytes = readFileSync(entry);
    bytes.write("x", bytes.indexOf("one"));
    writeFileSync(entry, bytes);
  },
  "other users can write": (entry) => chmodSync(entry, 0o620),
  "is a symbolic link": (entry) => {
    renameSync(entry, `${entry}.target`);
    symlinkSync(`${entry}.target`, entry);
  },
  "is a named pipe": (entry) => {
    rmSync(entry);
    execFileSync("mkfifo", [entry]);
  },
};

for (const [what, spoil] of Object.entries(SPOILED)) {
  test(`an entry that ${what} is replaced`, POSIX, () => {
    const { load, entry } = place();
    load();
    spoil(entry);
    assert.deepEqual([load(), load()], ["one written", "one used"]);
  });
}

test("an entry and a directory of another user are not used", POSIX, () => {
  const { load, bundle, home, directory } = place();
  load();
  const key = keyOf(readFileSync(bundle));
  assert.notEqual(readEntry(directory, key, USER), undefined);
  assert.equal(readEntry(directory, key, USER + 1), undefined);
  assert.throws(() => privateDirectory(home, USER + 1), /another user can write/u);
});

test("the cache is not used while others can write to its directory or an ancestor", POSIX, () => {
  const { load, folder, home, directory } = place();
  load();
  for (const path of [directory, home, folder]) {
    for (const mode of [0o770, 0o707]) {
      chmodSync(path, mode);
      assert.equal(load(), "one unavailable", path);
    }
    chmodSync(path, 0o1777);
    assert.equal(load(), path === directory ? "one unavailable" : "one used", path);
    chmodSync(path, 0o755);
  }
});

test("nothing is created in a place that is not safe, or in a home that is missing", POSIX, () => {
  const { load, folder, home, bundle } = place();
  const { outcome } = loadBundle(bundle, { XDG_CACHE_HOME: join(home, "deeper") });
  assert.equal(outcome.cache, "unavailable");
  chmodSync(folder, 0o777);
  assert.equal(load(), "one unavailable");
  assert.ok(!existsSync(home));
});

test(
  "the home may be a symbolic link, and its target decides; the directory may not",
  POSIX,
  () => {
    const { load, folder, home, directory } = place();
    const target = join(folder, "shared", "target");
    mkdirSync(target, { recursive: true, mode: 0o700 });
    symlinkSync(target, home);
    assert.equal(load(), "one written");
    chmodSync(join(folder, "shared"), 0o777);
    assert.equal(load(), "one unavailable");
    chmodSync(join(folder, "shared"), 0o700);
    renameSync(directory, join(folder, "moved"));
    symlinkSync(join(folder, "moved"), directory);
    assert.equal(load(), "one unavailable");
  },
);

test("a bundle loads if its entry cannot be written, and no temporary file stays", POSIX, () => {
  const { load, entry, directory, bundle } = place();
  mkdirSync(entry, { recursive: true, mode: 0o700 });
  assert.equal(load(), "one unavailable");
  assert.equal(readdirSync(directory).length, 1);
  for (const home of ["/dev/null", "/proc"]) {
    assert.equal(loadBundle(bundle, { XDG_CACHE_HOME: home }).outcome.cache, "unavailable");
  }
});

test("an entry that V8 rejects is replaced", POSIX, () => {
  const { load, directory, bundle } = place();
  load();
  writeEntry(directory, keyOf(readFileSync(bundle)), Buffer.alloc(64));
  // V8 would not look at the entry of a script that this process has compiled before.
  const copy = `${bundle}.copy`;
  renameSync(bundle, copy);
  const { outcome } = loadBundle(copy, { XDG_CACHE_HOME: join(directory, "..") });
  assert.equal(outcome.cache, "written");
});

test("only the newest entries are kept, and other files are left alone", POSIX, () => {
  const { load, write, directory } = place();
  load();
  writeFileSync(join(directory, "notes"), "");
  utimesSync(join(directory, "notes"), 0, 0);
  const entries = Array.from({ length: ENTRIES_MAX + 2 }, (_, index) => {
    const entry = write(`word ${index}`);
    load();
    utimesSync(entry, index + 1, index + 1);
    return entry;
  });
  assert.deepEqual(entries.filter(existsSync), entries.slice(3));
  assert.equal(readdirSync(directory).length, ENTRIES_MAX + 1);
});

test("a relative XDG_CACHE_HOME is ignored", POSIX, () => {
  assert.equal(cacheHome({ XDG_CACHE_HOME: "here" }), join(homedir(), ".cache"));
});
