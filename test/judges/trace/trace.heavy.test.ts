/**
 * Tests with traces written by hand, which are correct except for their last step, and with traces
 * of real cores.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Configuration, Entry, Message, NodeId } from "../../../raft/index.ts";
import { GroupPast } from "./group-past.ts";
import { overhear } from "./overhear.ts";
import { judgeSwarm } from "./swarm-traces.ts";
import type { Input, LogChange, Output, State } from "./trace.ts";
import { BrokenRule, RULE_NAMES, TraceJudge } from "./trace-judge.ts";

const SWARM_SEEDS = 60;

function configurationOf(...voters: readonly NodeId[]): Configuration {
  const about = { role: "voter", peerAddress: "", clientAddress: "" } as const;
  return { members: voters.map((id) => ({ id, incarnation: id, ...about })) };
}

const MEMBERS = configurationOf(1, 2, 3);

function noops(from: number, ...terms: readonly number[]): readonly Entry[] {
  return terms.map((term, at) => ({ type: "noop", group: 0, time: 0, index: from + at, term }));
}

function says(from: NodeId, term: number, message: Message, to = 1): Input {
  const envelope = { group: 0, from, to, term, isRecovering: false, message };
  return { kind: "message", envelope };
}

const asks = (from: NodeId, term: number, lastLogIndex: number, lastLogTerm: number): Input =>
  says(from, term, {
    kind: "request-vote",
    phase: "vote",
    transfer: false,
    lastLogIndex,
    lastLogTerm,
  });
const grants = (from: NodeId, term: number): Input =>
  says(from, term, { kind: "request-vote-response", phase: "vote", granted: true });
const beats = (from: NodeId, term: number, commitIndex: number): Input =>
  says(from, term, { kind: "heartbeat", commitIndex, readRound: 1, time: 0 });
const accepts = (matchIndex: number): Message => {
  return { kind: "append-entries-response", result: "accepted", matchIndex };
};
const TICK: Input = { kind: "tick" };

/** A node's trace. By default, its log has two entries of term 1. */
class Life {
  readonly #id: NodeId;
  readonly #judge: TraceJudge;
  #state: State;
  #sequence = 0;

  constructor(past: GroupPast, id: NodeId, about: Partial<State> = {}, terms = [1, 1]) {
    this.#id = id;
    const from = { term: 1, vote: 0, role: "follower", commitIndex: 1 } as const;
    this.#state = { ...from, configuration: MEMBERS, isRecovering: false, ...about };
    const log = { base: { index: 0, term: 0 }, entries: noops(1, ...terms) };
    const configuration = { index: 0, configuration: MEMBERS };
    this.#judge = new TraceJudge({ id, state: this.#state, ...log, configuration }, past);
  }

  step(input: Input, after: Partial<State> = {}, change?: LogChange): void {
    this.#state = { ...this.#state, ...after };
    this.#judge.take({ input, state: this.#state, change });
  }

