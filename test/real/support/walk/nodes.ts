/** The nodes of docs/three-machines.md, which are started and asked by the blocks of that page. */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { canRun } from "../programs.ts";
import { pageOf } from "../snippets.ts";
import type { Machines } from "./machines.ts";

export const FIRST: readonly number[] = [1, 2, 3];
export const { block, untyped } = pageOf("docs/three-machines.md");
export const VARIABLES = block("export RAFT_KV_ENDPOINTS");
export const SERVER = block("--id $ID --cluster");
export const CERTIFICATES = block("for ID in 1 2 3");
export const REDIS = block("redis-cli");
export const ETCD = block("etcdctl");

export const has = (program: string): boolean => canRun("which", program);

/** Returns the first match in the output of a command, which must have one. */
export function partOf(printed: string, wanted: RegExp): string {
  return wanted.exec(printed)?.[0] ?? assert.fail(`${wanted} is not in:\n${printed}`);
}

export class Nodes {
  readonly #machines: Machines;
  readonly #processes = new Map<number, ChildProcess>();

  constructor(machines: Machines) {
    this.#machines = machines;
  }

  /** Copies a file or folder of the first machine. */
  copyTo(id: number, name: string): void {
    const at = (machine: number): string => join(this.#machines.folder(machine), name);
    if (id !== 1) cpSync(at(1), at(id), { recursive: true });
  }

  start(id: number, command: string): void {
    this.copyTo(id, "secrets");
    const settings = block("cat > node.json").replace("ID=1", `ID=${id}`);
    this.#processes.set(id, this.#machines.start(id, `${settings}exec ${command}`));
  }

  async stop(id: number, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const node = this.#processes.get(id) ?? assert.fail(`node ${id} was never started`);
    assert.ok(node.kill(signal), `node ${id} runs`);
    await once(node, "exit");
  }

  /** Adds a member, and starts its node with the line that `member add` prints. */
  async add(id: number): Promise<void> {
    const command = block("member add").replaceAll("4", `${id}`);
    this.start(id, partOf(await this.#machines.run(VARIABLES + command), /raft-kv join .*/u));
    await this.assertServes(id);
  }

  /** Asks the Redis and etcd ports of a node for the key that the page writes over HTTP. */
  async assertServes(id: number): Promise<void> {
    const ask = (text: string): Promise<string> =>
      this.#machines.runUntil(text.replace(/10\.0\.0\.\d/u, `10.0.0.${id}`), /by HTTP/u);
    if (has("redis-cli")) await ask(REDIS.replace(/set .*/u, "get shop/first"));
    if (has("etcdctl")) await ask(ETCD);
  }
}
