/**
 * Runs clients that overload the leader of a real cluster, each program for some seconds. Normal
 * clients measure the effect on others.
 */
import assert from "node:assert/strict";
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { onOff, program, text, UsageError } from "../../../loadtest/options.ts";
import { residentBytesOf } from "../../../loadtest/processes/cpu-time.ts";
import { type Cluster, PATIENCE_MS, ROOT, until, withCluster } from "../support/cluster-process.ts";
import { secured } from "../support/secured.ts";
import type { Waited } from "./abuse/healthy-clients.ts";
import { PROGRAMS, type Program } from "./abuse/programs.ts";
import { Target } from "./abuse/target.ts";
import { ANY_SPEED } from "./this-machine.ts";

const LIVEZ_MS = 100;
/** The limit for the growth of the leader's memory. */
const GROWTH_MIB = 512;
/** The loss of a leader is only noticed after this time. */
const AFTERMATH_MS = 1_500;
/**
 * The limit for the longest turn of the event loop, without the time in which its thread was not
 * scheduled.
 */
const TURN_MS = 50;
/**
 * The latency may always reach this value, even if it is more than twice the usual one, because the
 * disk alone can cause that.
 */
const WAIT_MS = 25;
const USUAL_MS = 5_000;
/** On a busy machine, the healthy clients may need most of that time to start. */
const USUAL_ANSWERS_MIN = 100;
const USUAL_TRIES_MAX = 12;
const HEALTHY = fileURLToPath(new URL("abuse/healthy-clients.ts", import.meta.url));
const LOOP_PROBE = join(ROOT, "dist", "loadtest", "loop-probe.js");

interface Outcome extends Waited {
  readonly name: string;
  /** The latency of the same clients before the overload. */
  readonly usualMs: number;
  readonly turnMs: number;
  readonly elections: number;
  readonly growthMib: number;
}

async function abuse(cluster: Cluster, { name, prepare, run }: Program): Promise<Outcome> {
  await prepare?.(new Target(cluster.urlOf((await cluster.settled()).nodeId)));
  const before = await cluster.settled();
  const { pid } = cluster.process(before.nodeId);
  const healthy = fork(
    HEALTHY,
    cluster.nodes.map(({ id }) => cluster.urlOf(id)),
  );
  const usualMs = await usualWait(healthy);
  await longestTurn(cluster, before.nodeId);
  const startBytes = residentBytesOf(pid) ?? 0;
  let mostBytes = startBytes;
  const watch = setInterval(() => {
    mostBytes = Math.max(mostBytes, residentBytesOf(pid) ?? 0);
  }, 100);
  try {
    await run(new Target(cluster.urlOf(before.nodeId)));
    await pause(AFTERMATH_MS);
    const answers = await waited(healthy);
    const turnMs = await longestTurn(cluster, before.nodeId);
    cluster.assertAlive();
    const { term } = await cluster.settled();
    const growthMib = (mostBytes - startBytes) / 1024 / 1024;
    return { name, ...answers, usualMs, turnMs, elections: term - before.term, growthMib };
  } finally {
    clearInterval(watch);
    healthy.disconnect();
  }
}

async function usualWait(healthy: ChildProcess): Promise<number> {
  for (let tries = 0; tries < USUAL_TRIES_MAX; tries += 1) {
    await pause(USUAL_MS);
    const { p99Ms, count } = await waited(healthy);
    if (count >= USUAL_ANSWERS_MIN) return p99Ms;
  }
  throw new Error("the healthy clients get too few answers even before the overload");
}

/** Resolves with the measurements since the previous call. */
async function waited(healthy: ChildProcess): Promise<Waited> {
  const told = once(healthy, "message");
  healthy.send("how long?");
  const [answer]: Waited[] = await told;
  assert.ok(answer !== undefined);
  return answer;
}

/** Returns the longest turn of a node's event loop since the last call. */
async function longestTurn(cluster: Cluster, id: number): Promise<number> {
  const service = cluster.process(id);
  service.signal("SIGUSR2");
  const line = await until({ what: `node ${id} reports its turns`, limitMs: PATIENCE_MS }, () => {
    const index = service.lines.findLastIndex((text) => text.includes('"probe":"loop"'));
    return index < 0 ? undefined : service.takeLine(index);
  });
  return JSON.parse(line).longestMs;
}

function problemsOf(outcome: Outcome, isTimed: boolean): readonly string[] {
  const { name, livezMs, turnMs, elections, growthMib, p99Ms, usualMs, failed } = outcome;
  const problems: string[] = [];
  if (failed > 0) problems.push(`${name}: ${failed} requests of healthy clients were not done`);
  if (isTimed && p99Ms > Math.max(WAIT_MS, 2 * usualMs)) {
    problems.push(
      `${name}: healthy clients waited ${p99Ms.toFixed(0)} ms, not ${usualMs.toFixed(0)}`,
    );
  }
  if (elections > 0) problems.push(`${name}: ${elections} elections`);
  if (livezMs < 0) problems.push(`${name}: /livez was not answered`);
  if (isTimed && livezMs > LIVEZ_MS) problems.push(`${name}: /livez took ${livezMs.toFixed(0)} ms`);
  if (isTimed && turnMs > TURN_MS) problems.push(`${name}: a turn of ${turnMs.toFixed(0)} ms`);
  if (growthMib > GROWTH_MIB) problems.push(`${name}: ${growthMib.toFixed(0)} MiB more memory`);
  return problems;
}

function describe(outcome: Outcome): string {
  const { name, livezMs, turnMs, elections, growthMib, p99Ms, usualMs } = outcome;
  const livez = `/livez at most ${livezMs.toFixed(0).padStart(4)} ms`;
  const turn = `longest turn ${turnMs.toFixed(0).padStart(4)} ms`;
  const rest = `elections ${elections}, memory +${growthMib.toFixed(0)} MiB`;
  const others = `others' p99 ${p99Ms.toFixed(0).padStart(3)} ms (usually ${usualMs.toFixed(0)})`;
  return `${name.padEnd(31)} ${others}, ${livez}, ${turn}, ${rest}`;
}

export const RUN = program({
  details:
    "Ends with code 1 when a program costs the leader its place, makes a node answer " +
    "/livez late or healthy clients wait twice as long as before it, holds up the " +
    "leader's event loop, or makes its memory grow without bound.",
  options: {
    only: text("NAME", "only programs with this in their names (all)"),
    tls: onOff("speak TLS"),
    anySpeed: ANY_SPEED,
  },
  run: async ({ only = "", tls, anySpeed }) => {
    const programs = PROGRAMS.filter(({ name }) => name.includes(only));
    if (programs.length === 0) throw new UsageError(`no program is named "${only}"`);
    const problems: string[] = [];
    const nodeFlags = ["--import", LOOP_PROBE];
    await withCluster({ nodes: 3, nodeFlags, ...(tls ? secured() : {}) }, async (cluster) => {
      for (const each of programs) {
        const outcome = await abuse(cluster, each);
        console.log(describe(outcome));
        problems.push(...problemsOf(outcome, !anySpeed));
      }
    });
    for (const problem of problems) console.error(`VIOLATED: ${problem}`);
    return problems.length === 0 ? 0 : 1;
  },
});
