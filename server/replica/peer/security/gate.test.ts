import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import { LOWEST_SERVED_LEVEL } from "../../../platform/features.ts";
import { MemberProcesses } from "../processes/member-processes.ts";
import type { Caller, Claim } from "../transport.ts";
import type { Headers } from "../wire.ts";
import { HandshakeGate } from "./gate.ts";
import {
  CallProof,
  CHALLENGE_HEADER,
  type Handshake,
  handshakeHeaders,
  type Membership,
} from "./handshake.ts";

const LINE = { method: "POST", path: "/raft/messages" } as const;
const SELF = {
  id: 2,
  incarnation: 202,
  clusterId: "a cluster",
  peerAddress: "second:7002",
  featureLevel: LOWEST_SERVED_LEVEL,
  secrets: ["a secret"],
};
const CALL: Handshake = {
  clusterId: SELF.clusterId,
  from: 1,
  fromIncarnation: 101,
  fromAddress: "first:7001",
  configurationIndex: 7,
  fresh: false,
  to: 2,
  toIncarnation: 202,
  challenge: "",
  nonce: "0123456789abcdef",
};

function membership({ id, incarnation }: Caller): Membership {
  if (id !== 1) return "unknown";
  return incarnation === 101 ? "member" : "wrong-incarnation";
}

function gateOf(
  clock = new ManualClock(),
  secrets = SELF.secrets,
  claimed: (claim: Claim) => void = () => {},
): HandshakeGate {
  const self = { ...SELF, secrets };
  const processes = new MemberProcesses(clock, () => {});
  return new HandshakeGate({ self, clock, processes, membership, isFresh: () => false, claimed });
}

function call(gate: HandshakeGate, change: Partial<Handshake> = {}, secret = "a secret"): Headers {
  const challenge = gate.challenge()[CHALLENGE_HEADER] ?? "";
  const headers = handshakeHeaders({ ...CALL, challenge, ...change });
  return new CallProof(secret, LINE, headers).proven(headers);
}

function verdict(gate: HandshakeGate, headers: Headers): string {
  const check = gate.check(LINE, headers, "10.0.0.1");
  return check.kind === "accepted" ? "accepted" : `${check.status} ${check.code}`;
}

test("a member that calls the right node is accepted, also before it knows the incarnation", () => {
  const gate = gateOf();
  assert.equal(verdict(gate, call(gate)), "accepted");
  assert.equal(verdict(gate, call(gate, { toIncarnation: 0 })), "accepted");
});

test("a question of discovery needs only the secret, and its answer cannot be changed", () => {
  const gate = gateOf();
  const stranger = { clusterId: "other", from: 9, to: 0 };
  const unproven = call(gate, stranger, "another secret");
  assert.equal(gate.answerAnybody(LINE, unproven, () => assert.fail("asked")).kind, "refused");
  const headers = call(gate, stranger);
  const proof = new CallProof("a secret", LINE, headers);
  const answer = gate.answerAnybody(LINE, headers, () => "an answer").headers;
  assert.equal(proof.noteOf(answer), "an answer");
  assert.equal(proof.noteOf({ "x-raft-note": `A${answer["x-raft-note"]}` }), undefined);
  assert.equal(gate.answerAnybody(LINE, headers, () => assert.fail("replayed")).kind, "refused");
});

test("another cluster, another target and strangers are refused with 403", () => {
  const gate = gateOf();
  const refusal = (change: Partial<Handshake>) => verdict(gate, call(gate, change));
  assert.equal(refusal({ clusterId: "other" }), "403 WRONG_CLUSTER");
  assert.equal(refusal({ to: 3 }), "403 WRONG_TARGET");
  assert.equal(refusal({ toIncarnation: 201 }), "403 WRONG_TARGET");
  assert.equal(refusal({ from: 2 }), "403 WRONG_TARGET");
  assert.equal(refusal({ from: 9 }), "403 UNKNOWN_MEMBER");
  assert.equal(refusal({ fromIncarnation: 100 }), "403 WRONG_INCARNATION");
});

test("whoever does not hold the secret learns which versions are spoken and nothing else", () => {
  const gate = gateOf();
  const { "x-raft-proof": _, ...unproven } = call(gate);
  const strangers: readonly Headers[] = [
    {},
    unproven,
    call(gate, {}, "another secret"),
    call(gate, { challenge: "1.made-up.seal" }),
    call(gate, { from: 9 }, "another secret"),
  ];
  for (const headers of strangers) {
    const check = gate.check(LINE, headers, "10.0.0.1");
    assert.equal(check.kind, "refused");
    assert.deepEqual(check.headers, { "x-raft-versions": "2-2" });
  }
});

test("a challenge is taken once, within its time, by the process that gave it out", () => {
  const clock = new ManualClock();
  const gate = gateOf(clock);
  const used = call(gate);
  assert.equal(verdict(gate, used), "accepted");
  assert.equal(verdict(gate, used), "401 STALE_CHALLENGE");
  const late = call(gate);
  clock.advance(10_001);
  assert.equal(verdict(gate, late), "401 STALE_CHALLENGE");
  assert.equal(verdict(gate, used), "401 STALE_CHALLENGE");
  assert.equal(verdict(gateOf(clock), call(gate)), "401 STALE_CHALLENGE");
});

test("a challenge does not tell since when the process runs", () => {
  const clock = new ManualClock();
  const stamps = [gateOf(clock), gateOf(clock)].map((gate) =>
    Number.parseInt(gate.challenge()[CHALLENGE_HEADER] ?? "", 10),
  );
  assert.notEqual(stamps[0], stamps[1]);
});

test("a call without the secret does not use its challenge up", () => {
  const gate = gateOf();
  const challenge = gate.challenge()[CHALLENGE_HEADER] ?? "";
  assert.equal(verdict(gate, call(gate, { challenge }, "a guess")), "403 WRONG_SECRET");
  assert.equal(verdict(gate, call(gate, { challenge })), "accepted");
});

test("while a secret is replaced either is accepted", () => {
  const gate = gateOf(undefined, ["a new secret", "a secret"]);
  assert.equal(verdict(gate, call(gate)), "accepted");
  assert.equal(verdict(gate, call(gate, {}, "a new secret")), "accepted");
  assert.equal(verdict(gate, call(gate, {}, "an older secret")), "403 WRONG_SECRET");
});

test("a call of 0.1.0, and of versions to come, is told that there is no common version", () => {
  const gate = gateOf();
  assert.equal(verdict(gate, { "x-raft-version": "1" }), "426 NO_COMMON_VERSION");
  const newer = { ...call(gate), "x-raft-versions": "3-4" };
  assert.equal(verdict(gate, newer), "426 NO_COMMON_VERSION");
});

test("a refused call tells which life of this node its caller means", () => {
  const claims: Claim[] = [];
  const gate = gateOf(new ManualClock(), SELF.secrets, (claim) => claims.push(claim));
  const told = (change: Partial<Handshake>, secret?: string): unknown[] => {
    gate.check(LINE, call(gate, change, secret), "10.0.0.1");
    return claims.splice(0).map((claim) => [claim.clusterId, claim.incarnation, claim.isProven]);
  };
  assert.deepEqual(told({ clusterId: "another", toIncarnation: 9 }), [["another", 9, true]]);
  assert.deepEqual(told({ toIncarnation: 201 }), [["a cluster", 201, true]]);
  assert.deepEqual(told({ clusterId: "another" }, "guessed"), [["another", 202, false]]);
  for (const change of [{}, { from: 3 }, { to: 3, clusterId: "another" }, { from: 2 }]) {
    assert.deepEqual(told(change), [], JSON.stringify(change));
  }
});
