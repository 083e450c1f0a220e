/**
 * Runs the programs that generate load: redis-benchmark, etcd's benchmark, and autocannon for
 * everything that speaks HTTP (driver.ts). All compared systems get their load from the same
 * program. The output of each program becomes an `Outcome`.
 *
 * autocannon runs for a given time, the others for a given number of requests, which is calculated
 * from the speed of the previous run.
 */
import { tmpdir } from "node:os";
import { keyName } from "../loads/key-space.ts";
import { type Load, type Outcome, outcomeSchema, type Shot } from "../loads/load.ts";
import { whyNoProgram } from "../processes/needs.ts";
import { findProgram, outputOf } from "../processes/program.ts";
import { startHelper } from "../systems/helpers.ts";

/**
 * A client that takes this many times longer than expected is stopped, so that it cannot block the
 * benchmark.
 */
const PATIENCE = 10;
const PATIENCE_SECONDS = 30;
const ETCD_KEY_BYTES = 16;

/** The directory of etcd's programs, if they are not in the PATH. */
export interface Places {
  readonly etcd: string | undefined;
}

export class Clients {
  readonly #places: Places;
  #driver: Driver | undefined;

  constructor(places: Places = { etcd: undefined }) {
    this.#places = places;
  }

  /** Returns why this machine cannot generate a load, or undefined if it can. */
  whyMissing({ via }: Pick<Load, "via">): string | undefined {
    return isOfDriver(via) ? undefined : whyNoProgram(...this.#programFor(via));
  }

  async fire(shot: Shot): Promise<Outcome> {
    const { via } = shot.load;
    if (isOfDriver(via)) {
      this.#driver ??= new Driver();
      return await this.#driver.fire(shot);
    }
    const file = findProgram(...this.#programFor(via));
    if (file === undefined) throw new Error(`there is no client for ${via}`);
    const limit = shot.seconds * PATIENCE + PATIENCE_SECONDS;
    const command = { file, args: argumentsFor(shot), directory: tmpdir() };
    return readOutcome(shot.load, await outputOf(command, limit));
  }

  end(): void {
    this.#driver?.end();
  }

  #programFor(via: "redis" | "grpc"): Parameters<typeof whyNoProgram> {
    return via === "redis" ? ["redis-benchmark"] : ["benchmark", this.#places.etcd];
  }
}

function isOfDriver(via: Load["via"]): via is "http" | "gateway" | "queue" {
  return via === "http" || via === "gateway" || via === "queue";
}

/** The process that runs `driver.ts`. It handles one shot at a time. */
class Driver {
  readonly #service = startHelper("driver");
  readonly #ready: Promise<void>;
  #answer: ((outcome: Outcome) => void) | undefined = undefined;

  constructor() {
    this.#ready = new Promise((resolve) => {
      this.#service.onMessage((message) => {
        if (message === "ready") resolve();
        else this.#answer?.(outcomeSchema.parse(message));
      });
    });
  }

  async fire(shot: Shot): Promise<Outcome> {
    const died = this.#service.exited.then(() => {
      throw new Error(`the driver died:\n${this.#service.lastWords()}`);
    });
    const answered = new Promise<Outcome>((resolve) => {
      this.#answer = resolve;
    });
    await Promise.race([this.#ready, died]);
    this.#service.send(shot);
    return await Promise.race([answered, died]);
  }

  end(): void {
    this.#service.signal("SIGKILL");
  }
}

function argumentsFor(shot: Shot): readonly string[] {
  return shot.load.via === "redis" ? forRedisBenchmark(shot) : forEtcdBenchmark(shot);
}

function requestsOf({ load, seconds, requestsPerSecond }: Shot): number {
  const atOnce = load.connections * load.pipeline;
  return Math.max(atOnce, Math.ceil(requestsPerSecond * seconds));
}

