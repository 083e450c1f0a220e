import assert from "node:assert/strict";
import { test } from "node:test";
import { member } from "../../../../raft/testing/bench.ts";
import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import { LOWEST_SERVED_LEVEL } from "../../../platform/features.ts";
import { CHALLENGE_HEADER } from "../security/handshake.ts";
import type { RequestEvents, WireConnection } from "../wire.ts";
import { Dial, type DialOutcome, HANDSHAKE_MS_MAX } from "./dial.ts";
import { PeerCaller } from "./member-calls.ts";

class SilentConnection implements WireConnection {
  readonly requests: RequestEvents[] = [];
  isClosed = false;
  isMissed = false;

  readonly request: WireConnection["request"] = (_request, events) => {
    this.requests.push(events);
    return { write: () => {}, end: () => {} };
  };

  missed(): void {
    this.isMissed = true;
  }

  close(): void {
    this.isClosed = true;
  }
}

/** A dial to a member that says nothing unless the test does. */
class SilentMember {
  readonly clock = new ManualClock();
  readonly connections: SilentConnection[] = [];
  readonly outcomes: DialOutcome[] = [];
  readonly dial: Dial;

  constructor() {
    const { clock, connections, outcomes } = this;
    const caller = new PeerCaller({
      self: {
        ...member(1),
        clusterId: "c",
        featureLevel: LOWEST_SERVED_LEVEL,
        secrets: ["secret"],
      },
      clock,
      isFresh: () => false,
      configurationIndex: () => 0,
      connect: () => {
        connections.push(new SilentConnection());
        return connections.at(-1);
      },
    });
    const target = { caller, clock, member: member(2), channel: "control" } as const;
    this.dial = new Dial(target, (outcome) => outcomes.push(outcome));
  }

  get open(): readonly number[] {
    return this.connections.flatMap(({ isClosed }, at) => (isClosed ? [] : at));
  }
}

test("A dial keeps its first attempt and its newest one, and ends at the ceiling", () => {
  const silent = new SilentMember();
  for (let again = 0; again < 3; again += 1) silent.dial.attemptAgain();
  assert.deepEqual(silent.open, [0, 3]);
  assert.ok(silent.connections[0]?.isMissed, "the later attempts try other addresses first");
  silent.clock.advance(HANDSHAKE_MS_MAX);
  assert.deepEqual(silent.open, []);
  assert.deepEqual(silent.outcomes, [{ kind: "failed", reason: "the handshake took too long" }]);
});

test("A later attempt that fails at another address does not end the first one", () => {
  const silent = new SilentMember();
  silent.dial.attemptAgain();
  const [first, second] = silent.connections;
  second?.requests[0]?.failed("ECONNREFUSED", false);
  assert.deepEqual(silent.outcomes, []);
  first?.requests[0]?.answered({ status: 204, headers: { [CHALLENGE_HEADER]: "challenge" } });
  assert.deepEqual(silent.open, [0]);
  assert.equal(first?.requests.length, 2, "the proof is sent");
});
