/** Runs a global installation under systemd, as docs/three-machines.md does, but without TLS. */
import assert from "node:assert/strict";
import type { SeededRandom } from "../../../../raft/random.ts";
import { call } from "./calls.ts";
import { type Guest, withGuest } from "./guest.ts";
import { PATIENT_ENVIRONMENT } from "./node.ts";
import type { Rig } from "./rig.ts";
import { Writers } from "./writers.ts";

const WRITES = 10;
const MODULES = "/usr/local/lib/node_modules";
/** The guest's own address. The unit's default for READY does not reach it. */
const ADDRESS = "10.0.2.15:8001";
const CONFIG = { id: 1, listen: ADDRESS, insecure: true };

export function tryUnit(rig: Rig, random: SeededRandom): Promise<string> {
  return withGuest(rig, { init: "systemd", disks: [] }, async (guest) => {
    const { url } = guest;
    const writers = new Writers(random);
    const show = (name: string): Promise<string> =>
      guest.run(`systemctl show raft-kv --value --property ${name}`);
    await install(guest);
    await start(guest);
    await checkConfinement(guest, await show("MainPID"));

    await checkAdviceOnLmdb(guest);
    await guest.run("echo RAFT_KV_ENGINE=disk >>/etc/raft-kv/environment; sync");
    const kill = "systemctl kill --signal KILL --kill-whom main raft-kv";
    await writers.interrupt(url, WRITES, () => guest.run(kill));
    await untilActive(guest);
    await writers.check(url);
    assert.equal(await show("NRestarts"), "1");
    await guest.run(`grep ${MODULES}/lmdb/ /proc/${await show("MainPID")}/maps`);

    await writers.interrupt(url, WRITES, () => guest.cutPower());
    await guest.boot();
    await untilActive(guest);
    await writers.check(url);
    assert.equal(await show("NRestarts"), "0");

    await guest.run("systemctl stop raft-kv");
    assert.deepEqual([await show("Result"), await show("ExecMainStatus")], ["success", "0"]);
    return `${writers.ledger.acknowledged} writes, a kill, 1 live cut and a stop`;
  });
}

async function install(guest: Guest): Promise<void> {
  assert.equal(await guest.run("command -v curl || echo none"), "none", "the guest has curl");
  // During a boot, the unit would stop waiting for the node.
  await guest.run(`systemctl is-system-running --wait || { systemctl --failed; false; }
    echo '${JSON.stringify(CONFIG)}' >node.json
    useradd --system raft-kv
    install -m 600 -o raft-kv -D node.json /etc/raft-kv/node.json
    echo READY=http://${ADDRESS}/readyz >/etc/raft-kv/environment
    printf '%s\\n' ${PATIENT_ENVIRONMENT.join(" ")} >>/etc/raft-kv/environment
    cp ${MODULES}/raft-kv/docs/deploy/raft-kv.service /etc/systemd/system/`);
  assert.equal(await guest.run("systemd-analyze verify raft-kv.service"), "");
}

/** The command must return, but not before the node is ready. */
async function start(guest: Guest): Promise<void> {
  await guest.run(
    "timeout 500 systemctl enable --now raft-kv || { journalctl -n 30 -u raft-kv; false; }",
  );
  await call(`${guest.url}/readyz`);
}

async function untilActive(guest: Guest): Promise<void> {
  await guest.run("until systemctl is-active raft-kv; do sleep 2; done");
}

async function checkConfinement(guest: Guest, pid: string): Promise<void> {
  await guest.run(`set -x; cd /proc/${pid}
    grep 'NoNewPrivs:.1' status; grep 'Seccomp:.2' status; grep 'Umask:.0077' status
    grep ' / / ro,' mountinfo; grep 'open files *65536' limits; grep -x -e -500 oom_score_adj
    test "$(stat -c '%U %a' /var/lib/raft-kv)" = 'raft-kv 700'`);
}

/** The guest has lmdb by the line in docs/engines.md. Without it, the node must advise the same. */
async function checkAdviceOnLmdb(guest: Guest): Promise<void> {
  const script = `mv ${MODULES}/lmdb /rig; trap 'mv /rig/lmdb ${MODULES}' EXIT
    raft-kv server --id 1 --data /tmp/data --engine disk`;
  await assert.rejects(guest.run(script), /needs the package lmdb: npm install.*--global/u);
}
