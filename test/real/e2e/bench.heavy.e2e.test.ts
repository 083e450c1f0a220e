/**
 * Starts each table of `npm run bench` as in a fresh clone: without the programs of other stores,
 * and without the libraries of test/real/libraries.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { ROOT } from "../support/cluster-process.ts";

const clone = mkdtempSync(join(tmpdir(), "raft-kv-bench-"));
after(() => rmSync(clone, { recursive: true }));
// The program finds the checkout from its own real path, so it must be a copy.
cpSync(join(ROOT, "dist/loadtest"), join(clone, "dist/loadtest"), { recursive: true });
mkdirSync(join(clone, "test"));
for (const path of ["package.json", "node_modules", "dist/bin", "test/counts", "test/micro"]) {
  symlinkSync(join(ROOT, path), join(clone, path));
}

function bench(words: string, PATH = join(clone, "no-programs")) {
  const args = [join(clone, "dist/loadtest/main.js"), "bench", ...words.split(" ")];
  return spawnSync(process.execPath, args, { env: { ...process.env, PATH }, encoding: "utf8" });
}

function assertRefused(words: string, advice: RegExp, path?: string): void {
  const { status, stdout, stderr } = bench(words, path);
  assert.match(stderr, /^cannot measure this: [^\n]+\n$/u);
  assert.match(stderr, advice);
  // A run describes the machine before it starts a cluster.
  assert.deepEqual({ status, stdout }, { status: 2, stdout: "" });
}

const REDIS = /package redis-server/u;
const LIBRARIES = /package redis-server.*libraries\/install\.sh/u;
const REDIS_CLIENT = /package redis-tools/u;
const ETCD_CLIENT = /benchmark.*--etcd DIR/u;

const REFUSED: Readonly<Record<string, RegExp>> = {
  set: REDIS_CLIENT,
  get: REDIS_CLIENT,
  "put redis-types": REDIS_CLIENT,
  "redis-types": REDIS_CLIENT,
  "builds-set": REDIS_CLIENT,
  etcd: ETCD_CLIENT,
  threads: ETCD_CLIENT,
  cli: /bash/u,
  commands: /redis-server 8\.4/u,
  "commands BullMQ": /redis-server 8\.4.*libraries\/install\.sh/u,
  "counts --instructions": /valgrind/u,
  "counts one-client": /perf.*benchmark/u,
  "full --stores etcd": /no etcd.*--etcd DIR/u,
  groups: LIBRARIES,
  "groups work": LIBRARIES,
  large: LIBRARIES,
  "large scripts": REDIS,
  "large bullmq": LIBRARIES,
  "large work": LIBRARIES,
  "sizes --benchmark": ETCD_CLIENT,
};

/** Each has the options of its shortest run, and a line of its figures. */
const RUNNING: Readonly<Record<string, RegExp>> = {
  "put --quick": /^raft-kv +\d/mu,
  "http-get --quick": /^raft-kv +\d/mu,
  "overload --quick": /^raft-kv +\d/mu,
  "one-node --quick": /^raft-kv, one node +\d/mu,
  "builds --quick": /^raft-kv +\d/mu,
  "client --calls 100 --rounds 1": /^\| the client \| \d/mu,
  "counts set": /^set: \d/mu,
  "footprint --seconds 1 --writes 1000": /^this build.*\d MiB/mu,
  "full --keys 100 --rounds 1 --warm 0.1 --seconds 0.2": /^disk +\d/mu,
  "groups claims --rounds 1 --claims 100 --many 100": /^100 groups +\d/mu,
  "indexes memory --items 1000 --rounds 1 --calls 100": /^delete all items: \d/mu,
  "large growth --rounds 1 --nodes 1 --only RPUSH": /^RPUSH.* \d/mu,
  "restart plain --key-count 150000": /^ {2}a start without the image: \d/mu,
  "sizes --kib 1 --clients 1 --calls write --rounds 1 --seconds 0.1": /^raft-kv +\d/mu,
  // Its exit code depends on the load of the machine, so only its start is tried.
  "--micro --help": /^ {2}--save/mu,
};

test("each table that the help names has a case here, by itself or by its group", () => {
  const help = bench("--help").stdout.replaceAll(/\s+/gu, " ");
  const [, tables = "", groups = ""] = /tables: (.*) groups: (.*) without a name/u.exec(help) ?? [];
  const others = [...help.matchAll(/npm run bench -- ([\w-]+)/gu)].map(([, name = ""]) => name);
  const tried = Object.keys({ ...REFUSED, ...RUNNING }).map((words) => words.split(" ")[0]);
  for (const name of [...tables.split(", "), ...others]) {
    const group = groups.split(", ").find((each) => name.startsWith(`${each}-`));
    assert.ok(tried.includes(group ?? name), name);
  }
});

for (const [words, advice] of Object.entries(REFUSED)) {
  test(`bench ${words} says in one line what is missing`, () => assertRefused(words, advice));
}

test("bench commands refuses a Redis that lacks some of the commands", () => {
  const directory = join(clone, "old-redis");
  mkdirSync(directory);
  const script = "#!/bin/sh\necho Redis server v=7.0.15 sha=00000000:0\n";
  writeFileSync(join(directory, "redis-server"), script, { mode: 0o755 });
  assertRefused("commands", /redis-server 8\.4/u, directory);
});

// All of them together take minutes.
for (const [words, figures] of Object.entries(RUNNING).slice(0, sized(1, Infinity))) {
  test(`bench ${words} needs only the checkout`, () => {
    const { status, stdout, stderr } = bench(words);
    assert.equal(status, 0, stderr);
    assert.match(stdout, figures);
  });
}
