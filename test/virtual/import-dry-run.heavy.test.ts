/** `import --dry-run` must refuse exactly the files that the import refuses, and change nothing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runClientCommand } from "../../clients/cli/cli.ts";
import type { ClientIo } from "../../clients/cli/context.ts";
import type { Fetch, KvClient } from "../../clients/index.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";

type File = string | Uint8Array;

async function run(fetch: Fetch, words: string, file: File, io: Partial<ClientIo> = {}) {
  const stderr = new Collected();
  const code = await runClientCommand(words.split(" "), {
    stdin: streamOf(file),
    stdout: new Collected(),
    stderr,
    devEndpoints: () => [],
    run: async () => 0,
    ports: { fetch },
    ...io,
    env: { RAFT_KV_TIMEOUT_MS: "2m", ...io.env },
  });
  // A slow machine also prints its progress.
  return { code, said: stderr.text.replaceAll(/^checked up to .*\n/gmu, "") };
}

async function* streamOf(file: File): AsyncGenerator<File> {
  yield file;
}

interface Case {
  readonly file: File;
  readonly flags?: string;
  /** Prepares the store, and may return the token for the import. */
  readonly prepare?: (kv: KvClient) => Promise<unknown>;
  /** What the dry run says about the fault; undefined if the import succeeds. */
  readonly fault?: RegExp;
}

const lines = (...records: readonly object[]): string =>
  records.map((record) => `${JSON.stringify(record)}\n`).join("");
const value = (key: string, more: object = {}) => ({ key, value: "1", ...more });
const set = (key: string, more: object = {}) => ({
  key,
  type: "set",
  elements: [{ name: "a" }],
  ...more,
});
const stream = (ids: readonly string[], more: object = {}) => ({
  key: "s",
  type: "stream",
  elements: ids.map((id) => ({ id, fields: [["f", "v"]] })),
  ...more,
});
const state = (lastId: string, added: number) => ({ stream: { lastId, deletedId: "0-0", added } });
const GROUP = { name: "g", lastId: "0-0" };
const PENDING = { group: "g", id: "1-0", consumer: "c", idleMs: 0, deliveries: 1 };
const FIRST = { piece: 1, more: true };
const MANY = Array.from({ length: 1_500 }, (_, at) => `k${at},1\n`).join("");
const REPEATED = `key,value\n${MANY}k7,2\n`;
const TWICE = /its key exists already, in record 1: a/u;
const putA = (kv: KvClient) => kv.put("a", "old");

function tokenWith(...may: readonly ("read" | "write")[]) {
  return async (kv: KvClient) => {
    const { token } = await kv.admin.createToken({ name: "t", roles: [{ prefix: "a", may }] });
    await kv.admin.createToken({ name: "root", admin: true });
    await kv.admin.changeSettings({ tokensRequired: true });
    return token;
  };
}

const MIB = 1024 * 1024;

function limitOf(valueBytesMax: number): NonNullable<Case["prepare"]> {
  return (kv) => kv.admin.changeSettings({ valueBytesMax });
}

