import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import { keyValueOf } from "../../../api/etcd/services/keys.ts";
import { JSON_FORM } from "../../../api/etcd/wire/form.ts";
import { KEY_VALUE, RANGE_RESPONSE } from "../../../api/etcd/wire/kv-messages.ts";
import { ProtobufWriter } from "../../../api/etcd/wire/protobuf.ts";
import { SkipListEngine } from "../../../kv/1-store/engines/skip-list.ts";
import {
  EngineStore,
  encodeLease,
  KvStateMachine,
  type OpenStore,
  openMemoryStore,
} from "../../../kv/index.ts";
import { loadState } from "../restore.ts";

const directory = mkdtempSync(join(tmpdir(), "raft-kv-etcd-snapshot-"));
after(() => rmSync(directory, { recursive: true }));

const LEASE = 7587899784045016840n;

/** testing/save.sh has made these files with real etcds. */
function saved(name: string): Buffer {
  return gunzipSync(readFileSync(join("server/node/backup/etcd/testing", `${name}.gz`)));
}

function load(bytes: Buffer, open?: OpenStore): ReturnType<typeof loadState> {
  const file = join(directory, "snapshot.db");
  writeFileSync(file, bytes);
  return loadState(file, open);
}

for (const name of ["3.4-compacted", "3.6-users", "3.7"]) {
  test(`a snapshot of etcd has the keys and the revision that etcd showed: ${name}`, async () => {
    // The ids of etcd's clusters and members can be too large for this decoder.
    const answer = saved(`${name}.json`)
      .toString()
      .replace(/"\w+_id":"\d+",/gu, "");
    const { header, kvs } = JSON_FORM.decode(RANGE_RESPONSE, Buffer.from(answer));
    const { machine, archive } = await load(saved(`${name}.db`));
    assert.deepEqual([archive.revision, archive.keys], [header?.revision, kvs.length]);
    assert.equal("hadUsers" in archive && archive.hadUsers, name.endsWith("users"));
    for (const expected of kvs) {
      const record = machine.reader.get(expected.key);
      assert.deepEqual(record && keyValueOf(expected.key, record), expected);
    }
  });
}

test("a lease of etcd has its whole time, and its keys end with it", async () => {
  const { machine, archive } = await load(saved("3.6-users.db"));
  const { reader } = machine;
  assert.notEqual(reader.lease(5), undefined);
  assert.deepEqual([reader.leasedKeys(LEASE), reader.leasedKeys(5)], [["leased"], []]);
  const stamp = {
    group: 0,
    term: 1,
    index: archive.index + 1,
    time: archive.clusterTime + 599_999,
  };
  machine.apply([{ ...stamp, type: "time" }], () => {});
  assert.deepEqual([reader.lease(5), reader.get("leased")?.value], [undefined, "a"]);
  const data = encodeLease({ kind: "revoke", lease: LEASE });
  machine.apply([{ ...stamp, index: stamp.index + 1, type: "command", data }], () => {});
  assert.deepEqual([reader.get("leased"), reader.get("released")?.value], [undefined, "b"]);
});

test("members with different stores begin with the same state, which a snapshot holds", async () => {
  const { machine } = await load(saved("3.6-users.db"));
  const other = await load(
    saved("3.6-users.db"),
    (sum, ends) => new EngineStore(new SkipListEngine(), sum, ends),
  );
  const copy = new KvStateMachine();
  const restore = copy.beginRestore();
  for (const chunk of other.machine.capture().chunks()) restore.chunk(chunk);
  restore.end();
  assert.deepEqual(copy.hash, machine.hash);
});

test("a snapshot with a key that is too long is refused, and the key is named", async () => {
  await assert.rejects(load(saved("3.6-long-key.db")), /delete "long\/0+" in etcd, and save again/);
});

test("a snapshot that is damaged, cut, or copied from a data directory is refused", async () => {
  const whole = saved("3.4-compacted.db");
  const damaged = Buffer.from(whole);
  damaged.write("V", whole.indexOf("value 150"));
  await assert.rejects(load(damaged), /snapshot\.db .* its checksum is wrong/);
  await assert.rejects(load(whole.subarray(0, -4096)), /its checksum is wrong/);
  await assert.rejects(load(whole.subarray(0, -32)), /use a file of etcdctl snapshot save/);
});

