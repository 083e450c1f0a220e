/**
 * Sends requests over HTTP with autocannon or the TypeScript client, in a separate process. The
 * same process serves a whole run, so its code is compiled after the first seconds, and neither the
 * measurements nor the status requests run between two requests. A worker thread of autocannon
 * would start without compiled code in every round.
 *
 * All requests of a round are built before it begins, so that choosing keys takes no time during
 * the measurement.
 */
import { pathToFileURL } from "node:url";
import autocannon from "autocannon";
import { keyChooser, seededRandom } from "./key-space.ts";
import { type Load, type Outcome, type Shot, shotSchema } from "./load.ts";
import { timeWork } from "./queue-work.ts";
import { httpRequest } from "./requests.ts";

/**
 * The number of requests built for a round, over all connections. They repeat when all are sent.
 */
const REQUESTS_MAX = 32_768;
const REQUEST_BYTES_MAX = 64 * 1024 * 1024;
/** The interval at which autocannon checks whether it should stop. */
const SAMPLE_MS = 100;
/** With fewer jobs, the start of the workers would decide the speed. */
const JOBS_MIN = 2_000;
const MIXED_WRITES = 0.1;

export function runDriver(): void {
  process.on("message", (message) => {
    const shot = shotSchema.parse(message);
    void (shot.load.via === "queue" ? runJobs(shot) : run(shot)).then((outcome) =>
      process.send?.(outcome),
    );
  });
  process.on("disconnect", () => process.exit(0));
  process.send?.("ready");
}

/** Returns a list of requests for each connection. */
function requestsOf({ load, seed }: Shot): autocannon.Request[][] {
  const { connections, keys, valueBytes, isSkewed = false } = load;
  const random = seededRandom(seed);
  const nextKey = keyChooser(isSkewed, keys, random);
  const nextLoad = (): Load => {
    if (load.operation !== "mixed") return load;
    return { ...load, operation: random() < MIXED_WRITES ? "write" : "read" };
  };
  const total = Math.min(REQUESTS_MAX, REQUEST_BYTES_MAX / (valueBytes + 256));
  const each = Math.ceil(total / connections);
  return Array.from({ length: connections }, () =>
    Array.from({ length: each }, () => httpRequest(nextLoad(), nextKey())),
  );
}

function quantilesOf(latenciesMs: number[]) {
  const sorted = latenciesMs.sort((a, b) => a - b);
  const quantile = (share: number): number =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
  return {
    p50Ms: quantile(0.5),
    p99Ms: quantile(0.99),
    p999Ms: quantile(0.999),
    maxMs: quantile(1),
  };
}

/** The latencies are those of `add`. */
async function runJobs({ address, client, seconds, requestsPerSecond }: Shot): Promise<Outcome> {
  const Client = client && (await import(pathToFileURL(client).href)).KvClient;
  const requests = Math.max(JOBS_MIN, Math.ceil(requestsPerSecond * seconds));
  const latenciesMs: number[] = [];
  const before = process.cpuUsage();
  const ms = await timeWork(address, requests, "live", {
    Client,
    onAdded: (one) => latenciesMs.push(one),
  });
  const { user, system } = process.cpuUsage(before);
  return {
    requests,
    seconds: ms / 1_000,
    ...quantilesOf(latenciesMs),
    failed: 0,
    clientMicros: user + system,
  };
}

function run(shot: Shot): Promise<Outcome> {
  const { address, load, seconds } = shot;
  const lists = requestsOf(shot);
  const latenciesMs: number[] = [];
  let startedAtMs = performance.now();
  let lastAtMs = startedAtMs;
  let requests = 0;
  return new Promise((resolve, reject) => {
    const instance = autocannon(
      {
        url: `http://${address}`,
        connections: load.connections,
        pipelining: load.pipeline,
        sampleInt: SAMPLE_MS,
        duration: seconds,
        setupClient: (client) => client.setRequests(lists.pop() ?? []),
      },
      (error, { errors, non2xx }) => {
        if (error) return reject(error);
        resolve({
          requests,
          seconds: (lastAtMs - startedAtMs) / 1_000,
          ...quantilesOf(latenciesMs),
          failed: errors + non2xx,
        });
      },
    );
    // By now all connections are open and all requests are built.
    startedAtMs = performance.now();
    const hasAnswered = new WeakSet<autocannon.Client>();
    instance.on("response", (client, _status, _bytes, responseMs) => {
      requests += 1;
      lastAtMs = performance.now();
      // A connection sends its first request before the next connection is set up. So only the
      // later responses show how long the server took.
      if (hasAnswered.has(client)) latenciesMs.push(responseMs);
      else hasAnswered.add(client);
    });
  });
}
