/** Uploads at a smaller scale, at which a byte stands for a MiB. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type S3Client, UploadPartCommand } from "@aws-sdk/client-s3";
import { Upload } from "./upload.ts";

const GIB = 1024;

/** Returns the parts that the service gets. */
async function partsOf(bytes: Buffer): Promise<readonly Buffer[]> {
  const parts: Buffer[] = [];
  const send = async (command: unknown) => {
    if (command instanceof UploadPartCommand) parts.push(Buffer.from(command.input.Body as Buffer));
    return { UploadId: "1" };
  };
  const upload = new Upload({ send } as unknown as S3Client, { Bucket: "b", Key: "k" }, 16);
  for (let at = 0; at < bytes.length; at += 1_000)
    await upload.write(bytes.subarray(at, at + 1_000));
  await upload.publish();
  return parts;
}

test("a backup of 636 GiB fits into 10,000 parts, which are equal up to 140 GiB", async () => {
  const bytes = Buffer.alloc(636 * GIB, "0123456789a");
  const parts = await partsOf(bytes);
  assert.ok(Buffer.concat(parts).equals(bytes));
  const sizes = parts.map(({ length }) => length);
  assert.deepEqual(
    [sizes.length, sizes.lastIndexOf(16) + 1, Math.max(...sizes)],
    [10_000, 9_000, GIB],
  );
});

test("a backup that needs more parts fails with advice", async () => {
  await assert.rejects(partsOf(Buffer.alloc(637 * GIB)), /write it to a directory/u);
});
