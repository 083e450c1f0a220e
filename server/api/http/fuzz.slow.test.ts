/**
 * Sends seeded random requests, both complete and damaged, over raw sockets. The server must
 * continue to run, never answer with a 500, and only change its state for writes that it also
 * answers as such.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { type Fixture, openSocket, parseResponses, startFixture } from "./testing/http-fixture.ts";
import { damage, randomRequest } from "./testing/random-requests.ts";

const SEED = 20_250_101;
const ROUNDS = 800;

let fixture: Fixture;
before(async () => {
  fixture = await startFixture({ valueBytesMax: 200 });
});
after(() => fixture.close());

/** Sends the bytes in random pieces, closes its side, and returns the complete response. */
async function send(random: SeededRandom, bytes: string): Promise<string> {
  const socket = await openSocket(fixture.port);
  const chunks: Buffer[] = [];
  socket.on("data", (chunk) => chunks.push(chunk));
  const closed = new Promise((resolve) => socket.once("close", resolve));
  const cut = random.below(bytes.length + 1);
  socket.setNoDelay(true);
  socket.write(bytes.slice(0, cut), "latin1");
  await new Promise((next) => setImmediate(next));
  socket.end(bytes.slice(cut), "latin1");
  await closed;
  return Buffer.concat(chunks).toString("latin1");
}

/** The statuses that a write can only get after it was submitted. */
const AFTER_SUBMIT = new Set([200, 201, 409, 410, 412]);

/** Only status lines are parsed, because responses to HEAD have no body. */
function statuses(text: string): number[] {
  return [...text.matchAll(/HTTP\/1\.1 (\d{3}) /g)].map((match) => Number(match[1]));
}

test(`${ROUNDS} random exchanges leave the server unharmed`, async () => {
  const random = new SeededRandom(SEED);
  const { gateway, errors } = fixture;
  const seen = new Map<number, number>();
  for (let round = 0; round < ROUNDS; round++) {
    const context = `seed ${SEED}, round ${round}`;
    let bytes = "";
    const requests = 1 + random.below(3);
    for (let count = 0; count < requests; count++) bytes += randomRequest(random);
    const isDamaged = random.below(2) === 0;
    if (isDamaged) bytes = damage(random, bytes);

    const submitted = gateway.submitted;
    const { revision } = gateway.reader;
    const answers = statuses(await send(random, bytes));
    for (const status of answers) {
      assert(status < 500 && status >= 100, `${context}: ${status} for ${JSON.stringify(bytes)}`);
      seen.set(status, (seen.get(status) ?? 0) + 1);
    }
    assert.deepEqual(errors, [], context);
    const accepted = answers.filter((status) => AFTER_SUBMIT.has(status)).length;
    // The last write on a broken connection may be applied without an answer.
    assert(gateway.submitted - submitted <= accepted + 1, context);
    const final = answers.filter((status) => status !== 100).length;
    if (!isDamaged && final === requests && accepted === 0) {
      assert.equal(gateway.reader.revision, revision, context);
    }
  }
  // The requests must have reached the store, and have been refused in many ways.
  for (const status of [200, 400, 403, 404, 405, 412, 413, 415, 421]) {
    assert(seen.has(status), `no ${status} among ${[...seen.keys()]}`);
  }
});

test("random bytes are not HTTP, and nothing happens", async () => {
  const random = new SeededRandom(SEED);
  const { submitted } = fixture.gateway;
  for (let round = 0; round < 150; round++) {
    const length = 1 + random.below(400);
    const bytes = Array.from({ length }, () => String.fromCharCode(random.below(256))).join("");
    const context = `seed ${SEED}, round ${round}`;
    for (const { status } of parseResponses(await send(random, bytes))) {
      assert.equal(status, 400, context);
    }
  }
  assert.equal(fixture.gateway.submitted, submitted);
  assert.deepEqual(fixture.errors, []);
});
