/** The cluster of docs/three-machines.md under a light workload, as its operator sees it. */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import { pageOf } from "../../support/snippets.ts";
import type { Machines } from "../../support/walk/machines.ts";
import { block, DATA, FIRST, Nodes, partOf, VARIABLES } from "../../support/walk/nodes.ts";
import { RamDisk } from "../chaos/ram-disk.ts";
import { FreezableDisk } from "./freezable-disk.ts";
import { Prometheus } from "./prometheus.ts";
import { Writer } from "./writer.ts";

export const BACKUP = pageOf("docs/backup.md");
export const TROUBLESHOOTING = pageOf("docs/troubleshooting.md");
export const CURL = 'curl -sS -H "Authorization: Bearer $RAFT_KV_TOKEN"';
const AS_ADMIN = TROUBLESHOOTING.block("CURL_CA_BUNDLE");
const DISK_MEBIBYTES = 96;

export class Site {
  readonly machines: Machines;
  readonly nodes: Nodes;
  readonly writer: Writer;
  readonly prometheus: Prometheus;
  readonly #disks: (RamDisk | FreezableDisk)[] = [];

  constructor(machines: Machines) {
    this.machines = machines;
    this.nodes = new Nodes(machines);
    this.writer = new Writer(machines);
    this.prometheus = new Prometheus(machines);
  }

  async found(): Promise<void> {
    await this.nodes.found();
    for (const id of FIRST) await this.ready(id);
    await this.type(block("token create shop") + block("token create backups") + block("curl"));
    await this.prometheus.start();
    this.writer.start();
    await this.writer.progress();
  }

  async close(): Promise<void> {
    await this.writer.stop();
    for (const disk of this.#disks) disk.unmount();
    await this.machines.close();
  }

  type(text: string): Promise<string> {
    return this.machines.run(AS_ADMIN + text);
  }

  typeUntil(text: string, wanted: RegExp): Promise<string> {
    return this.machines.runUntil(AS_ADMIN + text, wanted);
  }

  /** Waits until `doctor` prints a finding, and exits with the code for findings. */
  doctorFinds(wanted: RegExp): Promise<string> {
    const withCode = new RegExp(`(?:${wanted.source}).*exit 3\n$`, "su");
    return this.typeUntil("raft-kv doctor || echo exit $?", withCode);
  }

  async leader(): Promise<number> {
    return Number(partOf(await this.typeUntil(block("member list"), /leads/u), /^\d(?=.*leads)/mu));
  }

  /** Waits for this verdict of a node. */
  async verdict(obstacle: string | null, mayFail: number, id = 1): Promise<void> {
    const fields = [`"obstacle":${JSON.stringify(obstacle)}`, `"mayFail":${mayFail}`];
    const wanted = `"verdict":${fields.map((field) => `(?=[^}]*${field})`).join("")}`;
    await this.typeUntil(`${CURL} https://10.0.0.${id}:8001/v1/cluster`, new RegExp(wanted, "u"));
  }

  async ready(id: number): Promise<void> {
    await this.typeUntil(`curl -sS -w ' %{http_code}' https://10.0.0.${id}:8001/readyz`, / 200$/u);
  }

  async healthy(): Promise<void> {
    await this.typeUntil(block("member list"), /3 voters, all up; 2 needed, so 1 may fail\n$/u);
    for (const id of FIRST) await this.ready(id);
  }

  async restart(id: number): Promise<void> {
    await this.nodes.type(id, "systemctl restart raft-kv");
    await this.ready(id);
  }

  /** Gives a node a disk that can be filled, before the node's first start. */
  mountDisk(id: number): RamDisk {
    const disk = RamDisk.mount(this.#dataOf(id), DISK_MEBIBYTES);
    assert.ok(disk, "this machine does not permit mounting a tmpfs");
    this.#disks.push(disk);
    return disk;
  }

  /** Gives a node a disk that can hang, before the node's first start. */
  mountFreezableDisk(id: number): FreezableDisk {
    const disk = FreezableDisk.mount(this.#dataOf(id));
    assert.ok(disk, "this machine does not permit mounting ext4 on a loop device");
    this.#disks.push(disk);
    return disk;
  }

  #dataOf(id: number): string {
    return this.nodes.placed(id, DATA);
  }

  async loseDisks(ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.nodes.stop(id, "SIGKILL")));
    for (const id of ids) {
      rmSync(this.#dataOf(id), { recursive: true });
      mkdirSync(this.#dataOf(id));
    }
  }

  /** Resolves once there is a backup, so that only the journal has the writes from now on. */
  async startBackups(): Promise<ChildProcess> {
    const command = BACKUP.block("--journal").replace("10s", "1s --token-file backups.token");
    const job = this.machines.start(1, `${VARIABLES}unset RAFT_KV_TOKEN\nexec ${command}`);
    await this.typeUntil("ls backups", /\.backup$/mu);
    return job;
  }

  /** Writes `before.backup`, as soon as the journal has the revision. */
  async rewindTo(revision: number): Promise<void> {
    const command = BACKUP.block("--revision").replace("18203", `${revision}`);
    await this.typeUntil(command, new RegExp(`^before\\.backup: .* revision ${revision}\\b`, "u"));
  }
}
