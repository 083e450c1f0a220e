/** A node in the guest that suffers faults, while its disk records what a replay needs. */
import assert from "node:assert/strict";
import type { SeededRandom } from "../../../../raft/random.ts";
import { randomLoss } from "./disk.ts";
import { type Job, outputAtEnd } from "./guest.ts";
import type { Phase, PhaseStart } from "./moments.ts";
import { assertNoComplaint, PATIENT_ENVIRONMENT } from "./node.ts";
import { mountScript, unplug, type Volume } from "./volume.ts";
import { Writers } from "./writers.ts";

/** The command must also make the new folders durable. */
export const BACKUP_PATH = "backups/daily/today.backup";

export interface Backup {
  /** The window in which the command returned. */
  readonly doneAt: number;
  readonly sha256: string;
}

export class LiveNode {
  readonly writers: Writers;
  readonly phases: PhaseStart[] = [];
  /** The output of all processes that have ended. */
  #log = "";
  readonly #volume: Volume;
  readonly #command: string;
  readonly #random: SeededRandom;
  #job: Job | undefined;

  constructor(volume: Volume, command: string, random: SeededRandom) {
    this.writers = new Writers(random, () => volume.drive.disk.now);
    this.#volume = volume;
    this.#command = command;
    this.#random = random;
  }

  /** Starts the node, and checks its keys. */
  async start(phase: Phase): Promise<void> {
    const { guest } = this.#volume;
    this.#enter(phase);
    const job = guest.start(`echo $BASHPID >/run/pid
      export XDG_CACHE_HOME=/tmp/cache ${PATIENT_ENVIRONMENT.join(" ")}
      exec ${this.#command} --data /mnt/data --listen 0.0.0.0:8001`);
    this.#job = job;
    await this.writers.check(guest.url, () => assert.ok(!job.hasEnded(), job.output()));
  }

  /** What a killed process leaves in the page cache is not durable, though the next one sees it. */
  async killAfter(writes: number): Promise<void> {
    await this.#endAfter(writes, () => this.#volume.guest.run("kill -KILL $(</run/pid)"));
  }

  async stopAfter(writes: number): Promise<void> {
    await this.#endAfter(writes, () => {
      this.#enter("stop");
      return this.#volume.guest.run("kill -TERM $(</run/pid)");
    });
    assert.match(this.#log, /exit code 0\n$/u);
  }

  /** The process, the page cache and a part of the disk's cache are lost, without a slow boot. */
  async cutPowerAfter(writes: number): Promise<void> {
    const { guest, drive, fileSystem } = this.#volume;
    await this.killAfter(writes);
    const disk = await unplug(this.#volume);
    drive.disk = disk.afterCut(disk.now, randomLoss(this.#random, fileSystem.sectorBytes));
    this.#enter("start after a cut");
    await guest.run(mountScript(fileSystem));
  }

  async backUp(): Promise<Backup> {
    const { guest, drive } = this.#volume;
    this.#enter("backup");
    await guest.run(`raft-kv backup /mnt/${BACKUP_PATH} --endpoint 127.0.0.1:8001 --timeout 60s`);
    const doneAt = drive.disk.now;
    return { doneAt, sha256: (await guest.run(`sha256sum /mnt/${BACKUP_PATH}`)).slice(0, 64) };
  }

  async #endAfter(writes: number, fault: () => Promise<unknown>): Promise<void> {
    assert.ok(this.#job !== undefined, "the node was started");
    this.#enter("writes");
    const count = writes + this.#random.below(writes);
    await this.writers.interrupt(this.#volume.guest.url, count, fault);
    this.#log += await outputAtEnd(this.#job, "the node");
    assertNoComplaint(this.#log);
  }

  #enter(phase: Phase): void {
    this.phases.push({ phase, at: this.#volume.drive.disk.now });
  }
}
