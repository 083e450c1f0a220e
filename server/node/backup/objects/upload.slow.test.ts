import assert from "node:assert/strict";
import { test } from "node:test";
import { S3Client } from "@aws-sdk/client-s3";
import { partBytesFor, Upload } from "./upload.ts";

const MIB = 1024 ** 2;
const GIB = 1024 ** 3;

test("10,000 parts hold twice the state, and a small state keeps parts of 16 MiB", () => {
  assert.deepEqual([0, 78 * GIB].map(partBytesFor), [16 * MIB, 16 * MIB]);
  for (const bytes of [79 * GIB, 157 * GIB, 2_000 * GIB]) {
    assert.ok(10_000 * partBytesFor(bytes) >= 2 * bytes);
    assert.ok(10_000 * (partBytesFor(bytes) - MIB) < 2 * bytes);
  }
});

test("a backup that needs more parts fails with advice", async (t) => {
  const client = new S3Client({ region: "any" });
  t.mock.method(client, "send", async () => ({ UploadId: "1" }));
  const upload = new Upload(client, { Bucket: "b", Key: "k" }, 1);
  await upload.write(Buffer.alloc(10_000));
  await assert.rejects(upload.write(Buffer.alloc(1)), /write it to a directory/u);
});
