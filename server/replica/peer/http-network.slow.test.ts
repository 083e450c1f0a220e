import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { type TestContext, test } from "node:test";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { type Survey, Surveyor } from "../discovery/survey.ts";
import { HttpNetwork } from "./http-network.ts";
import { Connector } from "./outbound/connector.ts";
import { HttpConnection } from "./outbound/http-connection.ts";
import type { PeerEncryption } from "./security/encryption.ts";
import { LoopbackNode, SECRET } from "./testing/loopback.ts";
import { type Names, useNames } from "./testing/names.ts";

const RIGHT = "127.0.0.1";
/** An IPv6 address that also works on a machine without `::1`. */
const RIGHT_IPV6 = "::ffff:7f00:1";
const WRONG = "127.0.0.2";
const LIMIT = { timeout: 20_000 };
const LINUX = { ...LIMIT, skip: process.platform !== "linux" && `needs ${WRONG}, as on Linux` };

async function listening(t: TestContext, id: number, address: string, encryption?: PeerEncryption) {
  const node = new LoopbackNode(id, 100 + id, address, [SECRET], encryption);
  t.after(() => node.close());
  await node.listen();
  return node;
}

async function pair(t: TestContext, names: Names, encryption?: PeerEncryption) {
  useNames(t, names);
  const caller = await listening(t, 1, `${RIGHT}:0`, encryption);
  const callee = await listening(t, 2, `${RIGHT}:0`, encryption);
  const peerAddress = `kv.test.:${callee.port}`;
  const members = [{ ...callee.member, peerAddress }];
  const survey = (): Promise<Survey> => {
    const { network, clock } = caller;
    const parts = { network, clock, secrets: [SECRET], token: "", names: [peerAddress] };
    return new Promise((resolve) => new Surveyor(parts).survey(resolve));
  };
  return { caller, callee, survey, dial: () => caller.transport.setMembers(members) };
}

for (const [where, names] of [
  ["the IPv6 address from DNS", { ipv4: [WRONG], ipv6: [RIGHT_IPV6] }],
  ["the address from the hosts file", { ipv4: [WRONG], system: [RIGHT] }],
  ["the IPv6 address from the hosts file", { system: [WRONG, RIGHT_IPV6] }],
] as const) {
  for (const encryption of ["off", "on"] as const) {
    test(`a member is reached at ${where}, with encryption ${encryption}`, LINUX, async (t) => {
      const { caller, dial } = await pair(t, names, encryption);
      dial();
      await caller.untilUp(2);
    });
  }

  test(`a survey finds a node at ${where}, and counts the node once`, LINUX, async (t) => {
    const { silent, withoutDiscover } = await (await pair(t, names)).survey();
    assert.equal(withoutDiscover.length, 1);
    assert.deepEqual(silent, [`${withoutDiscover[0]}: it runs without --discover`]);
  });
}

test(
  "a survey keeps a silent address beside one that answers: it may have data",
  LINUX,
  async (t) => {
    const { survey } = await pair(t, { ipv4: [RIGHT, WRONG], ipv6: [RIGHT_IPV6] });
    assert.match((await survey()).silent.join(), /ECONNREFUSED 127\.0\.0\.2/u);
  },
);

test("a member is reached although another node accepts at the first address", LINUX, async (t) => {
  const { caller, callee, dial } = await pair(t, { ipv4: [WRONG], system: [RIGHT] });
  await listening(t, 3, `${WRONG}:${callee.port}`);
  dial();
  await caller.untilUp(2);
});

test(
  "the error of a dial is reported once, and kept until the member answers",
  LINUX,
  async (t) => {
    const { caller, callee, dial } = await pair(t, { ipv4: [WRONG] });
    const reason = `connect ECONNREFUSED ${WRONG}:${callee.port}`;
    dial();
    await caller.until(({ kind }) => kind === "notice");
    assert.deepEqual(caller.transport.dialErrors, [{ id: 2, reason }]);
    await listening(t, 2, `${WRONG}:${callee.port}`);
    await caller.untilUp(2);
    assert.deepEqual(caller.transport.dialErrors, []);
    const notices = caller.events.flatMap((event) => (event.kind === "notice" ? event.notice : []));
    assert.deepEqual(notices, [
      { kind: "dial-failed", id: 2, reason },
      { kind: "link-restored", id: 2 },
    ]);
  },
);

test(
  "an address that accepts keeps its place until it has been silent for a second",
  LINUX,
  async (t) => {
    const { caller, callee } = await pair(t, { ipv4: [WRONG], system: [RIGHT] });
    const silent = createServer().listen(callee.port, WRONG);
    t.after(() => silent.close());
    await once(silent, "listening");
    const clock = new ManualClock();
    const network = new HttpNetwork(clock, { encryption: "off", secrets: [] });
    t.after(() => network.close(() => {}));
    const outcomes: string[] = [];
    for (const waitMs of [999, 1_000, 0]) {
      const claim = { clusterId: "", from: caller.id, to: callee.id };
      const connection = network.connect(`kv.test.:${callee.port}`, claim);
      const outcome = new Promise<string>((resolve) => {
        silent.once("connection", (socket) => socket.on("data", () => resolve("silent")));
        const events = { answered: () => resolve("answered"), upgraded() {}, failed: resolve };
        connection?.request({ method: "GET", path: "/", headers: {} }, events).end();
      });
      outcomes.push(await outcome);
      clock.advance(waitMs);
      connection?.close();
      connection?.missed?.();
    }
    assert.deepEqual(outcomes, ["silent", "silent", "answered"]);
  },
);

test("the time for finding an address does not age the challenge", LIMIT, async (t) => {
  const { caller, survey } = await pair(t, { ipv4: [RIGHT] });
  const { connect } = Connector.prototype;
  let nowMs = 0;
  t.mock.method(caller.clock, "now", () => nowMs);
  t.mock.method(
    Connector.prototype,
    "connect",
    function (this: Connector, ...given: Parameters<typeof connect>) {
      nowMs += 60_000;
      return connect.apply(this, given);
    },
  );
  const requests = t.mock.method(HttpConnection.prototype, "request");
  await survey();
  // With slow round trips, a second challenge would exceed the callee's limit for strangers.
  assert.equal(requests.mock.callCount(), 2);
});