const CASES: Readonly<Record<string, Case>> = {
  "a repeated key in CSV": { file: REPEATED, fault: /^line 1502: .* in line 9: k7\n--existing/u },
  "a repeated key that is skipped": { file: REPEATED, flags: "--existing skip" },
  "a repeated key that is overwritten": { file: REPEATED, flags: "--existing overwrite" },
  "a repeated key before --from": { file: REPEATED, flags: "--from 1400" },
  "a repeated key of Consul": {
    file: JSON.stringify(["a", "a"].map((key) => ({ key, flags: 0, value: "YQ==" }))),
    fault: TWICE,
  },
  "a repeated key of etcd": {
    file: JSON.stringify({
      kvs: [1, 2].map((version) => ({
        key: "YQ==",
        value: "YQ==",
        create_revision: 1,
        mod_revision: 1,
        version,
      })),
    }),
    fault: TWICE,
  },
  "a repeated key in a snapshot of Redis": {
    file: Buffer.from("REDIS0004\0\x01a\x01v\0\x01a\x01w\xff", "latin1"),
    fault: TWICE,
  },
  "a value and a collection with one key": { file: lines(value("a"), set("a")), fault: /^line 2/u },
  "one key in two databases": { file: lines(value("a"), value("a", { database: 1 })) },
  "one key in the database of --db": {
    file: lines(value("a"), value("a", { database: 1 })),
    flags: "--db 1",
    fault: /^line 2/u,
  },
  "a value whose key exists": {
    file: lines(value("b"), value("a")),
    prepare: putA,
    fault: /^line 2: its key exists/u,
  },
  "a collection whose key exists": { file: lines(set("a")), prepare: putA, fault: /key exists/u },
  "a collection that overwrites a value": {
    file: lines(set("a")),
    prepare: putA,
    flags: "--existing overwrite",
  },
  "a value above the cluster's limit": {
    file: lines(value("a"), value("b", { value: "x".repeat(3_000) })),
    prepare: (kv) => kv.admin.changeSettings({ valueBytesMax: 2_048 }),
    fault: /^line 2/u,
  },
  "a large value above the cluster's limit": {
    file: lines(value("a", { value: "x".repeat(4_200_000) })),
    prepare: limitOf(4 * MIB),
    fault: /^line 1/u,
  },
  "a value that needs a call of its own": { file: `key,value\na,${"x".repeat(1_100_000)}\n` },
  "a large element above the cluster's limit": {
    file: lines(set("a", { elements: [{ name: "x".repeat(5.5 * MIB) }] })),
    prepare: limitOf(5 * MIB),
    fault: /^line 1: An element can have at most/u,
  },
  "an element that exceeds the limit on requests": {
    file: lines(set("a", { elements: [{ name: "x".repeat(4 * MIB) }] })),
    prepare: limitOf(4 * MIB),
    fault: /^line 1: A body can have at most/u,
  },
  // The import lowers these to the limit, which is over 30,000 years.
  "a TTL above the limit": { file: lines(value("a", { ttlMs: 2 ** 50 + 1 })) },
  "a collection's TTL above the limit": { file: lines(set("a", { ttlMs: 2 ** 50 + 1 })) },
  "an element that is not Unicode": {
    file: lines(set("a", { elements: [{ name: "\ud800" }] })),
    fault: /surrogate/u,
  },
  "a misspelled type": { file: lines(set("a", { type: "Set" })), fault: /type is not one of/u },
  "a set with groups": { file: lines(set("a", { groups: [GROUP] })), fault: /Only a stream/u },
  "pieces of two types": {
    file: lines(set("s", FIRST), stream(["1-0"], { piece: 2 })),
    fault: /^line 2: it continues a set/u,
  },
  "a whole stream in pieces": {
    file: lines(
      stream(["1-0", "9-9"], FIRST),
      stream(["10-0"], { piece: 2, ...state("11-0", 4), groups: [GROUP], pending: [PENDING] }),
    ),
  },
  "an empty stream": { file: lines(stream([], state("0-0", 0))) },
  "ids that descend between pieces": {
    file: lines(stream(["2-0"], FIRST), stream(["1-0"], { piece: 2 })),
    fault: /^line 2: the ids of a stream must ascend/u,
  },
  "a lastId below the entries": { file: lines(stream(["2-0"], state("1-0", 1))), fault: /lastId/u },
  "a count below the length": { file: lines(stream(["2-0"], state("2-0", 0))), fault: /added/u },
  "a repeated group": { file: lines(stream(["1-0"], { groups: [GROUP, GROUP] })) },
  "a pending entry without its group": {
    file: lines(stream(["1-0"], { pending: [PENDING] })),
    fault: /no group g/u,
  },
  "a pending entry without its entry": {
    file: lines(stream(["2-0"], { groups: [GROUP], pending: [PENDING] })),
  },
  "too many groups": {
    file: lines(
      stream(["1-0"], {
        groups: Array.from({ length: 1_001 }, (_, at) => ({ ...GROUP, name: `${at}` })),
      }),
    ),
    // The client repeats a write that gets NO_ROOM until its timeout.
    flags: "--fast --timeout 10s",
    fault: /at most 1000 groups/u,
  },
  "a group with a long name": {
    file: lines(stream(["1-0"], { groups: [{ ...GROUP, name: "g".repeat(901) }] })),
    fault: /^line 1/u,
  },
  "more keys than a quota allows": {
    file: lines(value("a1"), value("b"), set("a2")),
    prepare: (kv) => kv.admin.setQuota("a", { keysMax: 1 }),
    fault: /^line 3: it would exceed the quota of "a"/u,
  },
  "more bytes than a quota allows": {
    file: lines(value("a1"), value("a2")),
    prepare: (kv) => kv.admin.setQuota("a", { bytesMax: 517 }),
    fault: /^line 2: it would exceed the quota/u,
  },
  "as many bytes as a quota allows": {
    file: lines(value("a1"), value("a2"), value("a2")),
    flags: "--existing overwrite",
    prepare: (kv) => kv.admin.setQuota("a", { bytesMax: 518 }),
  },
  "a token that may not write": {
    file: lines(value("a")),
    prepare: tokenWith("read"),
    fault: /may not write/u,
  },
  "a key outside the token's prefix": {
    file: lines(value("a"), value("b")),
    prepare: tokenWith("read", "write"),
    fault: /may not/u,
  },
  "a token that is not an admin's": {
    file: lines(value("a")),
    prepare: tokenWith("read", "write"),
  },
  "a token that only overwrites": {
    file: lines(value("a")),
    flags: "--existing overwrite",
    prepare: tokenWith("write"),
  },
};

