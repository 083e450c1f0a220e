import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { LOWEST_SERVED_LEVEL } from "../../../platform/features.ts";
import { PeerCaller } from "../outbound/member-calls.ts";
import type { PeerEncryption } from "../security/encryption.ts";
import { LoopbackNode, SECRET } from "../testing/loopback.ts";
import type { Claim } from "../transport.ts";
import { vouchPathOf } from "./vouch.ts";
import { VouchThread } from "./vouch-thread.ts";

const SELF = { id: 1, incarnation: 101, peerAddress: "a:1", featureLevel: LOWEST_SERVED_LEVEL };
const VOUCHING = { leadsIn: 7, behindSince: 1_700_000_000_000, afterMs: 0, forMs: 0 };

async function pair(
  context: TestContext,
  encryption: PeerEncryption = "off",
): Promise<readonly [LoopbackNode, LoopbackNode]> {
  const open = (id: number): LoopbackNode =>
    new LoopbackNode(id, 100 + id, "127.0.0.1:0", [SECRET], encryption);
  const nodes = [open(1), open(2)] as const;
  context.after(() => Promise.all(nodes.map((node) => node.close())));
  await Promise.all(nodes.map((node) => node.listen()));
  for (const node of nodes) node.transport.setMembers(nodes.map(({ member }) => member));
  await nodes[0].untilUp(2);
  return nodes;
}

/** The thread has no transport, whose keep-alive would replace the order at each new connection. */
async function calledByThread(
  context: TestContext,
  secret: string,
): Promise<readonly [callee: LoopbackNode, vouchOnce: (leadsIn: number) => void]> {
  const callee = new LoopbackNode(2);
  const thread = new VouchThread(assert.ifError);
  context.after(() => thread.close());
  context.after(() => callee.close());
  await callee.listen();
  const caller = new PeerCaller({
    self: { ...SELF, clusterId: secret === SECRET ? "loopback" : "other", secrets: [secret] },
    clock: callee.clock,
    connect: () => undefined,
    isFresh: () => false,
    configurationIndex: () => 0,
  });
  const vouchOnce = (leadsIn: number): void => {
    const path = vouchPathOf({ ...VOUCHING, leadsIn });
    const call = caller.openCallFor(callee.member, path);
    const calls = [{ ...call, host: "127.0.0.1", port: callee.port, encryption: undefined }];
    thread.order({ calls, afterMs: 0, everyMs: 50, forMs: 0 });
  };
  return [callee, vouchOnce];
}

function vouchesAt({ events }: LoopbackNode): readonly unknown[] {
  return events.flatMap((event) => (event.kind === "vouch" ? [event.vouch] : []));
}

test("a vouch tells that its follower waits for a checkpoint", async (context) => {
  const [first, second] = await pair(context);
  const vouch = { leadsIn: 0, behindSince: 5, isWaiting: true } as const;
  first.transport.vouch({ ...vouch, afterMs: 0, forMs: 600_000 });
  await second.until(() => vouchesAt(second).length > 0);
  assert.deepEqual(vouchesAt(second)[0], { from: 1, ...vouch });
});

for (const encryption of ["off", "on"] as const) {
  test(`vouches are repeated for their time, with encryption ${encryption}`, async (context) => {
    const [first, second] = await pair(context, encryption);
    first.transport.vouch({ ...VOUCHING, forMs: 600_000 });
    await second.until(() => vouchesAt(second).length >= 3);
    const { leadsIn, behindSince } = VOUCHING;
    assert.deepEqual(vouchesAt(second)[2], { from: 1, leadsIn, behindSince });
  });
}

test("the thread calls a member as soon as it is connected, before any work", async (context) => {
  const order = context.mock.method(VouchThread.prototype, "order");
  const [, second] = await pair(context);
  const ports = order.mock.calls.flatMap((call) => call.arguments[0].calls.map(({ port }) => port));
  assert.ok(ports.includes(second.port));
});

test("a vouch arrives although its challenge has become stale", async (context) => {
  const [callee, vouchOnce] = await calledByThread(context, SECRET);
  vouchOnce(7);
  await callee.until(() => vouchesAt(callee).length === 1);
  for (let ticks = 0; ticks < 11; ticks += 1) callee.clock.tick();
  vouchOnce(8);
  await callee.until((event) => event.kind === "vouch" && event.vouch.leadsIn === 8);
});

test("neither a keep-alive nor a caller that is no member vouches", async (context) => {
  const [first, second] = await pair(context);
  const called = (membership: "member" | "unknown"): Promise<void> =>
    new Promise((resolve) => {
      second.membership = () => {
        setImmediate(resolve);
        return membership;
      };
    });
  const keptAlive = called("member");
  first.clock.tick();
  await keptAlive;
  const refused = called("unknown");
  first.transport.vouch({ ...VOUCHING, forMs: 600_000 });
  await refused;
  assert.deepEqual(vouchesAt(second), []);
});

test("a vouch with another secret is refused", async (context) => {
  const [callee, vouchOnce] = await calledByThread(context, "another secret");
  const claimed = new Promise<Claim>((resolve) => {
    callee.claimed = resolve;
  });
  vouchOnce(7);
  assert.equal((await claimed).isProven, false);
  assert.deepEqual(vouchesAt(callee), []);
});
