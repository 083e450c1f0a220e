/** Idle waiters add nothing to the cost of a job or a timeout. The tests count accesses. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { SlicedWork } from "../../../platform/sliced-work.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { Talker } from "../testing/talker.ts";
import { type Waiter, Waiting } from "./waiting.ts";

const KEYS = ["a", "b", "c"];

interface Kind {
  readonly waiter: Pick<Waiter, "of" | "group" | "hasMore">;
  /** Gives the key "b" its kind, or an element. */
  readonly write: readonly string[];
}

const XADD = ["XADD", "b", "*", "field", "value"];
const KINDS: Readonly<Record<string, Kind>> = {
  "pops of lists": { waiter: { of: "list" }, write: ["RPUSH", "b", "job"] },
  "consumers of a group": {
    waiter: { of: "stream", group: "g", hasMore: (_key, others) => others === 0 },
    write: XADD,
  },
  "readers of a stream": { waiter: { of: "stream", hasMore: () => false }, write: XADD },
};

/** Counts every access to a property of the objects that it wraps. */
class Touches {
  count = 0;

  of<Target extends object>(target: Target): Target {
    return new Proxy(target, {
      get: (_, name) => {
        this.count += 1;
        return Reflect.get(target, name);
      },
    });
  }
}

function setUp() {
  const gateway = new FakeGateway();
  const { clock, channels } = gateway;
  const sliced = new SlicedWork(clock);
  const work = (step: () => boolean): void => sliced.add(step);
  const waiting = new Waiting({ gateway, work, clock, others: channels.others });
  return { gateway, waiting, client: new Talker(gateway), touches: new Touches() };
}

/** One more waiter comes and goes. For those who compete, a job arrives before. */
async function touchesBeside(idle: number, { waiter, write }: Kind): Promise<number> {
  const { waiting, client, touches } = setUp();
  const isReader = waiter.hasMore !== undefined && waiter.group === undefined;
  const join = () => waiting.join(touches.of({ ...waiter, keys: KEYS, wake: () => {} }));
  if (waiter.of === "stream") for (const key of KEYS) await client.command(...XADD.with(1, key));
  for (let count = 0; count < idle; count += 1) join();
  await nextTurn();
  touches.count = 0;
  if (!isReader) await client.command(...write);
  const leave = join();
  await nextTurn();
  leave();
  await nextTurn();
  return touches.count;
}

for (const [name, kind] of Object.entries(KINDS)) {
  test(`500 idle ${name} cost as much as 20`, async () => {
    assert.equal(await touchesBeside(500, kind), await touchesBeside(20, kind));
  });
}

test("500 idle waiters of another node cost a job as much as 20", async () => {
  const touchesBesideRemote = async (idle: number): Promise<number> => {
    const { gateway, client, touches } = setUp();
    const waits = Array.from({ length: idle }, (_, id) =>
      touches.of({ id, of: "list", since: 0, keys: KEYS } as const),
    );
    gateway.channels.others.waits.begin(2, waits);
    gateway.clocks.clusterTime += 10;
    await client.command("BLPOP", "b", "0");
    touches.count = 0;
    await new Talker(gateway, client.accounts).command("RPUSH", "b", "job");
    assert.equal(client.sent, "", "the job is left to the other node");
    return touches.count;
  };
  assert.equal(await touchesBesideRemote(500), await touchesBesideRemote(20));
});