function forRedisBenchmark(shot: Shot): readonly string[] {
  const { operation, connections, pipeline, valueBytes, keys, command } = shot.load;
  const [host = "", port = ""] = shot.address.split(":");
  return [
    "-h",
    host,
    "-p",
    port,
    "-n",
    String(requestsOf(shot)),
    "-c",
    String(connections),
    "-P",
    String(pipeline),
    "-r",
    String(keys),
    "-d",
    String(valueBytes),
    ...(command ?? ["-t", operation === "write" ? "set" : "get"]),
  ];
}

/** Clients share a connection in the number that others pipeline. */
function forEtcdBenchmark(shot: Shot): readonly string[] {
  const { operation, connections, pipeline, valueBytes, keys } = shot.load;
  const clients = connections * pipeline;
  const sizes = ["--key-size", String(ETCD_KEY_BYTES), "--val-size", String(valueBytes)];
  const total = ["--total", String(requestsOf(shot))];
  const common = [
    "--endpoints",
    shot.address
      .split(",")
      .map((each) => `http://${each}`)
      .join(),
    "--conns",
    String(connections),
    "--clients",
    String(clients),
    "--precise",
  ];
  // This client reads the same key again and again.
  if (operation === "read") return [...common, "range", keyName(0), ...total];
  const command = operation === "transaction" ? "txn-put" : "put";
  return [...common, command, ...sizes, ...total, "--key-space-size", String(keys)];
}

export function readOutcome({ via }: Load, text: string): Outcome {
  return via === "redis" ? readRedisBenchmark(text) : readEtcdBenchmark(text);
}

/** redis-benchmark prints hundredths of a second, and rounds less than half of one to 0. */
const SECONDS_MIN = 0.005;

/** redis-benchmark exits with an error if a reply is an error, so no request has failed here. */
function readRedisBenchmark(text: string): Outcome {
  const summary = find(text, /latency summary \(msec\):\s+avg.+\n([\d. ]+)/u);
  const [, , p50, , p99, max] = summary.trim().split(/\s+/u).map(Number);
  const shares = [...text.matchAll(/^([\d.]+)% <= ([\d.]+) milliseconds/gmu)];
  const p999 = shares.find(([, share]) => Number(share) >= 99.9)?.[2] ?? max;
  return {
    requests: Number(find(text, /(\d+) requests completed in/u)),
    seconds: Math.max(SECONDS_MIN, Number(find(text, /requests completed in ([\d.]+) seconds/u))),
    p50Ms: Number(p50),
    p99Ms: Number(p99),
    p999Ms: Number(p999),
    maxMs: Number(max),
    failed: 0,
  };
}

function readEtcdBenchmark(text: string): Outcome {
  const seconds = Number(find(text, /Total:\s+([\d.e-]+) secs/u));
  return {
    requests: Math.round(Number(find(text, /Requests\/sec:\s+([\d.]+)/u)) * seconds),
    seconds,
    p50Ms: latencyMs(text, 50),
    p99Ms: latencyMs(text, 99),
    p999Ms: latencyMs(text, 99.9),
    maxMs: slowestMs(text),
    failed: [...text.matchAll(/^\s+\[(\d+)\]\s/gmu)].reduce((sum, [, n]) => sum + Number(n), 0),
  };
}

/**
 * Returns a percentile of a report. It omits those that are zero, and the last one if there were
 * few requests. The slowest request replaces that.
 */
function latencyMs(report: string, share: number): number {
  const lines = [...report.matchAll(/^\s+([\d.]+)% in ([\d.e-]+) secs/gmu)];
  const next = lines.find(([, each]) => Number(each) >= share);
  if (next === undefined) return slowestMs(report);
  return Number(next[1]) === share ? Number(next[2]) * 1_000 : 0;
}

function slowestMs(report: string): number {
  return Number(find(report, /Slowest:\s+([\d.e-]+) secs/u)) * 1_000;
}

function find(text: string, pattern: RegExp): string {
  const found = pattern.exec(text)?.[1];
  if (found === undefined) throw new Error(`${pattern} is not in what a client said:\n${text}`);
  return found;
}
