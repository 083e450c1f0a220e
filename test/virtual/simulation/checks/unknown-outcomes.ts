/**
 * Checks that a node that goes on serving reports an unknown outcome only in the cases that
 * docs/guarantees.md states. No simulated reply is too large for the log.
 */
import type { KvResult } from "../../../../server/kv/index.ts";
import type { Replica } from "../../../../server/replica/index.ts";
import type { ReplicaTiming } from "../../../../server/replica/options.ts";
import type { SimulatedClock } from "../environment/simulated-clock.ts";
import type { NodeSurroundings } from "../node/node-parts.ts";
import { promised } from "./violation.ts";
import type { WatchedMachine } from "./watched.ts";

interface Parts {
  readonly machine: WatchedMachine;
  readonly clock: SimulatedClock;
  readonly timing: ReplicaTiming;
  readonly around: Pick<NodeSurroundings, "ledger" | "tally">;
}

/** Replaces the replica's `submit`, so that every kind of client is covered. */
export function watchOutcomes(replica: Replica<KvResult>, parts: Parts): void {
  const { machine, clock, timing, around } = parts;
  const submit = replica.submit.bind(replica);
  replica.submit = ({ command, forward, milestones }, done) => {
    const { appliedIndex } = machine;
    const sentMs = clock.now();
    const causeOf = (reason: string): string | undefined => {
      const hasWrongState = replica.trust === "outvoted" || replica.trust === "fenced";
      if (replica.isStopping || hasWrongState) return "the node's end";
      if (machine.restoringIndex > appliedIndex) return "a snapshot";
      const isLate = reason === "timeout" && clock.now() >= sentMs + timing.requestTimeoutMs;
      const index = around.ledger.indexOf(command);
      return isLate && (index === 0 || index > machine.appliedIndex) ? "the timeout" : undefined;
    };
    const check: typeof done = (outcome) => {
      if (outcome.kind === "unknown") {
        const cause = causeOf(outcome.reason);
        promised("needless-unknown", cause !== undefined, () => {
          const afterMs = (clock.now() - sentMs).toFixed(0);
          return `node ${replica.raft.id} knows no outcome after ${afterMs} ms: ${outcome.reason}`;
        });
        around.tally.count(`outcome unknown because of ${cause}`);
      }
      done(outcome);
    };
    submit({ command, forward, milestones }, check);
  };
}
