/** The drills for disks whose flushes do not return, while their nodes go on answering. */
import assert from "node:assert/strict";
import { block, FIRST } from "../../support/walk/nodes.ts";
import type { Site } from "./site.ts";

async function foundOnFreezableDisks(site: Site) {
  const disks = FIRST.map((id) => ({ id, disk: site.mountFreezableDisk(id) }));
  await site.found();
  return disks;
}

/** The disk of a follower hangs, and later that of the leader. The cluster goes on both times. */
export async function oneHangingDisk(site: Site): Promise<void> {
  const disks = await foundOnFreezableDisks(site);
  for (const isLeader of [false, true]) {
    const leader = await site.leader();
    const { id, disk } = disks.find(({ id }) => (id === leader) === isLeader) ?? assert.fail();
    disk.freeze();
    const advice = await site.doctorFinds(new RegExp(`The disk of node ${id} hangs`, "u"));
    assert.doesNotMatch(advice, /Writes fail/u);
    for (const asked of FIRST) await site.verdict(null, 0, asked);
    await site.typeUntil(block("member list"), /lacks flushes.*none may fail\n$/su);
    await site.prometheus.warns("RaftKvNodeLags", "RaftKvNotReady");
    await site.writer.progress();
    disk.thaw();
    await site.healthy();
  }
}

/** The disks of both followers hang, or all disks. Writes go on once two disks work again. */
export async function hangingDisks(site: Site, which: "followers" | "all"): Promise<void> {
  const disks = await foundOnFreezableDisks(site);
  const leader = await site.leader();
  const hanging = disks.filter(({ id }) => which === "all" || id !== leader);
  for (const { disk } of hanging) disk.freeze();
  const names = hanging.map(({ id }) => `node ${id}`).join(" and ");
  const advice = await site.doctorFinds(new RegExp(`^Writes fail.*flushes of ${names} do`, "u"));
  assert.doesNotMatch(advice, /raft-kv recover|member replace/u, "no disk is lost");
  if (which === "all") await site.prometheus.pages("RaftKvNoLeader");
  else {
    await site.typeUntil(block("member list"), /none may fail\nwrites fail \(no-commit\)/u);
    await site.prometheus.shows("raft_kv_cluster_writable == 0");
    await site.prometheus.pages("RaftKvNoWrites");
  }
  for (const asked of FIRST) await site.verdict("no-commit", 0, asked);

  for (const { disk } of hanging.slice(1)) disk.thaw();
  await site.writer.progress();
  await site.verdict(null, 0);
  for (const { disk } of hanging) disk.thaw();
}
