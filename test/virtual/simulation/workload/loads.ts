/** Loads with the sizes of production, which fill a node's window or the links between nodes. */
import type { SeededRandom } from "../../../../raft/index.ts";
import { KIB } from "../../../../server/platform/limits.ts";
import { between, pick } from "../environment/chance.ts";
import type { Intent } from "./operation.ts";
import { NO_CONDITION } from "./wishes.ts";

export interface Load {
  /** Enough for the largest burst to pass within an election timeout (docs/design/replica.md). */
  readonly mbitPerSecond: number;
  /** Each connection has one write under way. */
  readonly connections: number;
  readonly writesEach: number;
  /** The connections begin one after the other within this time. */
  readonly rampMs: number;
  /** How many writes of the load may finish while a small write of another client waits. */
  readonly passingMax: number;
  readonly intentOf: (connection: number) => Intent;
}

/** With this budget, an ordinary entry defers a step of `LONG_ELEMENTS`. */
export const BUDGET_ELEMENTS = 60;
const LONG_ELEMENTS = 50;
/** One long command runs, and the answers of a few earlier ones may be on their way. */
const LONG_PASSING_MAX = 4;
const VALUE_BYTES = 20 * KIB;
/** The writes arrive several times as fast as the links between the nodes can carry them. */
const BURST = { mbitPerSecond: 1_000, writesEach: 1, rampMs: 20 };

export const LOAD_NAMES = [
  "long commands",
  "large commands",
  "small commands",
  "a thin link",
] as const;

export type LoadName = (typeof LOAD_NAMES)[number];

export const LOADS: Readonly<Record<LoadName, (random: SeededRandom) => Load>> = {
  "long commands": () => ({ ...longCommands(40, 7 * KIB), ...BURST }),
  "large commands": () => ({ ...longCommands(10, 24 * KIB), ...BURST }),
  "small commands": () => ({ ...puts(3_500, 3.5 * KIB), ...BURST }),
  "a thin link": (random) => {
    const mbitPerSecond = pick(random, [2, 8]);
    const queueBytes = between(random, 1.2, 2) * mbitPerSecond * 125_000;
    const connections = Math.round(queueBytes / VALUE_BYTES);
    return { ...puts(connections, VALUE_BYTES), mbitPerSecond, writesEach: 8, rampMs: 2_000 };
  },
};

function longCommands(connections: number, itemBytes: number) {
  const values = Array<string>(LONG_ELEMENTS).fill("v".repeat(itemBytes));
  const operations = [
    { kind: "push", key: "list", end: "first", values, onlyExisting: false },
    { kind: "trim", key: "list", first: 0, last: 0 },
  ] as const;
  const run = operations.map((operation) => ({ kind: "operation", operation }) as const);
  const intentOf = (): Intent => ({ kind: "run", run });
  return { connections, passingMax: LONG_PASSING_MAX, intentOf };
}

/**
 * Nothing overtakes a write in the log, so each connection may have one write ahead of a bystander,
 * and its next one in the bystander's commit.
 */
function puts(connections: number, bytes: number) {
  const value = "v".repeat(bytes);
  const rest = { condition: NO_CONDITION, wantPrevious: false, stamp: undefined };
  const intentOf = (at: number): Intent => ({ kind: "put", key: `k${at % 20}`, value, ...rest });
  return { connections, passingMax: 2 * connections, intentOf };
}
