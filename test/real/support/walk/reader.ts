/**
 * Types the blocks of the manual on the first of the machines. Only placeholders, addresses and the
 * data directory differ from the pages.
 */
import type { ChildProcess } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "../../../../loadtest/processes/free-ports.ts";
import { pem } from "../../../../server/platform/tls/testing/files.ts";
import { ROOT } from "../cluster-process.ts";
import { withoutTypes } from "../snippets.ts";
import { Machines } from "./machines.ts";

export const IMPORT_CLIENT = 'import { KvClient } from "raft-kv/client";\n';

const withOwnData = (text: string): string => text.replaceAll("/var/lib/raft-kv", "data");

export class Reader {
  readonly machines: Machines;
  /** The URL of the first node. */
  url = "";

  private constructor(machines: Machines) {
    this.machines = machines;
  }

  /** The reader's folder has the package installed, and holds the test certificates. */
  static async start(): Promise<Reader> {
    const reader = new Reader(await Machines.start());
    const packages = join(reader.machines.folder(1), "node_modules");
    mkdirSync(packages);
    symlinkSync(ROOT, join(packages, "raft-kv"));
    reader.write("node.pem", pem("first.pem"));
    reader.write("node-key.pem", pem("first-key.pem"));
    for (const name of ["authority.pem", "client.pem", "client-key.pem"]) {
      reader.write(name, pem(name));
    }
    return reader;
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.machines.folder(1), name), text, { mode: 0o700 });
  }

  /** Runs commands, which must succeed, with the first node as their endpoint. */
  type(text: string): Promise<string> {
    return this.machines.run(`export RAFT_KV_ENDPOINTS=${this.url}\n${withOwnData(text)}`);
  }

  /** Starts a program that keeps running. */
  start(id: number, text: string): ChildProcess {
    return this.machines.start(id, `exec ${withOwnData(text)}`);
  }

  runProgram(text: string): Promise<string> {
    this.write("program.mjs", withoutTypes(text));
    return this.type(`'${process.execPath}' program.mjs`);
  }

  /** Starts a cluster of one node at the address that the test certificates name. */
  async startAlone(command = "raft-kv server …"): Promise<ChildProcess> {
    const [peer, client] = await freePorts(2);
    this.url = `${command.includes("--tls-cert") ? "https" : "http"}://127.0.0.1:${client}`;
    const own = `--data data --listen 127.0.0.1:${client} --peer-listen 127.0.0.1:${peer}`;
    const node = this.start(1, command.replace("…", `--id 1 ${own}`));
    await this.untilReady();
    return node;
  }

  async untilReady(): Promise<void> {
    const probe = `curl -fs --cacert authority.pem ${this.url}/readyz && echo up`;
    await this.machines.runUntil(probe, /up\n$/u);
  }

  close(): Promise<void> {
    return this.machines.close();
  }
}
