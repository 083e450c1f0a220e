import assert from "node:assert/strict";
import { test } from "node:test";
import {
  answerHeaders,
  CallProof,
  commonVersion,
  type Handshake,
  handshakeHeaders,
  readAnswer,
  readHandshake,
} from "./handshake.ts";

const LINE = { method: "GET", path: "/raft/stream?channel=control" } as const;
const CALL: Handshake = {
  clusterId: "a cluster ü",
  from: 1,
  fromIncarnation: 101,
  fromAddress: "first:7001",
  configurationIndex: 7,
  fresh: true,
  to: 2,
  toIncarnation: 202,
  challenge: "a challenge",
  nonce: "0123456789abcdef",
};
const ANSWER = {
  info: { id: 2, incarnation: 202, fresh: false, featureLevel: 2, lowestLevel: 1 },
  refusal: undefined,
} as const;

test("what each side says about itself arrives as it was sent", () => {
  assert.deepEqual(readHandshake(handshakeHeaders(CALL)), CALL);
  assert.deepEqual(readAnswer(answerHeaders(ANSWER)), ANSWER);
  const refused = { ...ANSWER, refusal: "WRONG_INCARNATION" } as const;
  assert.deepEqual(readAnswer(answerHeaders(refused)), refused);
});

test("a level from 6 on is sent as the number of its meaning", () => {
  const answer = { ...ANSWER, info: { ...ANSWER.info, featureLevel: 6 } };
  const headers = answerHeaders(answer);
  assert.match(String(headers["x-raft-feature-level"]), /^6\d\d$/u);
  assert.deepEqual(readAnswer(headers), answer);
});

test("a proof holds for one secret, one call and every word of it", () => {
  const proven = new CallProof("secret", LINE, handshakeHeaders(CALL)).proven(
    handshakeHeaders(CALL),
  );
  const holds = (
    secret: string,
    line: typeof LINE | { method: "POST"; path: string },
    headers = proven,
  ) => new CallProof(secret, line, headers).isProven(headers);
  assert.equal(holds("secret", LINE), true);
  assert.equal(holds("another", LINE), false);
  assert.equal(holds("secret", { method: "POST", path: "/raft/messages" }), false);
  for (const name of Object.keys(proven)) {
    assert.equal(holds("secret", LINE, { ...proven, [name]: "9" }), false, name);
  }
});

test("an answer is proven for the call it answers, and is no proof of a call", () => {
  const call = new CallProof("secret", LINE, handshakeHeaders(CALL));
  const other = new CallProof(
    "secret",
    LINE,
    handshakeHeaders({ ...CALL, nonce: "another-nonce" }),
  );
  const answer = call.provenAnswer(answerHeaders(ANSWER));
  assert.equal(call.isAnswerProven(answer), true);
  assert.equal(other.isAnswerProven(answer), false);
  assert.equal(call.isProven(answer), false);
  // The lowest level is outside the proof, for the reason in handshake.ts.
  for (const name of Object.keys(answer).filter((each) => each !== "x-raft-lowest-level")) {
    assert.equal(call.isAnswerProven({ ...answer, [name]: "9" }), false, name);
  }
});

test("the keys of a call differ by direction, nonce, challenge and secret", () => {
  const calls = [
    new CallProof("secret", LINE, handshakeHeaders(CALL)),
    new CallProof("another", LINE, handshakeHeaders(CALL)),
    new CallProof("secret", LINE, handshakeHeaders({ ...CALL, nonce: "another-nonce" })),
    new CallProof("secret", LINE, handshakeHeaders({ ...CALL, challenge: "another" })),
  ];
  const keys = calls.flatMap(({ keys: { fromCaller, fromCallee } }) => [fromCaller, fromCallee]);
  assert.equal(new Set(keys.map((key) => key.toString("hex"))).size, 8);
});

test("headers that are missing or malformed are no handshake", () => {
  const good = handshakeHeaders(CALL);
  for (const name of Object.keys(good)) {
    if (name === "x-raft-versions") continue;
    assert.equal(readHandshake({ ...good, [name]: undefined }), undefined, name);
    assert.equal(readHandshake({ ...good, [name]: "" }), undefined, name);
  }
  const numbers = ["-1", "1.5", "0x1", "1e3", "01", " 1", "9007199254740992", "NaN", "1,1"];
  for (const text of numbers) {
    for (const name of ["x-raft-from", "x-raft-from-incarnation", "x-raft-to"]) {
      assert.equal(readHandshake({ ...good, [name]: text }), undefined, `${name}: ${text}`);
    }
  }
  assert.equal(readHandshake({ ...good, "x-raft-from": "0" }), undefined);
  assert.equal(readHandshake({ ...good, "x-raft-cluster": "%zz" }), undefined);
});

test("the newest version that both ends speak counts", () => {
  const common = (theirs: string | undefined, oldest: number, newest: number) =>
    commonVersion({ "x-raft-versions": theirs }, { oldest, newest });
  assert.equal(common("2-2", 2, 2), 2);
  assert.equal(common("2-3", 2, 5), 3);
  assert.equal(common("4-9", 2, 5), 5);
  assert.equal(common("3-4", 2, 2), undefined);
  assert.equal(common("1-1", 2, 2), undefined);
  for (const text of [undefined, "", "2", "2-", "a-b", "2-2-2"]) {
    assert.equal(common(text, 2, 2), undefined, text);
  }
});
