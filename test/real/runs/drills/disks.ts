/** The drills for disks that are lost or full. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { block, DATA, FIRST, inline, partOf } from "../../support/walk/nodes.ts";
import { BACKUP, CURL, type Site, TROUBLESHOOTING } from "./site.ts";

/** Such advice would found an empty cluster, or take the node with the data for a stranger. */
const AGAINST_THE_DATA = /absent-founders|belongs to cluster/u;

/** Starts the nodes again with their usual settings, on empty disks. */
async function wipe(site: Site, ids: readonly number[]): Promise<void> {
  await site.loseDisks(ids);
  for (const id of ids) await site.nodes.type(id, inline("systemctl start"));
  for (const id of ids) await site.typeUntil(`curl https://10.0.0.${id}:8001/readyz`, /"error"/u);
}

/** Accepts the loss of the writes after the printed revision, which must be at least `safe`. */
function acceptLoss(site: Site, printed: string, safe: number): void {
  const kept = Number(partOf(printed, /(?<=keys at revision )\d+/u));
  assert.ok(kept >= safe, `revision ${safe} could have been saved:\n${printed}`);
  site.writer.mayLoseAfter(kept);
}

/** Starts the nodes from a file of the first machine. `members` replaces those of the page. */
async function restore(
  site: Site,
  ids: readonly number[],
  file: string,
  members?: string,
): Promise<void> {
  const steps = block("restore.backup")
    .replace("newest.backup", file)
    .replace(/(?<=^RAFT_KV_CLUSTER=).*/mu, (all) => members ?? all);
  for (const id of ids) {
    site.nodes.copyTo(id, file);
    await site.nodes.type(id, steps);
  }
  await site.typeUntil(block("member list"), new RegExp(`${ids.length} voters?, all up`, "u"));
  for (const id of ids) await site.nodes.type(id, block("/^RAFT_KV_RESTORE"));
}

export async function lostDisk(site: Site): Promise<void> {
  await wipe(site, [3]);
  const advice = await site.doctorFinds(/Node 3 does not answer.*raft-kv member replace/u);
  assert.doesNotMatch(advice, AGAINST_THE_DATA);
  await site.verdict(null, 0);
  await site.prometheus.warns("RaftKvMemberMissing");
  await site.writer.progress();

  // Only a restored cluster needs another start command.
  if (advice.includes("raft-kv join")) {
    await site.nodes.type(3, inline("systemctl stop"));
    await site.nodes.join(3, advice);
  }
  const replace = partOf(advice, /raft-kv member replace [^`\n]+/u);
  assert.equal(`${replace}\n`, site.machines.addressed(block("member replace")));
  // After wrong advice, the command would wait for ever.
  assert.match(await site.type(`timeout 60 ${replace}`), /member 3 votes/u);
}

export async function lostMajority(site: Site): Promise<void> {
  const safe = await site.writer.progress();
  await site.type(`raft-kv get shop/first --stale --min-revision ${safe} -e https://10.0.0.1:8001`);
  await wipe(site, [2, 3]);
  const advice = await site.doctorFinds(/^There is no majority.*run without their data/u);
  assert.doesNotMatch(advice, AGAINST_THE_DATA);
  assert.doesNotMatch(advice, /member replace/u, "that command needs a majority");
  assert.match(advice, /Writes that only the lost disks had are lost/u);
  await site.verdict("majority-lost", 0);
  await site.prometheus.pages("RaftKvNoLeader");

  for (const id of FIRST) await site.nodes.stop(id);
  const recover = partOf(advice, /raft-kv recover [^`]+/u);
  const typed = recover.replace("DIR FILE", `${DATA} rescued.backup`);
  assert.equal(`${typed}\n`, BACKUP.block("raft-kv recover"));
  const printed = await site.nodes.type(1, typed);
  acceptLoss(site, printed, safe);
  for (const id of FIRST) await site.nodes.type(id, BACKUP.inline("old-data"));
  await restore(site, [1], "rescued.backup", partOf(printed, /(?<=--cluster )\S+/u));
  await site.nodes.stop(1);
  await site.nodes.join(1, printed);
  for (const id of [2, 3]) await site.nodes.add(id);
  // The next start must continue with the node's data, and not with the backup.
  await site.writer.progress();
  await site.restart(1);
}

export async function allLost(site: Site): Promise<void> {
  const job = await site.startBackups();
  const safe = await site.writer.progress();
  await site.rewindTo(safe);
  await site.loseDisks(FIRST);
  await site.doctorFinds(/(?:8001 does not answer.*without --restore.*){3}/u);
  await site.prometheus.pages("RaftKvAllDown");

  assert.ok(job.kill("SIGTERM"), "the backup job runs");
  await once(job, "exit");
  for (const id of FIRST) await site.nodes.type(id, inline("systemctl disable"));
  acceptLoss(site, await site.type(block("raft-kv verify")), safe);
  await restore(site, FIRST, "newest.backup");
}

/** Fills the disks of both followers, or all disks. Afterwards, only the followers get room. */
export async function fullDisks(site: Site, which: "followers" | "all"): Promise<void> {
  const disks = FIRST.map((id) => ({ id, disk: site.mountDisk(id) }));
  const ofFollowers = async () => {
    const leader = await site.leader();
    return disks.filter(({ id }) => id !== leader);
  };
  await site.found();
  const full = which === "all" ? disks : await ofFollowers();
  for (const { disk } of full) disk.fill();
  // A node notices a full disk only when its log needs another segment.
  const put = `${CURL} -f -X PUT --data-binary @- https://10.0.0.1:8001/v1/kv/padding`;
  const pad = `while openssl rand -hex 200000 | ${put} > /dev/null; do :; done\n`;
  const stopped = which === "all" ? /leads, lacks room.*writes fail/su : /writes fail/u;
  assert.match(await site.typeUntil(pad + block("member list"), stopped), /none may fail/u);
  const advice = await site.doctorFinds(/^Writes fail, because there is no room/u);
  assert.match(advice, /remove other programs' files.*Nothing is lost/su);
  await site.verdict("no-room", 0);
  await site.prometheus.pages("RaftKvNoWrites");
  await site.typeUntil("raft-kv get shop/first", /^by HTTP\n$/u);

  const df = TROUBLESHOOTING.inline("df -h").replace("DATA", DATA);
  for (const { id } of full) assert.match(await site.nodes.type(id, df), /100%/u);
  for (const { disk } of await ofFollowers()) disk.free();
  await site.writer.progress();
  await site.verdict(null, which === "all" ? 0 : 1);
  for (const { disk } of full) disk.free();
}
