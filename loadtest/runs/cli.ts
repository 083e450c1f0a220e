/**
 * Measures the CPU time of `raft-kv get`, and that of tool and node for the import of a snapshot of
 * Redis. Two builds take turns, so that both meet the same load of the machine.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { medianOf } from "../comparison/figures.ts";
import { count, path, program, refuseIfMissing } from "../options.ts";
import { type Cluster, createCluster } from "../processes/cluster.ts";
import { cpuMicrosOf } from "../processes/cpu-time.ts";
import { machineLine } from "../processes/machine.ts";
import { whyNoProgram } from "../processes/needs.ts";
import { outputOf } from "../processes/program.ts";
import { SERVER } from "../systems/systems.ts";

const VALUE_BYTES = 100;
const GETS_PER_ROUND = 7;
const LIMIT_SECONDS = 3_600;
/** Its last line has the user and system time of the command. */
const TIMED = 'input=$1; shift; "$@" < "$input" && times';

export const RUN = program({
  options: {
    keyCount: count("keys in the snapshot", 200_000),
    rounds: count("turns of each build", 3),
    beside: path("FILE", "the raft-kv.cjs of another build"),
  },
  run: async ({ keyCount, rounds, beside }) => {
    refuseIfMissing([whyNoProgram("bash")]);
    console.log(machineLine());
    const directory = mkdtempSync(join(tmpdir(), "raft-kv-commands-"));
    const snapshot = join(directory, "dump.rdb");
    const own: Round[] = [];
    const other: Round[] = [];
    try {
      writeFileSync(snapshot, snapshotOf(keyCount));
      for (let round = 0; round < rounds; round += 1) {
        own.push(await measure(SERVER, snapshot));
        if (beside !== undefined) other.push(await measure(beside, snapshot));
      }
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
    report("get", own, other, ({ get }) => get);
    report(`import --fast of ${keyCount} keys`, own, other, ({ tool, node }) => tool + node);
    report("  in the tool", own, other, ({ tool }) => tool);
    report("  in the node", own, other, ({ node }) => node);
    return 0;
  },
});

/** Milliseconds of CPU time. */
interface Round {
  readonly get: number;
  readonly tool: number;
  readonly node: number;
}

/** The keys have no order, as in a file of Redis. */
function snapshotOf(keyCount: number): Buffer {
  const records = Array.from({ length: keyCount }, (_, n) => {
    const key = `key:${Math.imul(n, 2_654_435_761) >>> 0}`;
    const lengths = String.fromCharCode(0x40, VALUE_BYTES);
    return `\0${String.fromCharCode(key.length)}${key}${lengths}${"".padEnd(VALUE_BYTES, key)}`;
  });
  return Buffer.from(`REDIS0004${records.join("")}\xff`, "latin1");
}

async function measure(script: string, snapshot: string): Promise<Round> {
  const cluster = await createCluster({ script, nodes: 1 });
  try {
    const { pid } = cluster.start(1);
    await cluster.settled();
    await cpuMsOf(cluster, ["put", "a", "1"]);
    const gets: number[] = [];
    while (gets.length < GETS_PER_ROUND) gets.push(await cpuMsOf(cluster, ["get", "a"]));
    const nodeMs = () => (cpuMicrosOf([pid]) ?? Number.NaN) / 1_000;
    const beforeMs = nodeMs();
    const tool = await cpuMsOf(cluster, ["import", "--fast"], snapshot);
    return { get: median(gets), tool, node: nodeMs() - beforeMs };
  } finally {
    cluster.dispose();
  }
}

async function cpuMsOf(cluster: Cluster, words: readonly string[], input = "/dev/null") {
  const target = ["--endpoint", cluster.node(1).client, "--timeout", "1m"];
  const command = [process.execPath, cluster.buildOf(1), ...words, ...target];
  const args = ["-c", TIMED, "bash", input, ...command];
  const output = await outputOf({ file: "bash", args, directory: tmpdir() }, LIMIT_SECONDS);
  const times = [...output.matchAll(/(\d+)m(\d+)[.,](\d{3})s/gu)].slice(-2);
  return times.reduce((sum, [, m, s, ms]) => sum + 60_000 * Number(m) + Number(`${s}${ms}`), 0);
}

function report(
  name: string,
  own: readonly Round[],
  other: readonly Round[],
  msOf: (round: Round) => number,
): void {
  const ms = median(own.map(msOf));
  const otherMs = median(other.map(msOf));
  const ratio = `, ${(ms / otherMs).toFixed(2)} times the ${otherMs} ms of the other build`;
  console.log(`${name}: ${ms} ms of CPU${other.length > 0 ? ratio : ""}`);
}

function median(values: readonly number[]): number {
  return Math.round(medianOf(values) ?? Number.NaN);
}
