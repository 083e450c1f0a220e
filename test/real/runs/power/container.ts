/** Runs the image under Docker, beginning with the commands at the top of the Dockerfile. */
import assert from "node:assert/strict";
import type { SeededRandom } from "../../../../raft/random.ts";
import { until } from "../../support/cluster-process.ts";
import { type Guest, withGuest } from "./guest.ts";
import { PATIENT_ENVIRONMENT } from "./node.ts";
import { GUEST_PATIENCE_MS, IMAGE_ARCHIVE, type Rig } from "./rig.ts";
import { Writers } from "./writers.ts";

const WRITES = 10;
const RUN = "docker run -v raft-kv:/data -e RAFT_KV_INSECURE=true";
const PATIENT = PATIENT_ENVIRONMENT.map((each) => `-e ${each}`).join(" ");
const LOCKED_DOWN = "--read-only --cap-drop ALL --memory 512m --restart unless-stopped";

export function tryImage(rig: Rig, random: SeededRandom): Promise<string> {
  return withGuest(rig, { init: "systemd", disks: [IMAGE_ARCHIVE] }, async (guest) => {
    const { url } = guest;
    const writers = new Writers(random);
    const start = async (flags: string): Promise<void> => {
      await guest.run(`${RUN} -d -p 8001:8001 --name kv ${PATIENT} ${flags} raft-kv; sync`);
      await writers.check(url);
    };
    await guest.run("systemctl enable --now docker; docker load </dev/vda");
    await start("");
    await checkHealth(guest);
    await assert.rejects(guest.run(`${RUN} --rm raft-kv`), /is in use by/u);

    await writers.interrupt(url, WRITES, () => guest.run("docker rm --force kv"));
    await start(`${LOCKED_DOWN} -e RAFT_KV_ENGINE=disk`);
    await guest.run(`grep /raft-kv/node_modules/@lmdb/ /proc/${await stateOf(guest, "Pid")}/maps`);

    await writers.interrupt(url, WRITES, () => guest.cutPower());
    await guest.boot();
    await writers.check(url);

    await guest.run("docker stop --time 60 kv");
    assert.equal(await stateOf(guest, "ExitCode"), "0");
    return `${writers.ledger.acknowledged} writes, a kill, 1 live cut and a stop`;
  });
}

function stateOf(guest: Guest, field: string): Promise<string> {
  return guest.run(`docker inspect --format '{{.State.${field}}}' kv`);
}

/** Docker, `status` and `doctor` must all find one healthy node. */
async function checkHealth(guest: Guest): Promise<void> {
  const status = await guest.run("docker exec kv raft-kv status --timeout 60s");
  assert.match(status, /leader/u);
  assert.doesNotMatch(status, /:800[23]/u);
  await guest.run("docker exec kv raft-kv doctor --timeout 60s");
  await until({ what: "Docker calls the node healthy", limitMs: GUEST_PATIENCE_MS }, async () => {
    return (await stateOf(guest, "Health.Status")) === "healthy" || undefined;
  });
  assert.equal(await guest.run(`stat -c %u /proc/${await stateOf(guest, "Pid")}`), "1000");
}
