/** Tests that the playground shows what the core does, in both directions of time. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { EPISODES } from "../../ui/playground/episodes.ts";
import { Lesson } from "../../ui/playground/lesson.ts";
import { linkOf, playerOf } from "../../ui/playground/link.ts";
import { Player } from "../../ui/playground/player.ts";

const SCRIPTS = new URL("../../raft/testdata/", import.meta.url);

function leaderOf({ world }: Player) {
  return world.nodes.find(({ role }) => role === "leader");
}

test("nodes elect a leader, lose it, and elect one who has all that was committed", () => {
  const player = new Player(7);
  player.goTo(2_000);
  const first = leaderOf(player);
  assert.ok(first);
  player.act({ kind: "write", node: first.id, text: "x = 1" });
  player.goTo(2_100);
  player.act({ kind: "kill", node: first.id });
  assert.equal(player.world.headline, "Nobody leads.");
  player.goTo(4_000);
  const second = leaderOf(player);
  assert.ok(second !== undefined && second.id !== first.id && second.term > first.term);
  assert.ok(second.entries.some(({ text, state }) => text === "x = 1" && state === "committed"));
  assert.match(
    player.world.headline,
    new RegExp(`^Node ${second.id} leads in term ${second.term}`),
  );
});

test("a leader that is cut off keeps believing, and its write is given up", () => {
  const player = new Player(3);
  player.goTo(2_000);
  const old = leaderOf(player);
  assert.ok(old);
  const others = [1, 2, 3, 4, 5].filter((id) => id !== old.id);
  const links = others.flatMap((id) => [`${id}>${old.id}`, `${old.id}>${id}`]);
  player.act({ kind: "cut", links });
  player.act({ kind: "write", node: old.id, text: "lost" });
  player.goTo(4_000);
  const textsOf = (id: number) =>
    player.world.nodes[id - 1]?.entries.map(({ text }) => text).includes("lost");
  assert.equal(textsOf(old.id), true);
  player.act({ kind: "heal", links });
  player.goTo(6_000);
  assert.equal(textsOf(old.id), false);
  assert.equal(player.world.violation, undefined);
});

test("a slow link takes ten times as long, until it is cut or mended", () => {
  const player = new Player(7);
  player.goTo(1_000);
  const leader = leaderOf(player)?.id ?? assert.fail();
  const slow = leader === 1 ? 2 : 1;
  const links = [`${leader}>${slow}`, `${slow}>${leader}`];
  /** Returns the milliseconds until a new write is on the disk of the node with the slow link. */
  const arrivalMs = (text: string): number => {
    const fromMs = player.world.nowMs;
    player.act({ kind: "write", node: leader, text });
    const has = () => player.world.nodes[slow - 1]?.entries.some((entry) => entry.text === text);
    while (!has() && player.world.nowMs < fromMs + 1_000) player.goTo(player.world.nowMs + 1);
    return player.world.nowMs - fromMs;
  };
  assert.ok(arrivalMs("well") <= 25);
  player.act({ kind: "slow", links });
  const slowMs = arrivalMs("slow");
  assert.ok(slowMs >= 80 && slowMs <= 170, String(slowMs));
  assert.equal(leaderOf(player)?.id, leader);
  player.act({ kind: "cut", links });
  assert.deepEqual([...player.world.faults.values()], ["cut", "cut"]);
  player.act({ kind: "heal", links });
  player.goTo(player.world.nowMs + 200);
  assert.ok(arrivalMs("mended") <= 25);
  assert.equal(player.world.violation, undefined);
});

test("every moment comes back as it was, and an act in the past replaces what followed", () => {
  const player = new Player(11);
  const moments = new Map<number, string>();
  const look = () =>
    JSON.stringify([player.world.nodes, player.world.flights, player.world.happenings]);
  player.goTo(700);
  player.act({ kind: "pause", node: 2 });
  for (let step = 0; step < 100; step += 1) {
    moments.set(player.world.nowMs, look());
    player.forward();
  }
  for (const [atMs, seen] of [...moments].reverse()) {
    player.back();
    assert.deepEqual([player.world.nowMs, look()], [atMs, seen]);
  }
  player.goTo(100);
  player.act({ kind: "kill", node: 1 });
  assert.deepEqual(
    player.acts.map(({ act }) => act.kind),
    ["kill"],
  );
});

