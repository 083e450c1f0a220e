/** A queue keeps its groups, limits and pauses through a backup, a rewind and a restore. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Queue } from "../../../clients/index.ts";
import {
  clientOf,
  everybodyReady,
  PATIENCE_MS,
  serverScript,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import { surroundings, type } from "../support/typing.ts";

async function stateOf(queue: Queue) {
  const groups = await queue.groups();
  return {
    limits: await queue.limits(),
    paused: (await queue.counts()).paused,
    groups: groups.map((group) => ({ ...group, resumesInMs: group.resumesInMs !== undefined })),
  };
}

for (const engine of ["memory", "disk"]) {
  test(`Backups and the journal keep groups, limits and pauses: ${engine}`, async (context) => {
    await withCluster({ nodes: 1, flags: ["--engine", engine] }, async (cluster) => {
      await everybodyReady(cluster);
      const kv = clientOf(cluster);
      context.after(() => kv.close());
      const queue = kv.queue("q", { visibility: "1h" });
      await queue.setLimits({ concurrency: 9, eachGroup: { concurrency: 1 } });
      await queue.setLimits({ rate: 1, per: "1h", concurrency: 5 }, { group: "slow" });
      for (const group of ["busy", "slow"]) await queue.addMany([1, 2, 3], { group });
      assert.equal((await queue.receive({ limit: 9 })).length, 2);
      await queue.pause({ group: "paused", for: "1h" });
      for (const group of ["paused", "free"]) await queue.addMany([1, 2], { group });
      const inBackup = await stateOf(queue);
      assert.equal((await type(cluster, "backup", "first.backup")).code, 0);

      const { cwd } = surroundings(cluster);
      const words = ["backup", "--to", "backups", "--every", "1h", "--journal", "1s"];
      const job = execFile(process.execPath, [serverScript(), ...words], surroundings(cluster));
      context.after(() => job.kill("SIGKILL"));
      const place = join(cwd, "backups");
      await until({ what: "a backup", limitMs: PATIENCE_MS }, () =>
        existsSync(place) ? readdirSync(place).find((name) => name.endsWith(".backup")) : undefined,
      );
      await queue.setLimits({ ordered: true }, { group: "free" });
      await queue.pause();
      const inJournal = await stateOf(queue);
      const { revision } = await kv.put("mark", "");
      await queue.cancel({ group: "free" });
      await queue.setLimits({});
      job.kill("SIGTERM");
      await once(job, "exit");
      const rewound = await type(cluster, "rewind", "backups", "past", "--revision", `${revision}`);
      assert.equal(rewound.code, 0, rewound.complaint);

      for (const [file, state] of Object.entries({ "first.backup": inBackup, past: inJournal })) {
        await cluster.endAll("SIGKILL");
        rmSync(cluster.node(1).directory, { recursive: true });
        cluster.start(1, ["--restore", join(cwd, file)]);
        await everybodyReady(cluster);
        const restored = clientOf(cluster);
        context.after(() => restored.close());
        const there = restored.queue("q");
        assert.deepEqual(await stateOf(there), state, file);
        await there.resume();
        assert.deepEqual(
          (await there.receive({ limit: 9 })).map(({ group }) => group),
          ["free"],
          file,
        );
      }
    });
  });
}
