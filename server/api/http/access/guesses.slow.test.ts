import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { StillClock } from "../../../platform/testing/still-clock.ts";
import { WRONG_PER_SECOND } from "../../access/strangers.ts";
import { newToken } from "../../access/token.ts";
import { errorCode, type Fixture, request, startFixture } from "../testing/http-fixture.ts";

let fixture: Fixture;
let admin = "";

before(async () => {
  // More guesses are allowed as time passes, and three hundred take seconds on a busy machine.
  fixture = await startFixture({ clock: new StillClock() });
  const made = await request(fixture.port, "POST /v1/tokens", [], '{"name":"root","admin":true}');
  admin = JSON.parse(made.body).token;
  const settings = '{"tokensRequired":true}';
  assert.equal(
    (await request(fixture.port, "PATCH /v1/cluster/settings", [], settings)).status,
    200,
  );
});
after(() => fixture.close());

function ask(token?: string) {
  const headers = token === undefined ? [] : [`Authorization: Bearer ${token}`];
  return request(fixture.port, "GET /v1/kv?limit=1", headers);
}

test("who has no token is told what to send", async () => {
  const answer = await ask();
  assert.deepEqual([answer.status, answer.headers.get("www-authenticate")], [401, "Bearer"]);
});

test("who guesses tokens is held back, and whoever has one does not notice", async () => {
  let reads = 0;
  const { gateway } = fixture;
  const read = gateway.read.bind(gateway);
  gateway.read = (...call) => {
    reads += 1;
    read(...call);
  };
  const guesses = Array.from({ length: 3 * WRONG_PER_SECOND }, () => ask(newToken()));
  const answers = await Promise.all(guesses);
  const refused = answers.filter(({ status }) => status === 429);
  const wrong = answers.filter(({ status }) => status === 401);
  assert.equal(refused.length + wrong.length, answers.length);
  assert.equal(wrong.length, WRONG_PER_SECOND);
  assert.equal(reads, wrong.length, "a refused one costs the leader nothing");
  for (const each of refused) {
    assert.deepEqual([errorCode(each), each.headers.get("retry-after")], ["LIMIT_REACHED", "1"]);
  }
  assert.equal((await ask(admin)).status, 200);
  assert.equal((await ask()).status, 401, "who sends none guesses nothing");
});
