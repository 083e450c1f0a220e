import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeNested, encodePut } from "../../../kv/index.ts";
import { fill } from "../../../platform/testing/accounts.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { RequestLimits } from "../request-limits.ts";
import { submit, submitInTurn } from "./submit.ts";

test("On a small node, only a write with a long result waits for room", async () => {
  const gateway = new FakeGateway();
  const writer = { gateway, limits: new RequestLimits() };
  const put = encodePut({ key: "long", value: "v".repeat(1_000), type: "text" });
  await new Promise((done) => submit(writer, put, done));
  const other = fill(gateway.memory, "redis-replies");
  const { turns } = gateway.memory;
  const take = (start: string): Promise<unknown> => {
    const keys = { start, end: `${start}~` };
    const whenMet = [{ kind: "delete", keys, wantPrevious: true }] as const;
    const command = encodeNested({ compares: [], whenMet, otherwise: [] });
    return new Promise((done) => submitInTurn(turns, writer, command, done, 500));
  };
  const long = take("long");
  await take("short");
  assert.deepEqual([turns.isBlocked, gateway.reader.keyCount], [true, 1]);
  other.close();
  gateway.clock.advance(10);
  await long;
  assert.equal(gateway.reader.keyCount, 0);
});
