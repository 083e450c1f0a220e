/**
 * A job queue on servers that are killed one after the other. Its program adds jobs and does them
 * (test/real/libraries/jobs.mjs); each job that was acknowledged must be done.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { SeededRandom } from "../../../../raft/index.ts";
import { until } from "../../support/cluster-process.ts";
import type { Servers, WithServers } from "./servers.ts";

export interface QueueOptions {
  /** The command that starts the program, without the ports of the nodes. */
  readonly command: readonly string[];
  readonly servers: WithServers;
  /**
   * "busy": each kill comes while jobs are added and done. "calm": a while after they were added,
   * so that a short run seldom waits the minutes until some libraries find an interrupted job.
   */
  readonly moment: "busy" | "calm";
  readonly jobs: number;
  readonly kills: number;
  readonly seed: number;
  readonly onKill?: (id: number, done: number) => void;
}

export interface QueueReport {
  /** The number of jobs that were acknowledged. */
  readonly added: number;
  /** Jobs that were acknowledged and never done. */
  readonly missing: readonly string[];
  /** How many times a job was done again. */
  readonly again: number;
}

/** With a killed node, and on a slow machine. */
const START_MS = 120_000;
/** The time between the return of a node and the next kill. */
const CALM_MS_MIN = 500;
const CALM_MS_SPREAD = 2_000;
/** Jobs that were lost are never done, so no kill waits longer for them. */
const PACE_MS_MAX = 15_000;
const DEAD_MS_SPREAD = 1_500;

export function runQueue(options: QueueOptions): Promise<QueueReport> {
  return options.servers((servers) => useQueue(servers, options));
}

async function useQueue(servers: Servers, options: QueueOptions): Promise<QueueReport> {
  const { command, moment, jobs, kills, seed, onKill } = options;
  const [file = "", ...words] = command;
  const child = spawn(file, [...words, ...servers.ports], { stdio: ["pipe", "pipe", "inherit"] });
  const kill = (): boolean => child.kill("SIGKILL");
  process.once("exit", kill);
  const added = new Set<string>();
  const done = new Map<string, number>();
  createInterface(child.stdout).on("line", (line) => {
    const [what, id = ""] = line.split(" ");
    if (what === "added") added.add(id);
    if (what === "done") done.set(id, (done.get(id) ?? 0) + 1);
  });
  const closed = once(child, "close");
  const random = new SeededRandom(seed);
  const share = Math.ceil(jobs / Math.max(1, kills));
  if (kills === 0) child.stdin.write(`${share}\n`);
  for (let round = 0; round < kills; round += 1) {
    const calmMs = CALM_MS_MIN + random.below(CALM_MS_SPREAD);
    if (moment === "busy") await sleep(calmMs);
    const id = await servers.choose(random);
    // The kills keep pace with the work, so that the last jobs meet some, too.
    const enough = moment === "busy" ? round * share + random.below(Math.ceil(share / 2)) : 0;
    const before = done.size;
    const lateMs = performance.now() + PACE_MS_MAX;
    child.stdin.write(`${share}\n`);
    await until({ what: "the queue does jobs", limitMs: START_MS }, () => {
      const isTime = done.size > before && (done.size >= enough || performance.now() > lateMs);
      return isTime || child.exitCode !== null ? true : undefined;
    });
    if (moment === "calm") await sleep(calmMs);
    onKill?.(id, done.size);
    await servers.crash(id, random.below(DEAD_MS_SPREAD));
  }
  child.stdin.end();
  const [code] = await closed;
  process.removeListener("exit", kill);
  if (code !== 0) throw new Error(`${command.join(" ")} ended with code ${code}`);
  return {
    added: added.size,
    missing: [...added].filter((id) => !done.has(id)),
    again: [...done.values()].reduce((sum, times) => sum + times - 1, 0),
  };
}