  hand(about: Partial<Output>): void {
    const nothing = { messages: [], messagesAfterSync: [], readStates: [] };
    const output = { ...nothing, persistSequence: this.#sequence, ...about };
    this.step({ kind: "output", output });
  }

  /** Sends a message after everything is durable. */
  promise(to: NodeId, term: number, message: Message): void {
    const about = { group: 0, from: this.#id, isRecovering: false };
    this.#sequence += 1;
    this.hand({ messagesAfterSync: [{ ...about, to, term, message }] });
    this.flush();
  }

  flush(after: Partial<State> = {}): void {
    this.step({ kind: "flushed", sequence: this.#sequence }, after);
  }

  stand(term: number): void {
    this.step(TICK, { term, role: "candidate", vote: this.#id });
    this.#sequence += 1;
    this.hand({});
    this.flush();
  }

  /** Elects the node with the vote of node 3. Its no-op entry has index 3. */
  lead(term: number): void {
    this.stand(term);
    const change = { kind: "entries", kept: 2, entries: noops(3, term) } as const;
    this.step(grants(3, term), { role: "leader" }, change);
  }

  commit(term: number): void {
    this.#sequence += 1;
    this.hand({});
    this.flush();
    this.step(says(3, term, accepts(3)), { commitIndex: 3 });
  }
}

/** Executes the correct steps, and returns a function for the incorrect one. */
type Story = (node: Life, past: GroupPast) => () => void;

const cut = (kept: number, entries: readonly Entry[] = []): LogChange => {
  return { kind: "entries", kept, entries };
};
const metadata = {
  group: 0,
  time: 0,
  index: 9,
  term: 1,
  configuration: MEMBERS,
  configurationIndex: 0,
  entryChecksum: 0,
};
const appends = (commitIndex: number, ...entries: readonly Entry[]): Message => {
  return { kind: "append-entries", prevLogIndex: 1, prevLogTerm: 1, commitIndex, entries };
};

const STORIES: Readonly<Record<string, Story>> = {
  "a term never falls": (node) => () => node.step(TICK, { term: 0 }),
  "a term is heard of": (node) => () => node.step(TICK, { term: 2 }),
  "a vote is given once in a term (": (node) => {
    node.step(asks(2, 1, 2, 1), { vote: 2 });
    return () => node.step(asks(3, 1, 2, 1), { vote: 3 });
  },
  "a vote is for one who asked": (node) => {
    node.step(asks(2, 2, 2, 1), { term: 2, vote: 2 });
    return () => node.step(asks(2, 3, 1, 1), { term: 3, vote: 2 });
  },
  "the newest configuration": (node) => () =>
    node.step(TICK, { configuration: configurationOf(1, 2) }),
  "a leader has the votes": (node) => {
    node.stand(2);
    return () => node.step(TICK, { role: "leader" }, cut(2, noops(3, 2)));
  },
  "a term has one leader": (node, past) => {
    new Life(past, 2).lead(2);
    return () => node.lead(2);
  },
  "a leader has all that was committed": (node, past) => {
    const other = new Life(past, 2);
    other.lead(2);
    other.commit(2);
    node.step(asks(3, 2, 0, 0), { term: 2 });
    return () => node.lead(3);
  },
  "nothing committed is cut": (node) => () =>
    node.step(says(2, 1, appends(1)), {}, cut(0, noops(1, 1))),
  "a leader only appends": (node) => {
    node.lead(2);
    node.step({ kind: "proposal" }, {}, cut(3, noops(4, 2)));
    return () => node.step({ kind: "proposal" }, {}, cut(3, noops(4, 2, 2)));
  },
  "a follower takes what its leader sends": (node) => {
    const sent = noops(2, 2, 2);
    node.step(says(2, 2, appends(1, ...sent)), { term: 2 }, cut(1, sent));
    return () => node.step(says(2, 2, appends(1, ...noops(2, 2))), {}, cut(2));
  },
  "a snapshot takes the place": (node) => {
    node.step(
      says(2, 1, { kind: "install-snapshot", metadata }),
      { commitIndex: 9 },
      { kind: "snapshot", metadata },
    );
    return () => node.step(TICK, {}, { kind: "snapshot", metadata });
  },
  "members change one by one": (node) => {
    node.lead(2);
    const configuration = configurationOf(1, 2);
    const about = { type: "conf-change", group: 0, time: 0, index: 4, term: 2 } as const;
    const change = cut(3, [{ ...about, configuration }]);
    return () => node.step({ kind: "proposal" }, { configuration }, change);
  },
  "a commit index never falls": (node) => () => node.step(TICK, { commitIndex: 0 }),
  "a commit index is in the log": (node) => () => node.step(beats(2, 1, 3), { commitIndex: 3 }),
  "a leader commits": (node) => {
    node.lead(2);
    return () => node.step(says(3, 2, accepts(2)), { commitIndex: 2 });
  },
  "a follower commits": (node) => () => node.step(beats(2, 1, 1), { commitIndex: 2 }),
  "one entry is committed": (_, past) => {
    new Life(past, 2).step(beats(3, 1, 2), { commitIndex: 2 });
    const other = new Life(past, 1, { term: 2 }, [1, 2]);
    return () => other.step(beats(3, 2, 2), { commitIndex: 2 });
  },
  "only who leads a term": (node) => () => {
    const envelope = { group: 0, from: 1, to: 2, term: 1, isRecovering: false };
    node.hand({ messages: [{ ...envelope, message: appends(1) }] });
  },
  "who acknowledges entries": (node, past) => {
    new Life(past, 2).lead(2);
    node.step(beats(2, 2, 1), { term: 2 });
    node.promise(2, 2, accepts(2));
    return () => node.promise(2, 2, accepts(3));
  },
  "a read sees all": (node, past) => {
    const other = new Life(past, 2);
    other.lead(2);
    other.commit(2);
    other.step({ kind: "read", context: 1, index: 3 });
    return () => node.step({ kind: "read", context: 1, index: 1 });
  },
  "who has forgotten its term": (node, past) => {
    node.promise(2, 1, accepts(2));
    const next = new Life(past, 1, { term: 0, commitIndex: 0 }, []);
    next.step(TICK);
    return () => next.promise(2, 0, accepts(0));
  },
  "a vote is given once in a term, over": (node, past) => {
    const grant = { kind: "request-vote-response", phase: "vote", granted: true } as const;
    node.step(asks(2, 1, 2, 1), { vote: 2 });
    node.promise(2, 1, grant);
    const next = new Life(past, 1);
    next.step(asks(3, 1, 2, 1), { vote: 3 });
    return () => next.promise(3, 1, grant);
  },
};

for (const [rule, story] of Object.entries(STORIES)) {
  test(`a trace is right up to the step that breaks a rule: ${rule}`, () => {
    const past = new GroupPast();
    const wrong = story(new Life(past, 1), past);
    assert.throws(wrong, (error) => {
      assert.ok(error instanceof BrokenRule);
      assert.ok(error.message.includes(`; the rule: ${rule}`), error.message);
      return true;
    });
  });
}

test("a late acknowledgement is held against the log that the leader had in its term", () => {
  const past = new GroupPast();
  const leader = new Life(past, 2);
  leader.lead(2);
  leader.step(
    says(3, 3, appends(1, ...noops(3, 3)), 2),
    { term: 3, role: "follower", vote: 0 },
    cut(2, noops(3, 3)),
  );
  new Life(past, 1, { term: 2 }, [1, 1, 2]).promise(2, 2, accepts(3));
  const wrong = new Life(past, 1, { term: 2 }, [1, 1, 1]);
  assert.throws(() => wrong.promise(2, 2, accepts(3)), /has term 1 there, the leader 2/);
});

test("there is a trace for every rule", () => {
  const stories = Object.keys(STORIES);
  const without = RULE_NAMES.filter((name) => !stories.some((start) => name.startsWith(start)));
  assert.deepEqual(without, []);
  assert.equal(stories.length, RULE_NAMES.length);
});

test(`the core keeps to the rules over ${SWARM_SEEDS} seeds`, (t) => {
  const total = { traces: 0, steps: 0, messages: 0 };
  for (let seed = 1; seed <= SWARM_SEEDS; seed += 1) {
    const { broken, violation, traces, steps, messages } = judgeSwarm(seed);
    assert.equal(broken ?? violation, undefined, `seed ${seed}`);
    total.traces += traces;
    total.steps += steps;
    total.messages += messages;
  }
  t.diagnostic(`${total.traces} traces, ${total.steps} steps, ${total.messages} messages`);
  assert.ok(total.traces > SWARM_SEEDS && total.steps > total.messages && total.messages > 1000);
});

test("one listens at a time, and the core is as it was afterwards", () => {
  const ears = overhear();
  assert.throws(() => overhear(), /listens/);
  assert.deepEqual(ears.stop(), { traces: 0, steps: 0, messages: 0, broken: undefined });
  overhear().stop();
});
