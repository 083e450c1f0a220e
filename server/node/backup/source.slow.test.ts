import assert from "node:assert/strict";
import { test } from "node:test";
import { backupFiles } from "./backup-files.ts";
import { placeAt } from "./source.ts";

test("an address with an unknown scheme is not taken for a local path", async () => {
  const refusal = /s3:\/\/BUCKET.*\.\//u;
  for (const scheme of [
    "gs://",
    "S3://",
    "s3:/",
    "s3:",
    "https://",
    "file:///",
    "s3a://",
    "ops@host:",
    "ops@host:/",
    "~/",
    "~root/",
    "$HOME/",
    "host:",
    "10.0.0.7:",
    "10.0.0.7:/",
  ]) {
    const address = `${scheme}bucket/y`;
    assert.throws(() => backupFiles.directory(address), refusal);
    assert.throws(() => backupFiles.file(address), refusal);
    await assert.rejects(backupFiles.verify(address), refusal);
    await assert.rejects(backupFiles.rewind(address, { revision: 1 }, "out"), refusal);
  }
  assert.throws(() => backupFiles.file("-"), refusal);
});

test("a local path may have a colon, and so may the addresses of its backups", () => {
  for (const path of [
    "C:\\backups",
    "C:/backups",
    "c://backups",
    "./gs:/x",
    "at-12:30/x",
    "./~/x",
    "2027-01-09T10:00:00+00:00",
    "a@b/c",
  ])
    assert.doesNotThrow(() => backupFiles.file(placeAt(path).addressOf("a.backup")), path);
});
