import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_KEYS } from "../api/due/shown.ts";
import { FakeGateway } from "../api/http/testing/fake-gateway.ts";
import { encodePut } from "../kv/index.ts";
import { type Answering, ReplicaGateway } from "./replica-gateway.ts";

const COMMAND = encodePut({ key: "a", value: Buffer.from("1"), type: "text" });

function replicaOf(fake: FakeGateway): Answering {
  return {
    submit: (write, done) => fake.submit(write, done),
    read: (request, done) => fake.read({ ...request, shows: NO_KEYS }, done),
    askMembers: (question, done) => fake.askMembers(question, done),
    onAdvance: (listener) => fake.onAdvance(listener),
    leader: fake.leader(),
    hasState: fake.hasState(),
    isReady: fake.isReady(),
  };
}

test("A node within a program always forwards, and any other node as the client asks", () => {
  for (const alwaysForwards of [true, false]) {
    const fake = new FakeGateway();
    const { reader, clocks } = fake;
    const parts = { replica: replicaOf(fake), reader, clocks, status: () => fake.status() };
    const gateway = new ReplicaGateway({
      ...parts,
      alwaysForwards,
      clock: fake.clock,
      timeoutMs: 1,
    });
    gateway.submit({ command: COMMAND, forward: false }, () => {});
    gateway.read({ consistency: "stale", minRevision: 7, forward: false }, () => {});
    assert.equal(fake.lastForward, alwaysForwards);
    assert.deepEqual(fake.lastRead, {
      consistency: "stale",
      minRevision: 7,
      forward: alwaysForwards,
    });
  }
});
