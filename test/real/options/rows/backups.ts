/** How a node begins with a backup, or shows what is left of a lost cluster. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { formatHostPort } from "../../../../server/platform/address.ts";
import { http, tryHttp } from "../doors.ts";
import { assertEach } from "../expectations.ts";
import { found } from "../found.ts";
import { assertOutageCounts, assertOutageIgnored, OUTAGE_MS, putExpiring } from "../outage.ts";
import { statusOf } from "../pair.ts";
import { type Group, shared } from "../row.ts";
import { ADMIN_TOKEN, writeAdminToken, writeSecret } from "../secrets.ts";
import { assertTokensNeeded, get, put, writeEachWay } from "../writes.ts";

const ADMIN = { token: ADMIN_TOKEN };

/** A lost cluster with tokens. Its last write is not in the backup. */
const lost = shared(async (bench) => {
  const node = await bench.single({ adminTokenFile: writeAdminToken(bench) }, ADMIN);
  const door = node.doors.http;
  await put(door, "saved", "in the backup");
  const dueMs = await putExpiring(door);
  const file = join(node.home, "store.backup");
  writeFileSync(file, (await http(door, "GET /v1/backup")).bytes);
  const lastRevision = await put(door, "unsaved", "only on the disk");
  await node.stop("SIGKILL");
  await sleep(OUTAGE_MS);
  return { node, file, dueMs, lastRevision };
});

export const BACKUPS: Group = {
  title: "Backups and lost clusters",
  rows: [
    {
      option: "restore",
      effect:
        "begins a cluster with the backup's data and tokens and with new revisions, but only once",
      async observe(bench) {
        const { file, dueMs, lastRevision } = await lost(bench);
        const options = { restore: file, engine: "disk" };
        const node = await bench.single(options, ADMIN);
        const door = node.doors.http;
        assert.equal((await get(door, "saved")).value, "in the backup");
        assert.match(await tryHttp(door, "GET /v1/kv/unsaved"), /^404/u);
        assert.match(await tryHttp(door, `GET /v1/kv/saved?revision=${lastRevision}`), /^410/u);
        assert.ok((await put(door, "later", "after the restore")) > lastRevision + 1e9);
        await assertOutageCounts(door, dueMs);
        await assertTokensNeeded(node.doors);
        assert.match(node.process.lines.join("\n"), /"event":"tokens-restored"/u);

        await node.stop("SIGKILL");
        await node.start(options);
        assert.equal((await get(door, "later")).value, "after the restore");
      },
    },
    {
      option: "restore",
      effect: "is refused for a directory with other data",
      async observe(bench) {
        const { node, file } = await lost(bench);
        const outcome = await node.outcomeOf({ restore: file });
        await node.stop("SIGKILL");
        assert.match(outcome, /"event":"not-started".*(?:data|empty)/u);
      },
    },
    {
      option: "restoreClock",
      effect: "gives keys back the time that they had left, in a cluster of another id",
      async observe(bench) {
        const { file, dueMs } = await lost(bench);
        const node = await bench.single({ restore: file, restoreClock: "off" }, ADMIN);
        await assertOutageIgnored(node.doors.http, dueMs);

        const { clusterId } = await statusOf(node);
        await node.stop("SIGKILL");
        await node.start({ restore: file, data: "another" });
        assert.notEqual((await statusOf(node)).clusterId, clusterId);
      },
    },
    {
      option: "discover",
      effect: "makes a node wait for a backup and the mode of its clock from `raft-kv found`",
      async observe(bench) {
        const { file, dueMs } = await lost(bench);
        const node = await bench.node(1, ADMIN);
        const common = { discover: formatHostPort(node.peer), peerSecretFile: writeSecret(bench) };
        node.launch(common);
        await node.listening();
        assert.deepEqual((await statusOf(node)).members, [], "the node has founded a cluster");
        await found({ ...common, restore: file, restoreClock: "off" });
        await node.ready();
        await assertOutageIgnored(node.doors.http, dueMs);
      },
    },
    {
      option: "survivor",
      effect: "shows the data on the disk to those with a token, and refuses a write on each way",
      async observe(bench) {
        const { node } = await lost(bench);
        node.launch({ survivor: true });
        await node.listening();
        const answer = await http(node.doors.http, "GET /v1/kv/unsaved?consistency=stale&raw");
        assert.equal(answer.headers["x-raft-kv-consistency"], "survivor");
        assert.equal(answer.body, "only on the disk");
        assertEach(
          await writeEachWay(node.doors),
          /--survivor|READONLY|not capable|no connection/u,
        );
        const stranger = { ...node.doors.http, token: undefined };
        assert.match(await tryHttp(stranger, "GET /v1/kv/unsaved?consistency=stale"), /^401/u);
      },
    },
  ],
};
