/**
 * A steady load of long work. The clients have their own process: encoding a large command here
 * would hold the proxies between the members, which is a partition.
 */
import { type ChildProcess, fork } from "node:child_process";
import type { Cluster } from "../../support/cluster-process.ts";

export const LOADS = ["commands", "scripts", "values"] as const;

export type Report =
  | { readonly kind: "answer" }
  | { readonly kind: "error"; readonly text: string };

export class Load {
  answered = 0;
  /** How often each error was the reply. */
  readonly errors = new Map<string, number>();
  readonly #clients: ChildProcess;

  constructor(cluster: Cluster, load: (typeof LOADS)[number]) {
    const addresses = cluster.nodes.map(({ redis }) => redis);
    this.#clients = fork(new URL("./clients.ts", import.meta.url), [load, ...addresses]);
    this.#clients.on("exit", () => this.#count("the clients have ended"));
    this.#clients.on("message", (report: Report) => {
      if (report.kind === "answer") this.answered += 1;
      else this.#count(report.text);
    });
  }

  stop(): void {
    this.#clients.kill("SIGKILL");
  }

  #count(error: string): void {
    this.errors.set(error, (this.errors.get(error) ?? 0) + 1);
  }
}