test("a database that was damaged before it got its checksum is refused or read", async () => {
  const database = saved("3.4-compacted.db").subarray(0, -32);
  let refused = 0;
  for (let page = 0; page < database.length; page += 4096) {
    for (const at of [8, 11, 14, 25]) {
      const damaged = Buffer.from(database).fill(0x7f, page + at, page + at + 1);
      const sum = createHash("sha256").update(damaged).digest();
      await load(Buffer.concat([damaged, sum])).catch((error: Error) => {
        assert.match(error.message, /cannot be restored as a snapshot of etcd/);
        refused += 1;
      });
    }
  }
  assert(refused >= 20, `${refused} were refused`);
});

/** A leaf of bbolt with the page number 2 (bolt-file.ts), on a page of any size. */
function leaf(entries: readonly (readonly [Buffer, Buffer])[]): Buffer {
  const head = Buffer.alloc(16 + 16 * entries.length);
  head.writeUInt8(2, 0);
  head.writeUInt16LE(2, 8);
  head.writeUInt16LE(entries.length, 10);
  let end = head.length;
  for (const [index, [key, value]] of entries.entries()) {
    const at = 16 + 16 * index;
    head.writeUInt32LE(end - at, at + 4);
    head.writeUInt32LE(key.length, at + 8);
    head.writeUInt32LE(value.length, at + 12);
    end += key.length + value.length;
  }
  return Buffer.concat([head, ...entries.flat()]);
}

/** A snapshot whose only bucket lies within its root page. */
function snapshotOf(keys: number, valueBytes: number): Buffer {
  const writer = new ProtobufWriter();
  const changes = Array.from({ length: keys }, (_, at) => {
    const place = Buffer.alloc(17);
    place.writeUInt32BE(2 + at, 4);
    const revisions = { create_revision: 2 + at, mod_revision: 2 + at, version: 1 };
    const stored = { key: `key${at}`, value: "v".repeat(valueBytes), ...revisions };
    return [place, Buffer.from(writer.encode(KEY_VALUE, stored, 0))] as const;
  });
  const root = leaf([[Buffer.from("key"), Buffer.concat([Buffer.alloc(16), leaf(changes)])]]);
  const pages = Math.ceil(root.length / 4096);
  root.writeUInt32LE(pages - 1, 12);
  const database = Buffer.alloc((2 + pages) * 4096);
  saved("3.7.db").copy(database, 0, 0, 32);
  database.writeUInt8(2, 32);
  root.copy(database, 2 * 4096);
  return Buffer.concat([database, createHash("sha256").update(database).digest()]);
}

for (const [keys, valueBytes, keysPerTurnMax] of [
  [5_000, 10, 1_000],
  [40, 256 * 1024, 4],
] as const) {
  test(`probes are answered while ${keys} keys of ${valueBytes} bytes are loaded`, async () => {
    let store: ReturnType<OpenStore> | undefined;
    let isLoading = true;
    const loading = load(snapshotOf(keys, valueBytes), (sum, ends) => {
      store = openMemoryStore(sum, ends);
      return store;
    }).finally(() => {
      isLoading = false;
    });
    let most = 0;
    for (let before = 0; isLoading; ) {
      await nextTurn();
      // Each key has a revision of its own, from 2 on.
      const count = Math.max(0, (store?.revision ?? 0) - 1);
      most = Math.max(most, count - before);
      before = count;
    }
    assert.equal((await loading).archive.keys, keys);
    assert.ok(most > 0 && most <= keysPerTurnMax, `${most} keys in one turn`);
  });
}

test("a value above etcd's usual limit is restored into any store, and survives a snapshot", async () => {
  const bytes = 9 * 1024 * 1024;
  const file = snapshotOf(1, bytes);
  const { machine } = await load(file);
  const other = await load(file, (sum, ends) => new EngineStore(new SkipListEngine(), sum, ends));
  const copy = new KvStateMachine();
  const restore = copy.beginRestore();
  for (const chunk of other.machine.capture().chunks()) restore.chunk(chunk);
  restore.end();
  assert.deepEqual(copy.hash, machine.hash);
  assert.ok(copy.reader.get("key0")?.value.toString() === "v".repeat(bytes));
});
