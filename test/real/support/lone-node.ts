/** A cluster of one node, for tests that choose how its process is launched. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { PATIENCE_MS, serverScript, until } from "./cluster-process.ts";

/** `launcher` ends with Node.js and its flags. */
export function start(context: TestContext, launcher: readonly string[], words: readonly string[]) {
  const [program = "", ...flags] = launcher;
  const child = spawn(program, [...flags, serverScript(), ...words]);
  const ended = once(child, "close").then(([code]) => code);
  context.after(() => child.kill("SIGKILL") && ended);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (bytes) => {
      output += bytes;
    });
  }
  const says = (what: string) =>
    until({ what, limitMs: PATIENCE_MS }, async () => output.includes(what) || undefined);
  return { child, ended, says, output: () => output };
}

export async function singleNode(home: string) {
  const [peer, client, redis] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const data = mkdtempSync(join(home, "data-"));
  const ports = ["--cluster", `1=${peer}/${client}`, "--redis-listen", `${redis}`];
  const words = ["server", "--id", "1", "--data", data, ...ports];
  return { words, data, peer: `${peer}`, redis: `${redis}`, url: `http://${client}` };
}
