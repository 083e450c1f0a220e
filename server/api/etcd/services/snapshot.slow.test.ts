import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { ArchiveParser } from "../../../kv/5-machine/snapshot/archive.ts";
import { withPort } from "../testing/etcd-port.ts";
import type { GrpcClient, GrpcStream } from "../testing/grpc-client.ts";
import { SNAPSHOT_RESPONSE } from "../wire/cluster-messages.ts";
import { PROTOBUF } from "../wire/form.ts";
import { NOTHING, PUT_REQUEST, PUT_RESPONSE } from "../wire/kv-messages.ts";

async function fill(client: GrpcClient, keys: number): Promise<void> {
  for (let at = 0; at < keys; at += 1) {
    const put = { key: `key${at}`, value: "\xff".repeat(1_000_000) };
    await client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], put);
  }
}

function ask(client: GrpcClient): GrpcStream {
  const stream = client.open("Maintenance/Snapshot");
  stream.send(NOTHING, {});
  stream.finish();
  return stream;
}

async function fileOf(stream: GrpcStream): Promise<Buffer> {
  assert.equal((await stream.ended).code, 0);
  const blobs = stream.messages.map((bytes) => PROTOBUF.decode(SNAPSHOT_RESPONSE, bytes).blob);
  return Buffer.from(blobs.join(""), "latin1");
}

function keysIn(file: Buffer): number {
  const parser = new ArchiveParser("file");
  for (let at = 0; at < file.length; at += 333) parser.feed(file.subarray(at, at + 333));
  return parser.end().keys;
}

test("a snapshot is a backup that ends with the checksum that etcdctl demands", () =>
  withPort(async ({ client }) => {
    await fill(client, 2);
    const file = await fileOf(ask(client));
    assert.equal(file.length % 512, 32);
    assert.deepEqual(
      createHash("sha256").update(file.subarray(0, -32)).digest(),
      file.subarray(-32),
    );
    assert.equal(keysIn(file), 2);
    for (const wrong of [file.subarray(0, -1), Buffer.concat([file, Buffer.alloc(1)])]) {
      assert.throws(() => keysIn(wrong), /bytes follow the footer/);
    }
  }));

test("a snapshot that is given up ends with the cause", (t) =>
  withPort(async ({ client, gateway }) => {
    const held = gateway.reader.capture();
    t.mock.method(gateway.reader, "capture", () => held);
    held.giveUp("clients wrote too much");
    const { code, text } = await ask(client).ended;
    assert.equal(code, 4);
    assert.equal(text, "raft-kv: the backup took too long; clients wrote too much");
  }));

test("a node sends two snapshots at once, and a client that leaves makes room", () =>
  withPort(async ({ client }) => {
    await fill(client, 3);
    const first = ask(client);
    const second = ask(client);
    for (const stream of [first, second]) stream.pause();
    assert.match((await ask(client).ended).text, /maximum number of backups/);
    first.cancel();
    for (const stream of [first, second]) stream.resume();
    await first.ended;
    assert.equal(keysIn(await fileOf(ask(client))), 3);
    assert.equal(keysIn(await fileOf(second)), 3);
  }));
