/** Builds and runs the program that uses a cluster by etcd's own client for Go. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import * as z from "zod";
import { findProgram, outputOf } from "../../../../loadtest/processes/program.ts";

const SOURCE = fileURLToPath(new URL("clientv3", import.meta.url));
const BUILD_LIMIT_SECONDS = 600;

/** These must be zero. */
const violationsSchema = z.object({
  sharedLocks: z.number(),
  sharedTerms: z.number(),
  lostSessions: z.number(),
  wrongSums: z.number(),
  missedEvents: z.number(),
  watchFailures: z.number(),
});

const findingsSchema = z.object({
  ...violationsSchema.shape,
  locks: z.number(),
  terms: z.number(),
  transfers: z.number(),
  writes: z.number(),
  errors: z.number(),
  longestGapMs: z.number(),
});

export type Findings = z.infer<typeof findingsSchema>;

export function violationsIn(findings: Findings): readonly string[] {
  return Object.entries(violationsSchema.parse(findings)).flatMap(([name, count]) =>
    count === 0 ? [] : [`${name}: ${count}`],
  );
}

export function hasGo(): boolean {
  return findProgram("go") !== undefined;
}

/** Returns the program, in `directory`. */
export async function buildClient(directory: string): Promise<string> {
  const file = join(directory, "clientv3");
  const args = ["build", "-o", file, "."];
  await outputOf({ file: "go", args, directory: SOURCE }, BUILD_LIMIT_SECONDS);
  return file;
}

export interface RunningClient {
  /** Resolves with the longest pause between two writes since the last call. */
  pauseMs(): Promise<number>;
  /** Ends its work, and resolves with what it has found. */
  finish(): Promise<Findings>;
}

/** Resolves once it works. A `calm` one only writes. */
export async function startClient(
  file: string,
  endpoints: readonly string[],
  isCalm = false,
): Promise<RunningClient> {
  const args = ["-endpoints", endpoints.join(","), ...(isCalm ? ["-calm"] : [])];
  // The client logs each request that it repeats.
  const env = { ...process.env, ETCD_CLIENT_DEBUG: "fatal" };
  const child = spawn(file, args, { env, stdio: ["pipe", "pipe", "inherit"] });
  const kill = (): boolean => child.kill("SIGKILL");
  process.once("exit", kill);
  const ended = new Promise<number | null>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", resolve);
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const next = async (): Promise<string> => {
    const { value, done } = await lines.next();
    if (done !== true) return value;
    throw new Error(`${file} ended with code ${await ended}`);
  };
  await next();
  return {
    pauseMs: async () => {
      child.stdin.write("\n");
      return Number(await next());
    },
    finish: async () => {
      child.stdin.end();
      const findings = findingsSchema.parse(JSON.parse(await next()));
      await ended;
      process.removeListener("exit", kill);
      return findings;
    },
  };
}
