/** Checks that docs/internals.md shows the messages that production nodes send each other. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Envelope } from "../../raft/index.ts";
import type { PeerMessage } from "../../server/replica/peer/index.ts";
import { Cluster } from "./simulation/cluster.ts";
import { fork } from "./simulation/environment/chance.ts";
import { drawShape } from "./simulation/shape.ts";
import { encode } from "./simulation/workload/translation.ts";
import { NO_CONDITION } from "./simulation/workload/wishes.ts";

const DOCUMENT = new URL("../../docs/internals.md", import.meta.url);

function describe({ term, message }: Envelope): string | undefined {
  switch (message.kind) {
    case "request-vote":
      return `requests a ${message.phase} for term ${term}; its log ends at ${message.lastLogIndex}`;
    case "request-vote-response":
      return `${message.granted ? "grants" : "refuses"} the ${message.phase}`;
    case "append-entries": {
      const { entries, prevLogIndex, commitIndex } = message;
      const [first] = entries;
      const what = first === undefined ? "nothing" : `entry ${first.index} (${first.type})`;
      return `append ${what} after ${prevLogIndex}; committed up to ${commitIndex}`;
    }
    case "append-entries-response":
      return message.result === "accepted"
        ? `durable up to ${message.matchIndex}`
        : `lacks ${message.rejectedIndex}; try ${message.hintIndex}`;
    case "heartbeat": {
      const round = message.readRound === 0 ? "" : `, round ${message.readRound}`;
      return `heartbeat${round}; committed up to ${message.commitIndex}`;
    }
    case "heartbeat-response":
      return `acknowledges round ${message.readRound}`;
    case "read-index":
      return "requests a read index";
    case "read-index-response":
      return `read index ${message.index}`;
    default:
      return message.kind;
  }
}

function describeAny(message: PeerMessage): string | undefined {
  if (message.kind === "raft") return describe(message.envelope);
  if (message.kind === "forward") return "forwards a client's write";
  return message.kind === "forward-results" ? "result of the write" : undefined;
}

class Walk {
  readonly cluster: Cluster;
  #lines: string[] | undefined;
  #startMs = 0;

  constructor() {
    const drawn = drawShape(1);
    const timing = { ...drawn.timing, tickMs: 10, leaseDriftBound: undefined };
    this.cluster = new Cluster(7, { ...drawn, nodes: 3, timing, diskMsMax: 0.5 }, false);
    this.cluster.network.conduct = (message) => {
      this.#see(message);
      return undefined;
    };
  }

  /** Returns the messages sent until `isDone`, in the format of the document. */
  record(isDone: () => boolean): string {
    const lines: string[] = [];
    this.#lines = lines;
    this.#startMs = this.cluster.scheduler.nowMs;
    this.until(isDone);
    this.#lines = undefined;
    return `\`\`\`text\n${lines.join("\n")}\n\`\`\``;
  }

  until(isDone: () => boolean): void {
    const { scheduler } = this.cluster;
    const endMs = scheduler.nowMs + 10_000;
    while (!isDone() && scheduler.nowMs < endMs) scheduler.runFor(0.01);
    assert.ok(isDone());
  }

  #see(message: PeerMessage): void {
    const { from, to } = message.kind === "raft" ? message.envelope : message;
    const atMs = (this.cluster.scheduler.nowMs - this.#startMs).toFixed(2).padStart(6);
    const text = describeAny(message);
    if (text !== undefined) this.#lines?.push(`${atMs} ms  ${from} → ${to}  ${text}`);
  }
}

function requireShown(what: string, block: string): void {
  const isShown = readFileSync(DOCUMENT, "utf8").includes(block);
  assert.ok(isShown, `docs/internals.md must show ${what} like this:\n${block}`);
}

test("the document shows the messages of an election, a write and a read", () => {
  const walk = new Walk();
  const { cluster } = walk;
  const isApplied = (index: number): boolean =>
    cluster.nodes.every(({ process }) => (process?.machine.appliedIndex ?? 0) >= index);
  const election = walk.record(() => cluster.leader !== undefined && isApplied(1));
  const settledMs = cluster.scheduler.nowMs + 1_000;
  walk.until(() => cluster.scheduler.nowMs >= settledMs);

  const follower = cluster.nodes.find((node) => !node.isLeader);
  assert.ok(follower !== undefined);
  const { lastIndex } = cluster.ledger;
  let written = "";
  const rest = { condition: NO_CONDITION, wantPrevious: false, stamp: undefined };
  const intent = { kind: "put", key: "greeting", value: "hello", ...rest } as const;
  const attempt = cluster.ledger.begin(intent, cluster.ledger.seen);
  const command = encode(intent, attempt.id, fork(7, "write"));
  cluster.submit(follower, command, true, ({ kind }) => {
    written = kind;
  });
  const write = walk.record(() => written !== "" && isApplied(lastIndex + 1));
  assert.equal(written, "applied");

  let read = "";
  const request = { consistency: "linearizable", minRevision: 0, forward: true } as const;
  cluster.read(follower, request, ({ kind }) => {
    read = kind;
  });
  const reading = walk.record(() => read !== "");
  assert.equal(read, "granted");
  requireShown("the election", election);
  requireShown("the write", write);
  requireShown("the read", reading);
});
