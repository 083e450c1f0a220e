import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { errorCode, type Fixture, request, startFixture } from "../testing/http-fixture.ts";

let fixture: Fixture;
before(async () => {
  fixture = await startFixture();
});
after(() => fixture.close());

const KEPT = { file: "s3://b/é 1", time: 5, revision: 7, keys: 2, verified: true };
const PLACE = "/v1/backups?place=s3%3A%2F%2Fb%2F%C3%A9";

/** The test client sends and receives bodies with one character per byte. */
async function put(told: object, place = PLACE): Promise<string> {
  const body = Buffer.from(JSON.stringify(told)).toString("latin1");
  const answer = await request(fixture.port, `PUT ${place}`, [], body);
  return answer.status === 200 ? "told" : `${answer.status} ${errorCode(answer)}`;
}

async function known(): Promise<unknown> {
  const { body } = await request(fixture.port, "GET /v1/backups");
  return JSON.parse(Buffer.from(body, "latin1").toString());
}

test("what became of a backup is remembered, and a failure does not hide the last good one", async () => {
  assert.deepEqual(await known(), { backups: [] });
  const place = "s3://b/é";
  const triedAt = fixture.gateway.clocks.wallTimeMs;
  assert.equal(await put({ everyMs: 3_600_000, kept: KEPT }), "told");
  assert.deepEqual(await known(), {
    backups: [{ place, everyMs: 3_600_000, kept: KEPT, triedAt }],
  });
  assert.equal(await put({ failure: "no space left" }), "told");
  assert.deepEqual(await known(), {
    backups: [{ place, failure: "no space left", kept: KEPT, triedAt }],
  });
  assert.equal(await put({ kept: { ...KEPT, revision: 8 } }), "told");
  assert.deepEqual(await known(), {
    backups: [{ place, kept: { ...KEPT, revision: 8 }, triedAt }],
  });
  assert.equal((await request(fixture.port, `DELETE ${PLACE}`)).status, 200);
  assert.deepEqual(await known(), { backups: [] });
  assert.equal(errorCode(await request(fixture.port, `DELETE ${PLACE}`)), "NOT_FOUND");
});

test("what says nothing, or too much, is refused; and there is an end to places", async () => {
  const failure = "x";
  for (const told of [{}, { kept: KEPT, failure }, { kept: { file: "x" } }, { failure: "" }]) {
    assert.match(await put(told), /^400 /u, JSON.stringify(told));
  }
  assert.match(await put({ failure: "x".repeat(1_025) }), /^400 /u);
  assert.match(await put({ failure, everyMs: 0 }), /^400 /u);
  for (const place of ["", "?place=", `?place=${"x".repeat(1_001)}`]) {
    assert.equal(await put({ failure }, `/v1/backups${place}`), "400 BAD_REQUEST", place);
  }
  for (let at = 0; at < 100; at += 1) {
    assert.equal(await put({ failure }, `/v1/backups?place=${at}`), "told", `${at}`);
  }
  assert.equal(await put({ failure }), "429 NO_ROOM");
  assert.equal(await put({ failure }, "/v1/backups?place=7"), "told");
});
