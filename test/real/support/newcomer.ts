/**
 * A new user, who starts a cluster with `raft-kv dev` and types commands from the documents. Only
 * the ports differ.
 */
import { execFile, spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { PATIENCE_MS, ROOT, serverScript } from "./cluster-process.ts";
import { skipWithoutProgram } from "./programs.ts";

/** The value for the `skip` option of a test. */
export const skip = skipWithoutProgram("curl");
export const START = "npm ci && npm start";
const NODES = [1, 2, 3];

export interface Newcomer {
  /** The directory for the user's files. */
  readonly directory: string;
  readonly cluster: ReturnType<typeof spawn>;
  /** Returns a text from a document with the ports of this cluster. */
  moved(text: string): string;
  /** Resolves with everything that a user would see, including error output. */
  type(...command: readonly [string, ...string[]]): Promise<string>;
}

/** Resolves when the cluster is up. It is removed when the test ends. */
export async function newcomer(context: TestContext): Promise<Newcomer> {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-newcomer-"));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  // Without this, curl would show a progress bar, because its output is not a terminal.
  writeFileSync(join(directory, ".curlrc"), "silent\nshow-error\n");
  const ports = await freePorts(2 * NODES.length);
  const cluster = await startCluster(directory, ports);
  context.after(() => cluster.kill("SIGKILL"));
  return {
    directory,
    cluster,
    moved: (text) => portsMoved(text, ports),
    type: (...command) => type(command, directory),
  };
}

function portsMoved(text: string, ports: readonly number[]): string {
  return NODES.reduce((moved, id) => moved.replaceAll(`:800${id}`, `:${ports[id - 1]}`), text);
}

function type(
  [program, ...args]: readonly [string, ...string[]],
  directory: string,
): Promise<string> {
  const env = { ...process.env, RAFT_KV_DATA: directory, CURL_HOME: directory };
  return new Promise((resolve, reject) => {
    execFile(
      program,
      args,
      { cwd: ROOT, env, timeout: PATIENCE_MS },
      (error, output, complaints) => {
        if (error === null) resolve(`${(output + complaints).trimEnd()}\n`);
        else reject(new Error(`${args.join(" ")}: ${error.message}\n${output}`));
      },
    );
  });
}

async function startCluster(directory: string, ports: readonly number[]) {
  const members = NODES.map((id) => `${id}=127.0.0.1:${ports[id + 2]}/127.0.0.1:${ports[id - 1]}`);
  const args = [serverScript(), "dev", "--data", directory, "--cluster", members.join(",")];
  const cluster = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
  let output = "";
  const isUp = new Promise<void>((resolve, reject) => {
    cluster.stdout.on("data", (chunk: Buffer) => {
      output += chunk.toString();
      if (output.includes("raft-kv is up")) resolve();
    });
    cluster.once("close", () => reject(new Error(`the cluster ended:\n${output}`)));
  });
  await isUp;
  return cluster;
}