test("a link brings anybody to the same moment, and a bad one to the beginning", () => {
  const player = new Player(5);
  player.goTo(1_000);
  player.act({ kind: "cut", links: ["1>2"] });
  player.act({ kind: "slow", links: ["3>4"] });
  player.act({ kind: "write", node: 1, text: "a=&#%" });
  player.goTo(1_500);
  const link = linkOf(player);
  assert.ok(link);
  const { world } = playerOf(link);
  assert.deepEqual([world.nodes, world.happenings], [player.world.nodes, player.world.happenings]);
  assert.deepEqual(world.faults, player.world.faults);
  const ofActs = (acts: unknown) =>
    playerOf(new URLSearchParams({ seed: "5", time: "9", acts: JSON.stringify(acts) }).toString());
  const kill = { kind: "kill", node: 1 };
  assert.equal(ofActs([{ atMs: 1, act: kill }]).acts.length, 1);
  for (const acts of [
    {},
    [null],
    [{ atMs: 1 }],
    [{ atMs: -1, act: kill }],
    [{ atMs: 1, act: { kind: "kill", node: 6 } }],
    [{ atMs: 1, act: { kind: "burn", node: 1 } }],
    [{ atMs: 1, act: { kind: "cut", links: ["1>9"] } }],
    [{ atMs: 1, act: { kind: "slow", links: "1>2" } }],
    [{ atMs: 1, act: { kind: "write", node: 1, text: "x".repeat(25) } }],
    [
      { atMs: 2, act: kill },
      { atMs: 1, act: kill },
    ],
    Array.from({ length: 501 }, () => ({ atMs: 1, act: kill })),
  ]) {
    const { acts: kept, seed, world: fresh } = ofActs(acts);
    assert.deepEqual([kept, seed, fresh.nowMs], [[], 5, 0], JSON.stringify(acts).slice(0, 80));
  }
  assert.equal(playerOf("seed=x&acts=[").seed, 7);
});

test("all golden scripts can be played, and the nodes do what the files say", () => {
  const names = readdirSync(SCRIPTS);
  assert.ok(names.length > 20);
  for (const name of names) {
    const lesson = new Lesson(readFileSync(new URL(name, SCRIPTS), "utf8"));
    lesson.goTo(lesson.length);
    assert.equal(lesson.isAsWritten, true, name);
    const { happenings } = lesson.scene;
    lesson.goTo(1);
    lesson.goTo(lesson.length);
    assert.deepEqual(lesson.scene.happenings, happenings, name);
  }
});

/** Plays an episode to its end. Returns its events and the last leader. */
function played(name: string) {
  const episode = EPISODES.find((each) => each.name === name);
  assert.ok(episode !== undefined, name);
  const player = new Player(episode.seed, episode.acts);
  player.goTo(episode.fromMs);
  const before = player.world.happenings.length;
  player.goTo(episode.untilMs);
  const { world } = player;
  assert.equal(world.violation, undefined);
  return { world, told: world.happenings.slice(before).map(({ what }) => what) };
}

test("each episode shows what it is called", () => {
  assert.equal(EPISODES.length, 6);
  const election = played("An election");
  assert.ok(election.told.some((what) => what.endsWith("leads in term 1.")));
  const split = played("A split vote");
  const standing = split.told.filter((what) => what.endsWith("asks for votes in term 1."));
  assert.equal(standing.length, 4);
  assert.match(split.world.headline, /leads in term 2/u);
  const late = played("Slow links");
  assert.equal(late.told.filter((what) => what.endsWith("asks for votes in term 1.")).length, 4);
  assert.ok(!late.told.some((what) => what.endsWith("leads in term 1.")));
  assert.equal(late.world.headline, "Node 1 leads in term 2.");
  const cut = played("A leader cut off");
  const texts = cut.world.nodes.map(({ entries }) => entries.map(({ text }) => text));
  assert.ok(cut.told.includes("Node 4 takes the write x = 2."));
  assert.ok(texts.every((each) => each.includes("x = 1") && !each.includes("x = 2")));
  const slow = played("A slow follower");
  assert.ok(slow.told.indexOf("Node 2 goes on.") > slow.told.indexOf("You paused node 2."));
  assert.equal(slow.world.nodes[1]?.commitIndex, 5);
  const dead = played("A leader dies");
  assert.equal(dead.world.nodes[3]?.role, "follower");
  assert.ok(dead.world.nodes[3]?.entries.some(({ text }) => text === "x = 1"));
  const reigns = dead.world.reigns.map(({ leader, term }) => `${leader} in ${term}`);
  assert.deepEqual(reigns, ["0 in 0", "4 in 1", "0 in 0", "1 in 2"]);
});
