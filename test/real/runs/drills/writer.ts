/**
 * A light workload: the `curl` command of docs/three-machines.md writes new keys with a program's
 * token, at each node in turn. Unlike the client, curl is bound to no cluster, so it would also
 * write to an empty cluster that a remedy founds by mistake.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { recordSchema } from "../../../../clients/contract.ts";
import { until } from "../../support/cluster-process.ts";
import { type Machines, PATIENCE } from "../../support/walk/machines.ts";
import { block, FIRST, VARIABLES } from "../../support/walk/nodes.ts";
import { type Intent, Ledger } from "../kill/ledger.ts";

const PAUSE_MS = 200;
const PREFIX = "shop/orders/";

export class Writer {
  readonly ledger = new Ledger("shop");
  /** The revision of the last acknowledged write. */
  revision = 0;
  readonly #machines: Machines;
  readonly #revisions = new Map<Intent, number>();
  #loop: Promise<void> | undefined;
  #isStopped = false;

  constructor(machines: Machines) {
    this.#machines = machines;
  }

  start(): void {
    this.#loop = this.#write();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loop;
  }

  /** Waits for a few more acknowledgements. Resolves with the revision of the last one. */
  progress(): Promise<number> {
    const wanted = this.ledger.acknowledged + FIRST.length;
    return until({ what: "writes are acknowledged", ...PATIENCE, everyMs: PAUSE_MS }, () =>
      this.ledger.acknowledged >= wanted ? this.revision : undefined,
    );
  }

  /** A remedy has announced the loss of the writes so far that came after this revision. */
  mayLoseAfter(kept: number): void {
    for (const [intent, revision] of this.#revisions) {
      if (revision > kept) this.ledger.fail(intent, "unknown");
    }
  }

  /** Ends the workload, and checks each node's own state. Resolves with a line for the report. */
  async audit(): Promise<string> {
    await this.progress();
    await this.stop();
    const problems = [...this.ledger.violations];
    const lost = new Set<string>();
    for (const id of FIRST) {
      const own = `--stale --min-revision ${this.revision} --endpoint https://10.0.0.${id}:8001`;
      const printed = await this.#machines.run(`${VARIABLES}raft-kv list ${PREFIX} -o json ${own}`);
      const lines = printed.trimEnd().split("\n");
      const records = lines.map((line) => recordSchema.parse(JSON.parse(line)));
      const byKey = new Map(records.map((record) => [record.key, record]));
      this.ledger.audit(byKey, (problem) => problems.push(`node ${id}: ${problem}`));
      for (const { key } of this.#revisions.keys()) if (!byKey.has(key)) lost.add(key);
    }
    assert.deepEqual(problems, []);
    const loss = lost.size === 0 ? "none lost" : `${lost.size} lost as announced`;
    return `${this.ledger.acknowledged} acknowledged writes, ${loss}`;
  }

  async #write(): Promise<void> {
    for (let number = 0; !this.#isStopped; number += 1) {
      const intent = {
        key: PREFIX + number,
        value: `${number}`,
        isCounter: false,
        ifAbsent: false,
      };
      const command = block("curl")
        .replace("curl", "curl --max-time 3")
        .replace("10.0.0.1", `10.0.0.${FIRST[number % FIRST.length]}`)
        .replace("shop/first", intent.key)
        .replace("by HTTP", intent.value);
      const { code, output } = await this.#machines.type(1, command);
      if (code === 0) {
        const written: { version: number; revision: number } = JSON.parse(output);
        this.ledger.acknowledge(intent, written.version);
        this.#revisions.set(intent, written.revision);
        this.revision = written.revision;
      } else this.ledger.fail(intent, "unknown");
      await sleep(PAUSE_MS);
    }
  }
}
