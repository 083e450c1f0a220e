/**
 * Simulates normal clients in a separate process while the parent overloads the nodes. It requests
 * `/livez`, reads and writes, with one request of each kind at a time. In the busy parent process,
 * a late answer could be the client's own fault. The arguments are the nodes' URLs. It answers
 * every message with the measurements since the previous one.
 */
import { Bystander } from "../../support/bystander/bystander.ts";
import { ClosedError, HttpCaller } from "../../support/bystander/calls.ts";
import { quantile } from "../losses/report.ts";

export interface Waited {
  /** The longest time for `/livez`; -1 if there was no answer. */
  readonly livezMs: number;
  /** The latency of reads and writes together. */
  readonly p99Ms: number;
  readonly count: number;
  /** The number of reads and writes that failed. */
  readonly failed: number;
}

const EVERY_MS = 10;

function keepAsking(bystander: Bystander, method: string, path: string, body?: string): void {
  for (const url of process.argv.slice(2)) {
    const caller = new HttpCaller(url);
    const ask = (): Promise<unknown> =>
      caller.ask(method, path, body).catch((error: unknown) => {
        // The node may close an idle connection just when it is used again. Clients repeat the
        // request in that case.
        if (error instanceof ClosedError) return ask();
        throw error;
      });
    bystander.repeat(ask, EVERY_MS);
  }
}

const probes = new Bystander();
const users = new Bystander();
keepAsking(probes, "GET", "/livez");
keepAsking(users, "GET", "/v1/kv/healthy");
keepAsking(users, "PUT", "/v1/kv/healthy", "x");
process.on("message", () => {
  const livez = probes.take();
  const { latenciesMs, errors } = users.take();
  process.send?.({
    livezMs: livez.errors.length === 0 ? quantile(livez.latenciesMs, 1) : -1,
    p99Ms: quantile(latenciesMs, 0.99),
    count: latenciesMs.length,
    failed: errors.length,
  } satisfies Waited);
});
process.once("disconnect", () => process.exit(0));
