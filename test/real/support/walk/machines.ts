/**
 * Five machines with the addresses in the documents, 10.0.0.1 to 10.0.0.5. They are network
 * namespaces with a common switch. If those are not permitted, one machine uses five addresses
 * instead.
 */
import assert from "node:assert/strict";
import {
  type ChildProcess,
  execFileSync,
  type StdioOptions,
  spawn,
  spawnSync,
} from "node:child_process";
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../../../../loadtest/processes/free-ports.ts";
import { PATIENCE_MS, serverScript, until } from "../cluster-process.ts";

const DOCUMENTED = "10.0.0.";
const IDS = [1, 2, 3, 4, 5];
const LIMIT_MS = 10_000;
export const PATIENCE = { limitMs: 2 * PATIENCE_MS, everyMs: 1_000 };

export interface Typed {
  readonly code: number;
  readonly output: string;
}

export class Machines {
  readonly #home: string;
  readonly #subnet: string;
  readonly #spaces: readonly ChildProcess[];
  readonly #running: ChildProcess[] = [];
  /** An interrupted run must leave no node behind. */
  readonly #onExit = (): void => {
    for (const child of [...this.#running, ...this.#spaces]) child.kill("SIGKILL");
    rmSync(this.#home, { recursive: true, force: true, maxRetries: 5 });
  };

  private constructor(home: string, subnet: string, spaces: readonly ChildProcess[]) {
    this.#home = home;
    this.#subnet = subnet;
    this.#spaces = spaces;
    process.once("exit", this.#onExit);
  }

  /** Each machine has the command `raft-kv`, and a folder in which its commands run. */
  static async start(): Promise<Machines> {
    const home = mkdtempSync(join(tmpdir(), "raft-kv-walk-"));
    const launcher = `#!/bin/sh\nexec '${process.execPath}' '${serverScript()}' "$@"\n`;
    writeFileSync(join(home, "raft-kv"), launcher, { mode: 0o755 });
    for (const id of IDS) mkdirSync(join(home, `${id}`));
    const mayOwnNetworks = spawnSync("unshare", ["--net", "true"]).status === 0;
    if (mayOwnNetworks) return new Machines(home, DOCUMENTED, await joinedNetworks());
    // No other test has this port, so no other test gets these addresses.
    const [port = 0] = await freePorts(1);
    return new Machines(home, `127.${Math.floor(port / 256)}.${port % 256}.`, []);
  }

  get areApart(): boolean {
    return this.#spaces.length > 0;
  }

  folder(id: number): string {
    return join(this.#home, `${id}`);
  }

  /** Replaces the documents' addresses with the real ones. */
  addressed(text: string): string {
    return text.replaceAll(DOCUMENTED, this.#subnet);
  }

  /** Types on the first machine, unless another is named. The text must succeed. */
  async run(text: string, id = 1): Promise<string> {
    const { code, output } = await this.type(id, text);
    assert.equal(code, 0, `${text}\n${output}`);
    return output;
  }

  /** The documents make no promise about the speed of the machine. */
  runUntil(text: string, wanted: RegExp): Promise<string> {
    let output = "";
    return until({ what: `${text} prints ${wanted}`, ...PATIENCE }, async () => {
      ({ output } = await this.type(1, text));
      return wanted.test(output) ? output : undefined;
    }).catch((cause: unknown) => {
      throw new Error(`the last output was:\n${output}`, { cause });
    });
  }

  /** Runs a command until it ends. Resolves with both outputs together. */
  type(id: number, text: string): Promise<Typed> {
    const shell = this.#spawn(id, text, ["ignore", "pipe", "pipe"]);
    let output = "";
    const take = (chunk: Buffer): void => {
      output += chunk.toString();
    };
    shell.stdout?.on("data", take);
    shell.stderr?.on("data", take);
    return new Promise((resolve) => {
      shell.on("close", (code) => resolve({ code: code ?? -1, output }));
    });
  }

  /** The last command must replace the shell, so that it can be stopped. */
  start(id: number, text: string): ChildProcess {
    const log = openSync(join(this.folder(id), "log"), "a");
    const shell = this.#spawn(id, text, ["ignore", log, log]);
    closeSync(log);
    this.#running.push(shell);
    return shell;
  }

  #spawn(id: number, text: string, stdio: StdioOptions): ChildProcess {
    const space = this.#spaces[id];
    const env = { PATH: `${this.#home}:${process.env["PATH"]}` };
    const enter = space === undefined ? [] : ["nsenter", "--target", `${space.pid}`, "--net"];
    const [command = "", ...args] = [...enter, "sh", "-ec", this.addressed(text)];
    return spawn(command, args, { cwd: this.folder(id), env, stdio });
  }

  async close(): Promise<void> {
    const left = this.#running.filter(
      ({ exitCode, signalCode }) => (exitCode ?? signalCode) === null,
    );
    const ended = left.map((shell) => new Promise((resolve) => shell.once("exit", resolve)));
    for (const shell of left) shell.kill("SIGKILL");
    await Promise.all(ended);
    process.removeListener("exit", this.#onExit);
    this.#onExit();
  }
}

/** Returns the process that holds the switch, and then those of the machines in order. */
async function joinedNetworks(): Promise<readonly ChildProcess[]> {
  const own = networkOf("self");
  const spaces = [0, ...IDS].map(() =>
    spawn("unshare", ["--net", "sleep", "infinity"], { stdio: "ignore" }),
  );
  for (const { pid } of spaces) {
    await until({ what: "a network", limitMs: LIMIT_MS }, async () => {
      const network = networkOf(`${pid}`);
      return network !== "" && network !== own ? true : undefined;
    });
  }
  const ip = (at: number, line: string): void => {
    const inside = ["--target", `${spaces[at]?.pid}`, "--net", "ip"];
    execFileSync("nsenter", [...inside, ...line.split(" ")]);
  };
  ip(0, "link add switch type bridge");
  ip(0, "link set switch up");
  for (const id of IDS) {
    ip(0, `link add port${id} type veth peer name eth0 netns ${spaces[id]?.pid}`);
    ip(0, `link set port${id} master switch up`);
    ip(id, "link set lo up");
    ip(id, `address add ${DOCUMENTED}${id}/24 dev eth0`);
    ip(id, "link set eth0 up");
  }
  return spaces;
}

function networkOf(process: string): string {
  return spawnSync("readlink", [`/proc/${process}/ns/net`], { encoding: "utf8" }).stdout;
}
