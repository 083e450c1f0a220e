/**
 * The nodes of docs/three-machines.md, which are installed, started and asked by the blocks of that
 * page. Each machine has `/etc` and `/var` in its folder, and this class stands in for systemd.
 */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { cpSync, readFileSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { ROOT } from "../cluster-process.ts";
import { canRun } from "../programs.ts";
import { pageOf } from "../snippets.ts";
import type { Machines } from "./machines.ts";

export const FIRST: readonly number[] = [1, 2, 3];
export const { block, inline, untyped } = pageOf("docs/three-machines.md");
export const VARIABLES = block("export RAFT_KV_ENDPOINTS");
export const CERTIFICATES = block("for ID in 1 2 3");
export const SETTINGS = block("cat > /etc/raft-kv/node.json");
export const REDIS = block("redis-cli");
export const ETCD = block("etcdctl");
export const DATA = "/var/lib/raft-kv";

export const has = (program: string): boolean => canRun("which", program);

/** Returns the first match in the output of a command, which must have one. */
export function partOf(printed: string, wanted: RegExp): string {
  return wanted.exec(printed)?.[0] ?? assert.fail(`${wanted} is not in:\n${printed}`);
}

export class Nodes {
  /** The command that the machines have installed, for the nodes that start from now on. */
  program = "raft-kv";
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

  /** Replaces the system's paths with those of one machine. */
  placed(id: number, text: string): string {
    return text.replaceAll(/\/(?:etc|var)\//gu, `${this.#machines.folder(id)}$&`);
  }

  /** Types as root on a machine. A call of `systemctl` may end the text. */
  async type(id: number, text: string): Promise<string> {
    const [commands = "", call] = text.split("systemctl ");
    const typed = this.placed(id, commands.replace(/&&\s*$/u, ""))
      .replaceAll(/(?<=-o |chown |chown -R )raft-kv/gu, userInfo().username)
      .replace("$(npm root --global)/raft-kv", ROOT);
    const printed = await this.#machines.run(typed, id);
    if (call !== undefined) await this.#systemctl(id, call.trim());
    return printed;
  }

  async #systemctl(id: number, call: string): Promise<void> {
    if (call === "stop raft-kv" || call === "disable --now raft-kv") return this.stop(id);
    if (call === "restart raft-kv") await this.stop(id);
    // Any other start would wait until the node is ready, which may need the page's next step.
    else assert.match(call, /^(?:start|enable --now) --no-block raft-kv$/u);
    this.start(id);
  }

  /** Prepares a new machine up to the start of its node. */
  async install(id: number): Promise<void> {
    this.copyTo(id, "secrets");
    const unit = block("useradd").replace(/^useradd .*$/mu, "mkdir -p /etc/systemd/system");
    await this.type(id, unit + SETTINGS.replace("ID=1", `ID=${id}`));
  }

  /** Installs and starts the first three nodes. */
  async found(): Promise<void> {
    await this.#machines.run(block("raft-kv init") + CERTIFICATES);
    for (const id of FIRST) await this.install(id);
    for (const id of FIRST) await this.type(id, block("echo RAFT_KV_CLUSTER"));
  }

  /** Runs the installed unit's command with the unit's environment, outside the home directory. */
  start(id: number): void {
    assert.ok(!this.#processes.has(id), `node ${id} already runs`);
    const unit = readFileSync(this.placed(id, "/etc/systemd/system/raft-kv.service"), "utf8");
    const variables = unit.replaceAll("\\\n", " ").match(/(?<=^Environment=).*$/gmu) ?? [];
    const file = partOf(unit, /(?<=^EnvironmentFile=-).*/mu);
    const [env, command] = partOf(unit, /(?<=^ExecStart=).*/mu).split(" raft-kv ");
    const before = this.placed(id, `cd /; exec ${env} ${variables.join(" ")} $(cat ${file})`);
    const script = `${before} ${this.program} ${this.placed(id, `${command}`)}`;
    this.#processes.set(id, this.#machines.start(id, script));
  }

  /** As with systemd, a node that is already stopped is no error. */
  async stop(id: number, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const node = this.#processes.get(id);
    if (node === undefined) return;
    this.#processes.delete(id);
    assert.ok(node.kill(signal), `node ${id} has not ended by itself`);
    await once(node, "exit");
  }

  /** Starts a node with the argument of the `raft-kv join` line in a command's output. */
  async join(id: number, printed: string): Promise<void> {
    const argument = partOf(printed, /(?<=raft-kv join )[^\s`]+/u);
    await this.type(id, block("echo RAFT_KV_JOIN").replace(/4=\S+/u, argument));
  }

  /** Adds a member whose machine is installed. */
  async add(id: number): Promise<void> {
    const command = block("member add").replaceAll("4", `${id}`);
    await this.join(id, await this.#machines.run(VARIABLES + command));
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
