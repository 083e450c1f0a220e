/**
 * Starts the helpers of a run, such as the processes of the skeleton. Each process runs this
 * program with another first argument.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { writeByRedis } from "../loads/redis-writes.ts";
import { freePorts } from "../processes/free-ports.ts";
import { ServiceProcess } from "../processes/service-process.ts";
import { until } from "../processes/until.ts";
import type { System } from "./systems.ts";

const MAIN = fileURLToPath(new URL("main.js", import.meta.url));
const START_LIMIT_MS = 30_000;

export function startHelper(name: string, ...args: readonly string[]): ServiceProcess {
  return new ServiceProcess({ name, script: MAIN, args: [name, ...args] });
}

/** Its files are in the same temporary directory as those of a cluster. */
export async function startSkeleton(): Promise<System> {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-skeleton-"));
  const [port = 0, redisPort = 0, ...followerPorts] = await freePorts(4);
  const followers = followerPorts.map((each) =>
    startHelper("skeleton-follower", String(each), join(directory, `follower-${each}`)),
  );
  await Promise.all(
    followers.map((each) => new Promise<void>((done) => each.onMessage(() => done()))),
  );
  const ports = [port, redisPort].map(String);
  const file = join(directory, "leader");
  const leader = startHelper("skeleton-leader", ...ports, file, ...followerPorts.map(String));
  const http = `127.0.0.1:${port}`;
  const redis = `127.0.0.1:${redisPort}`;
  await answers(leader, http);
  const services = [leader, ...followers];
  return {
    pids: () => services.map(({ pid }) => pid),
    assertAlive: () => {
      for (const service of services) assertRunning(service);
    },
    address: async (via) => (via === "redis" ? redis : http),
    fill: async (keys, valueBytes) => {
      await writeByRedis({ address: redis, count: keys, valueBytes });
    },
    end: () => {
      for (const service of services) service.signal("SIGKILL");
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

function assertRunning(service: ServiceProcess): void {
  if (!service.isRunning) throw new Error(`${service.name} died:\n${service.lastWords()}`);
}

async function answers(service: ServiceProcess, address: string): Promise<void> {
  const patience = { what: `the ${service.name} answers`, limitMs: START_LIMIT_MS };
  await until(patience, async () => {
    assertRunning(service);
    const answer = await fetch(`http://${address}/v1/kv/a`).catch(() => undefined);
    return answer?.ok === true ? true : undefined;
  });
}
