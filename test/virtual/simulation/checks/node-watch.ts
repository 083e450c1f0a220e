/**
 * Observes one node from outside. It checks every message, entry and index against the ledgers, and
 * writes them into the trace. It does not influence the simulation.
 */
import type { Entry, Envelope, RaftStatus } from "../../../../raft/index.ts";
import { formatEnvelope } from "../../../../raft/testing/format.ts";
import type { NodeSettings, NodeSurroundings } from "../node/node-parts.ts";
import type { DurableLog } from "./durable-log.ts";
import { ConfigurationWatch } from "./membership-ledger.ts";
import { require } from "./violation.ts";

interface Glimpse {
  readonly term: number;
  readonly commitIndex: number;
}

export class NodeWatch {
  readonly configurations: ConfigurationWatch;
  readonly #id: number;
  readonly #around: NodeSurroundings;
  readonly #durable: DurableLog;
  /** Returns the status of the running process. */
  readonly #raft: () => RaftStatus | undefined;
  #glimpse: Glimpse = { term: 0, commitIndex: 0 };

  constructor(
    id: number,
    { initialConfiguration }: NodeSettings,
    around: NodeSurroundings,
    durable: DurableLog,
    raft: () => RaftStatus | undefined,
  ) {
    this.#id = id;
    this.#around = around;
    this.#durable = durable;
    this.#raft = raft;
    this.configurations = new ConfigurationWatch(id, initialConfiguration, around.membership);
  }

  /** The commit index is only a hint on the disk, and may decrease in a crash. */
  started({ term, commitIndex }: RaftStatus): void {
    this.#glimpse = { term, commitIndex };
  }

  /**
   * The term and the commit index must never decrease (Figure 2). The durable log checks the term
   * over restarts.
   */
  observe(): void {
    const raft = this.#raft();
    if (raft === undefined) return;
    const { term, commitIndex, stableIndex, appliedIndex, lastIndex, role } = raft;
    const before = this.#glimpse;
    require(term >= before.term && commitIndex >= before.commitIndex, () =>
      `node ${this.#id} went back: term ${before.term} to ${term}, commit ${before.commitIndex} ` +
      `to ${commitIndex}`);
    const isOrdered = appliedIndex <= commitIndex && commitIndex <= lastIndex;
    require(isOrdered && stableIndex <= lastIndex, () =>
      `node ${this.#id}: applied ${appliedIndex}, commit ${commitIndex}, last ${lastIndex}`);
    this.#glimpse = { term, commitIndex };
    this.#around.membership.committed(commitIndex);
    if (role === "leader") this.#around.ledger.led(this.#id, term);
  }

  sending(envelope: Envelope): void {
    const { ledger, trace } = this.#around;
    const { message, term, from, to } = envelope;
    if (message.kind === "append-entries" || message.kind === "heartbeat") ledger.led(from, term);
    this.#durable.checkPromise(envelope);
    if (message.kind === "request-vote") {
      this.configurations.checkStands(term, this.#raft());
    }
    if (message.kind === "install-snapshot") this.#around.tally.count("snapshot sent");
    trace.mix(1, from * 64 + to, term, message.kind.length);
    if (trace.keepsLines) trace.line(`send ${formatEnvelope(envelope)}`);
  }

  /** A leader is the first to know that the previous configuration is committed. */
  appending(entries: readonly Entry[]): void {
    const change = entries.findLast(({ type }) => type === "conf-change");
    const raft = change === undefined ? undefined : this.#raft();
    if (change !== undefined && raft !== undefined) {
      const { membership, ledger } = this.#around;
      membership.committed(raft.commitIndex);
      if (raft.role === "leader") {
        this.configurations.checkOwnTerm(change, ledger.termAt(raft.commitIndex));
      }
    }
    this.configurations.appending(entries);
  }

  applied(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    const { trace, membership } = this.#around;
    membership.applied(entries);
    trace.mix(3, this.#id, last.index, last.term);
    if (trace.keepsLines) trace.line(`node ${this.#id} applied up to ${last.index}/${last.term}`);
  }

  snapshot(what: "saved" | "installed", index: number): void {
    this.#around.tally.count(`snapshot ${what}`);
    this.#around.trace.note(`node ${this.#id} ${what} snapshot ${index}`);
  }

  readonly log = (fields: Readonly<Record<string, unknown>>, message: string): void => {
    const { trace, tally } = this.#around;
    if (message.startsWith("won the election")) tally.count("election won");
    if (message.includes("the one with the best log leads")) tally.count("the best copy leads");
    if (message.startsWith("the log is complete again")) tally.count("whole again");
    if (message.startsWith("stopping with damaged files")) tally.count("stopped with damage");
    if (trace.keepsLines) trace.line(`node ${this.#id}: ${message} ${JSON.stringify(fields)}`);
  };
}
