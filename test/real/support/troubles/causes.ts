/** Causes problems on nodes, and reads the reports about them. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { type Cluster, PATIENCE_MS, serverScript, until } from "../cluster-process.ts";
import { PeerNetwork } from "../proxy/peer-network.ts";
import { hasPromtool, type Scrape, silenceOf } from "./alerts.ts";

/** Returns the codes of the findings of `raft-kv doctor`. */
function doctor(endpoints: readonly string[], env: NodeJS.ProcessEnv): Promise<readonly string[]> {
  const args = [serverScript(), "doctor", "-o", "json", "-e", endpoints.join()];
  return new Promise((resolve, reject) => {
    execFile(
      process.execPath,
      args,
      { env: { ...process.env, ...env } },
      (_error, output, said) => {
        // The command exits with an error if it has findings.
        if (output === "") reject(new Error(said));
        else resolve(JSON.parse(output).findings.map(({ code }: { code: string }) => code));
      },
    );
  });
}

/** Waits until the doctor reports this code. Returns all codes of that report. */
export async function complains(
  endpoints: readonly string[],
  code: string,
  env: NodeJS.ProcessEnv = {},
): Promise<readonly string[]> {
  let found: readonly string[] = [];
  const what = `raft-kv doctor finds ${code}`;
  // Each check starts a process.
  const patience = { what, limitMs: 2 * PATIENCE_MS, everyMs: 1_000 };
  try {
    await until(patience, async () => {
      found = await doctor(endpoints, env);
      return found.includes(code) || undefined;
    });
    return found;
  } catch (error) {
    throw new Error(`${error}, but ${found.join(", ") || "nothing"}`, { cause: error });
  }
}

/** Like Prometheus, this takes a refusal for a node that is down. */
async function scrape(endpoint: string, token: string | undefined): Promise<Scrape> {
  const headers = token === undefined ? {} : { Authorization: `Bearer ${token}` };
  const answer = await fetch(`http://${endpoint}/metrics`, { headers }).catch(() => undefined);
  const text = await answer?.text();
  return answer?.ok === true ? text : undefined;
}

export function scrapeAll({ endpoints }: Cluster, token?: string): Promise<readonly Scrape[]> {
  return Promise.all(endpoints.map((endpoint) => scrape(endpoint, token)));
}

/** Waits until the alert would fire for the nodes' current metrics. */
export async function alerts(
  cluster: Cluster,
  before: readonly Scrape[],
  alert: string,
  scrapeNow = () => scrapeAll(cluster),
): Promise<void> {
  if (!hasPromtool) return;
  let silence: string | undefined;
  try {
    await until({ what: `${alert} fires`, limitMs: PATIENCE_MS, everyMs: 500 }, async () => {
      const now = await scrapeNow();
      silence = silenceOf(
        alert,
        now.map((within, at) => ({ before: before[at], within })),
      );
      return silence === undefined || undefined;
    });
  } catch (error) {
    throw new Error(`${error}\n${silence}`, { cause: error });
  }
}

/** Creates a network between the nodes, which exists as long as the test. */
export function networkFor(context: Pick<TestContext, "after">) {
  const network = new PeerNetwork();
  context.after(() => network.close());
  const standBefore = (id: number, listen: string, port: number): Promise<string> =>
    network.standBefore(id, listen, port);
  return { network, standBefore };
}

/** Creates a build whose wall clock is ahead by `aheadMs`. */
export function buildWithClock(directory: string, aheadMs: number): string {
  const path = join(directory, "clock.cjs");
  const script = `
    const now = Date.now;
    Date.now = () => now() + ${aheadMs};
    require(${JSON.stringify(serverScript())});`;
  writeFileSync(path, script);
  return path;
}

/**
 * Creates a build for a single node whose clock is `factor` times as fast. What happens every
 * second, or more rarely, happens ten times as often.
 */
export function buildWithFastClock(directory: string, factor: number): string {
  const path = join(directory, "fast.cjs");
  const script = `
    const now = performance.now.bind(performance);
    performance.now = () => ${factor} * now();
    const every = setInterval;
    globalThis.setInterval = (run, ms) => every(run, ms >= 1_000 ? ms / 10 : ms);
    require(${JSON.stringify(serverScript())});`;
  writeFileSync(path, script);
  return path;
}

/** Returns a directory that is removed after the test. */
export function directoryFor(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-troubles-"));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}
