/** Rights end at once, whether the change arrives in the log or in a snapshot. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { encodePut } from "../kv/index.ts";
import { captureChunks, restoreFrom } from "../kv/testing/entries.ts";
import { setRole } from "./access/set-role.ts";
import { asNode } from "./access/system-change.ts";
import { requireTokens, revoke, tokensIn } from "./access/tokens.ts";
import { withPort } from "./etcd/testing/etcd-port.ts";
import { WATCH_REQUEST, WATCH_RESPONSE } from "./etcd/wire/watch-messages.ts";
import { FakeGateway } from "./http/testing/fake-gateway.ts";
import { startFixture } from "./http/testing/http-fixture.ts";
import { Talker } from "./resp/testing/talker.ts";
import {
  change,
  giveToken,
  openPorts,
  PROTOCOLS,
  requireToken,
  writing,
} from "./testing/three-ports.ts";

async function put(gateway: FakeGateway, key: string): Promise<void> {
  const command = encodePut({ key, value: Buffer.from("secret"), type: "text" });
  const { revision } = gateway.reader;
  await new Promise((done) => asNode(gateway).submit({ command, forward: true }, done));
  assert.ok(gateway.reader.revision > revision, "the put is applied");
}

const IN_A_SNAPSHOT: Readonly<Record<string, (leader: FakeGateway) => Promise<unknown>>> = {
  revocation: (leader) => {
    const clerk = tokensIn(leader.reader.system).find(({ name }) => name === "clerk");
    return change(leader, revoke(clerk?.number ?? assert.fail("the clerk has a token")));
  },
  "changed role": (leader) =>
    change(leader, setRole("staff", [{ prefix: "bank/", may: ["write"] }])),
};

for (const [what, endRights] of Object.entries(IN_A_SNAPSHOT)) {
  for (const protocol of PROTOCOLS) {
    test(`A ${what} in a snapshot ends the rights of a known token: ${protocol}`, async (context) => {
      const { gateway, ask } = await openPorts(context);
      await requireToken(gateway);
      await change(gateway, setRole("staff", [{ prefix: "shop/", may: ["write"] }]));
      const token = await giveToken(gateway, { name: "clerk", roleNames: ["staff"] });
      const write = () => ask(protocol, writing(protocol, "shop/a", { token }));
      // The first call of an etcd client makes a write of its own.
      await write();
      const before = captureChunks(gateway.machine);
      await endRights(gateway);
      const after = captureChunks(gateway.machine);
      restoreFrom(gateway.machine, before);
      const { revision } = gateway.reader;
      // A write would take the revision that the later snapshot has given to the change of rights.
      gateway.writeOutcome = { kind: "not-applied", reason: "starting", leader: undefined };
      const { submitted } = gateway;
      assert.match(await write(), /^HTTP\/1.1 503 |-LOADING /u);
      assert.equal(gateway.submitted, submitted + 1);

      restoreFrom(gateway.machine, after);
      assert.ok(gateway.reader.revision > revision);
      const answer = await write();
      assert.match(answer, /^HTTP\/1.1 40[13] |-WRONGPASS |-NOPERM /u);
    });
  }
}

const WITHOUT_A_TOKEN: Readonly<Record<string, (gateway: FakeGateway) => Promise<Talker>>> = {
  "has sent RESET": async (gateway) => {
    const talker = new Talker(gateway);
    await talker.command("RESET");
    return talker;
  },
  "connected while tokens were needed": async (gateway) => {
    await change(gateway, requireTokens(true));
    const talker = new Talker(gateway);
    await change(gateway, requireTokens(false));
    return talker;
  },
  "connected to a node without its state": async (gateway) => {
    gateway.isConfirmed = false;
    const talker = new Talker(gateway);
    gateway.isConfirmed = true;
    return talker;
  },
};

for (const [what, connect] of Object.entries(WITHOUT_A_TOKEN)) {
  test(`tokens=on disconnects a subscriber that ${what}`, async () => {
    const gateway = new FakeGateway();
    await giveToken(gateway, { name: "root", admin: true });
    const talker = await connect(gateway);
    assert.match(await talker.command("SUBSCRIBE", "news"), /subscribe/u);
    gateway.clock.advance(1_000);
    assert.equal(talker.isEnded, false);
    await change(gateway, requireTokens(true));
    gateway.clock.advance(1_000);
    assert.equal(talker.isEnded, true);
  });
}

test("A connection that has not authenticated yet stays open while tokens are needed", async () => {
  const gateway = new FakeGateway();
  const { root } = await requireToken(gateway);
  const talker = new Talker(gateway);
  assert.match(await talker.command("PING"), /^-NOAUTH /u);
  gateway.clock.advance(5_000);
  assert.equal(await talker.command("AUTH", root), "+OK\r\n");
});

for (const query of ["from=0", "snapshot=true", "from=0&wait=30s"]) {
  test(`A watch without a token gets no data of a state that needs one: ${query}`, async (context) => {
    const { gateway, port, close } = await startFixture();
    context.after(close);
    gateway.readOutcome = { kind: "refused", reason: "starting", leader: undefined };
    const answer = fetch(`http://127.0.0.1:${port}/v1/watch?${query}`);
    while (gateway.lastRead === undefined) await nextTurn();
    gateway.readOutcome = undefined;
    await requireToken(gateway);
    await put(gateway, "key");
    assert.doesNotMatch(await (await answer).text(), /secret/u);
  });
}

test("An etcd watch without a token gets no data of a state that needs one", () =>
  withPort(async ({ gateway, client }) => {
    const stream = client.open("Watch/Watch");
    stream.send(WATCH_REQUEST, { create_request: { key: "key" } });
    await stream.take(WATCH_RESPONSE, 1);
    await requireToken(gateway);
    await put(gateway, "key");
    assert.equal((await stream.ended).code, 14);
    assert.doesNotMatch(stream.messages.join(), /secret/u);
  }));