for (const [name, { file, flags = "--fast", prepare, fault }] of Object.entries(CASES)) {
  test(`The dry run predicts the import of ${name}`, async (context) => {
    let token = "";
    const kv = openKv(":memory:", { client: { token: () => token } });
    context.after(() => kv.close());
    const fetch: Fetch = (url, init) => kv.fetch(url, init);
    const prepared = await prepare?.(kv);
    if (typeof prepared === "string") token = prepared;
    const io = { env: { RAFT_KV_TOKEN: token } };
    const { revision } = await kv.status();
    const dry = await run(fetch, `import --dry-run ${flags}`, file, io);
    assert.equal((await kv.status()).revision, revision, "the dry run changes nothing");
    const real = await run(fetch, `import ${flags}`, file, io);
    const code = fault === undefined ? 0 : 3;
    assert.deepEqual([dry.code, real.code], [code, code], dry.said + real.said);
    assert.match(dry.said, fault ?? /nothing was written/u);
  });
}

test("A file with a repeated key is refused before the first write", async (context) => {
  const kv = openKv(":memory:");
  context.after(() => kv.close());
  const stdinAgain = () => streamOf(REPEATED);
  const { code } = await run((url, init) => kv.fetch(url, init), "import", REPEATED, {
    stdinAgain,
  });
  assert.deepEqual([code, (await kv.status()).revision], [3, 0]);
});

test("The dry run compares the new keys with the room of the fullest member", async (context) => {
  const kv = openKv(":memory:");
  context.after(() => kv.close());
  const reports = [
    null,
    { stateBytes: 0, stateBytesMax: 9_000 },
    { stateBytes: 700, stateBytesMax: 1_000 },
  ];
  const view = { members: reports.map((report) => ({ report })) };
  const fetch: Fetch = async (url, init) => {
    const answer = await kv.fetch(url, init);
    return url.endsWith("/v1/cluster") ? Response.json(view, { headers: answer.headers }) : answer;
  };
  const { code, said } = await run(fetch, "import --dry-run", lines(value("a"), value("b")));
  assert.equal(code, 3);
  assert.match(said, /^line 2: it would exceed the limit on all data/u);
});

test("Without a cluster, the dry run checks the file and says so", async () => {
  const fetch: Fetch = () => Promise.reject(new TypeError("fetch failed"));
  const words = "import --dry-run --timeout 50ms";
  const { code, said } = await run(fetch, words, lines(value("a")));
  assert.equal(code, 0);
  assert.match(said, /only the file was checked, not the cluster/u);
  assert.match((await run(fetch, words, REPEATED)).said, /^line 1502: its key exists/mu);
});
