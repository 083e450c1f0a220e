import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { archiveOf } from "../../kv/5-machine/snapshot/archive.ts";
import { KvStateMachine } from "../../kv/index.ts";
import { backupFiles } from "./backup-files.ts";
import { saveState } from "./save-state.ts";
import { descriptionOf } from "./testing/archives.ts";
import { FakeBucket } from "./testing/fake-bucket.ts";

test("a backup or a rewound state replaces no object, except an earlier .rewound", async (context) => {
  const bucket = new FakeBucket();
  const server = createServer((request, response) => void bucket.serve(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const machine = new KvStateMachine();
  const { env } = process;
  context.after(() => {
    process.env = env;
    machine.close();
    server.close().closeAllConnections();
  });
  process.env = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${Object(server.address()).port}`,
    AWS_ACCESS_KEY_ID: "somebody",
    AWS_SECRET_ACCESS_KEY: "not-a-secret",
    AWS_REGION: "eu-central-1",
    AWS_EC2_METADATA_DISABLED: "true",
  };
  const save = (name: string) => saveState(machine, descriptionOf(machine), `s3://bucket/${name}`);
  for (const name of ["today.backup", "of/monday"]) {
    await save(name);
    const first = bucket.objects.get(name);
    await assert.rejects(save(name), /exists, and would be lost/u);
    assert.equal(bucket.objects.get(name), first);
  }
  const backUp = async (name: string) => {
    const writer = backupFiles.file(`s3://bucket/${name}`).begin();
    const held = machine.capture();
    try {
      for (const bytes of archiveOf(held, descriptionOf(machine))) await writer.write(bytes);
      await writer.finish();
    } finally {
      held.release();
    }
  };
  await backUp("today");
  const first = bucket.objects.get("today");
  await assert.rejects(backUp("today"), /exists, and would be lost/u);
  assert.equal(bucket.objects.get("today"), first);
  await save("today.backup.rewound");
  await save("today.backup.rewound");
  await assert.rejects(save("folder/"), /is a folder/u);
  assert.equal(bucket.objects.size, 4);
});
