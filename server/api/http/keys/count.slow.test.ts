import assert from "node:assert/strict";
import { test } from "node:test";
import { KvStateMachine } from "../../../kv/index.ts";
import { COUNTED_STORES } from "../../../kv/testing/counted-stores.ts";
import { Talker } from "../../resp/testing/talker.ts";
import { FakeGateway } from "../testing/fake-gateway.ts";
import { request, startFixture } from "../testing/http-fixture.ts";

const KEYS = Array.from({ length: 6_000 }, (_, at) => `k${10_000 + at}`);

for (const [name, counted] of Object.entries(COUNTED_STORES)) {
  test(`A count walks its range only if ranks cannot tell: ${name}`, async (t) => {
    const touched = { records: 0 };
    const gateway = new FakeGateway(new KvStateMachine({ openStore: counted(touched) }));
    const talker = new Talker(gateway);
    await talker.command("MSET", "other", "v", ...KEYS.flatMap((key) => [key, "v"]));
    const past = `prefix=k&revision=${gateway.reader.revision}`;
    await talker.say("DEL k10000 k10001\r\nSET ka v\r\nSET kb v\r\nSET kc v\r\nDEL kc\r\n");
    const fixture = await startFixture({}, gateway);
    t.after(() => fixture.close());
    const count = async (query: string): Promise<unknown> => {
      touched.records = 0;
      return JSON.parse((await request(fixture.port, `GET /v1/kv?count=true&${query}`)).body).count;
    };
    for (const query of ["prefix=k", `prefix=k&limit=${KEYS.length}`, past]) {
      assert.equal(await count(query), KEYS.length);
      assert.ok(touched.records < 600, `${touched.records} records`);
    }
    assert.equal(await count("prefix=k&limit=5"), 5);
    await talker.command("MSET", ...KEYS.flatMap((key) => [`z${key}`, "v"]));
    assert.equal(await count(past), KEYS.length);
    assert.ok(touched.records >= KEYS.length, "after many changes, the range is walked");
    t.mock.getter(gateway.reader, "isRanking", () => true);
    // Without ranks, this call would scan the range in one turn.
    t.mock.method(gateway.reader, "countKeys", assert.fail);
    assert.equal(await count("prefix=k"), KEYS.length);
    assert.ok(touched.records >= KEYS.length);
  });
}
