/**
 * A real Prometheus on the first machine, with the token, the settings and the rules of
 * docs/three-machines.md. A rule waits 15 s in place of a minute, which shortens the drills, and
 * makes a false alert more likely.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod";
import { ROOT } from "../../support/cluster-process.ts";
import type { Machines } from "../../support/walk/machines.ts";
import { block, FIRST, VARIABLES } from "../../support/walk/nodes.ts";

const ADDRESS = "10.0.0.1:9090";
/** The interval is also the timeout of a scrape, and a leader may wait for the others' reports. */
const INTERVALS = "global: { scrape_interval: 4s, evaluation_interval: 1s }\n";
const CRITICAL = 'ALERTS{severity="critical",alertstate="firing"}';
const SOME = /"result":\[\{/u;
const NONE = /"result":\[\]/u;

const answerSchema = z.object({ data: z.object({ result: z.array(z.unknown()) }) });

function queryOf(expression: string): string {
  return `curl -sS http://${ADDRESS}/api/v1/query --data-urlencode 'query=${expression}'`;
}

export class Prometheus {
  readonly #machines: Machines;
  #hasSeenOutage = false;

  constructor(machines: Machines) {
    this.#machines = machines;
  }

  async start(): Promise<void> {
    const machines = this.#machines;
    await machines.run(VARIABLES + block("token create prometheus"));
    const rules = readFileSync(join(ROOT, "docs/monitoring/alerts.yml"), "utf8");
    writeFileSync(join(machines.folder(1), "alerts.yml"), rules.replaceAll("for: 1m", "for: 15s"));
    const settings = machines.addressed(INTERVALS + block("scrape_configs"));
    writeFileSync(join(machines.folder(1), "prometheus.yml"), settings);
    const options = `--config.file=prometheus.yml --storage.tsdb.path=figures --web.listen-address=${ADDRESS}`;
    machines.start(1, `exec prometheus ${options} 2> prometheus.log`);
    await this.#seesAllNodes();
  }

  /** Waits until an expression has a result. */
  async shows(expression: string): Promise<void> {
    await this.#machines.runUntil(queryOf(expression), SOME);
  }

  /** Waits until one of these critical alerts fires. */
  async pages(...alerts: readonly string[]): Promise<void> {
    this.#hasSeenOutage = true;
    await this.shows(`${CRITICAL} and ${firing(alerts)}`);
  }

  /** Waits until one of these alerts fires. */
  warns(...alerts: readonly string[]): Promise<void> {
    return this.shows(firing(alerts));
  }

  /** All critical alerts must end. A drill without an outage must not have seen the sign of one. */
  async audit(): Promise<void> {
    await this.#seesAllNodes();
    await this.#machines.runUntil(queryOf(CRITICAL), NONE);
    if (this.#hasSeenOutage) return;
    const signs = `last_over_time(${CRITICAL}[1h]) or min_over_time(raft_kv_cluster_writable[1h]) == 0`;
    const { data } = answerSchema.parse(JSON.parse(await this.#machines.run(queryOf(signs))));
    assert.deepEqual(data.result, []);
  }

  #seesAllNodes(): Promise<void> {
    return this.shows(`sum(up) == ${FIRST.length}`);
  }
}

function firing(alerts: readonly string[]): string {
  return `ALERTS{alertname=~"${alerts.join("|")}",alertstate="firing"}`;
}
