/** Indexes on real nodes: through a killed leader, a restart, a backup and a rewind. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import * as z from "zod";
import { type KvClient, RefusedError } from "../../../clients/index.ts";
import {
  type Cluster,
  clientOf,
  everybodyReady,
  PATIENCE_MS,
  serverScript,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import { surroundings, type } from "../support/typing.ts";

const USER = z.object({ email: z.string() });
const CLIENTS = 20;
const SIGN_UPS = 1_000;
const ADDRESSES = 100;

function usersOf(kv: KvClient) {
  return kv.collection("users", USER, { indexes: { byMail: { on: ["email"], unique: true } } });
}

function isDuplicate(error: unknown): boolean {
  return error instanceof RefusedError && error.code === "UNIQUE_VIOLATION";
}

test("Of 1,000 sign-ups for 100 addresses through a killed leader, exactly 100 succeed", async (t) => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    const { nodeId } = await cluster.settled();
    const kv = clientOf(cluster);
    t.after(() => kv.close());
    await usersOf(kv).createIndexes();
    const winners: [email: string, id: string][] = [];
    let killed: Promise<unknown> | undefined;
    let next = 0;
    const signUp = async (): Promise<void> => {
      const own = clientOf(cluster);
      t.after(() => own.close());
      for (let at = next++; at < SIGN_UPS; at = next++) {
        // Neighbours are under way together, and want the same address.
        const email = `${Math.floor((at * ADDRESSES) / SIGN_UPS)}@example.com`;
        if (at === SIGN_UPS / 2 + 5) killed = cluster.end(nodeId, "SIGKILL");
        try {
          await usersOf(own).put(at, { email });
          winners.push([email, `${at}`]);
        } catch (error) {
          if (!isDuplicate(error)) throw error;
        }
      }
    };
    await Promise.all(Array.from({ length: CLIENTS }, signUp));
    await killed;
    assert.equal(winners.length, ADDRESSES);
    const { items } = await usersOf(kv).list("byMail", []);
    assert.deepEqual(new Map(items.map(({ id, value }) => [value.email, id])), new Map(winners));
    assert.equal((await usersOf(kv).list()).items.length, ADDRESSES);
  });
});

async function assertIndexed(cluster: Cluster, count: number): Promise<void> {
  await everybodyReady(cluster);
  const kv = clientOf(cluster);
  try {
    const users = usersOf(kv);
    assert.equal(await users.count("byMail", []), count);
    assert.equal((await users.getBy("byMail", "7@example.com"))?.id, "7");
    await assert.rejects(users.put("new", { email: "7@example.com" }), isDuplicate);
  } finally {
    await kv.close();
  }
}

for (const engine of ["memory", "disk"]) {
  test(`Restarts, backups and the journal keep an index: ${engine}`, async (t) => {
    await withCluster({ nodes: 1, flags: ["--engine", engine] }, async (cluster) => {
      await everybodyReady(cluster);
      const kv = clientOf(cluster);
      t.after(() => kv.close());
      const plain = kv.collection("users", USER);
      const put = (_: unknown, id: number) => plain.put(id, { email: `${id}@example.com` });
      await Promise.all(Array.from({ length: 1_200 }, put));
      const { cwd } = surroundings(cluster);
      const words = ["backup", "--to", "backups", "--every", "1h", "--journal", "1s"];
      const job = execFile(process.execPath, [serverScript(), ...words], surroundings(cluster));
      t.after(() => job.kill("SIGKILL"));
      const place = join(cwd, "backups");
      await until({ what: "a backup", limitMs: PATIENCE_MS }, () =>
        existsSync(place) ? readdirSync(place).find((name) => name.endsWith(".backup")) : undefined,
      );
      await usersOf(kv).createIndexes();
      const { revision } = await plain.delete(0);
      await plain.delete(1);
      assert.equal((await type(cluster, "backup", "last.backup")).code, 0);
      await plain.delete(2);
      job.kill("SIGTERM");
      await once(job, "exit");
      const rewound = await type(cluster, "rewind", "backups", "past", "--revision", `${revision}`);
      assert.equal(rewound.code, 0, rewound.complaint);

      for (const signal of ["SIGKILL", "SIGTERM"] as const) {
        await cluster.endAll(signal);
        cluster.start(1);
        await assertIndexed(cluster, 1_197);
      }
      for (const [file, count] of Object.entries({ "last.backup": 1_198, past: 1_199 })) {
        await cluster.endAll("SIGKILL");
        rmSync(cluster.node(1).directory, { recursive: true });
        cluster.start(1, ["--restore", join(cwd, file)]);
        await assertIndexed(cluster, count);
      }
    });
  });
}
