/** A token for some keys subscribes to patterns that match more than these. */
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { setRole } from "../../access/set-role.ts";
import { asNode, changeSystem, type Decide } from "../../access/system-change.ts";
import { type Grant, newToken } from "../../access/token.ts";
import { issue, requireTokens } from "../../access/tokens.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { Talker } from "../testing/talker.ts";

const SHOP = { prefix: "shop", may: ["read" as const] };
let gateway: FakeGateway;
let admin: Talker;

beforeEach(async () => {
  gateway = new FakeGateway();
  const token = await tokenFor({ admin: true });
  await change(requireTokens(true));
  admin = new Talker(gateway);
  await admin.command("AUTH", token);
});

async function change(decide: Decide<string>): Promise<void> {
  const { kind } = await new Promise<{ readonly kind: string }>((resolve) =>
    changeSystem(asNode(gateway), true, decide, resolve),
  );
  assert.equal(kind, "changed");
}

async function tokenFor(grant: Omit<Grant, "name">): Promise<string> {
  const token = newToken();
  await change(issue(token, { name: "some", ...grant }, 0, () => {}));
  return token;
}

async function clientWith(grant: Omit<Grant, "name">): Promise<Talker> {
  const client = admin.beside();
  assert.equal(await client.command("AUTH", await tokenFor(grant)), "+OK\r\n");
  return client;
}

/** Returns the channels of the messages that the client gets for the admin's commands. */
async function heard(client: Talker, commands: string): Promise<readonly string[]> {
  const before = client.sent.length;
  assert.doesNotMatch(await admin.say(`${commands.replaceAll("; ", "\r\n")}\r\n`), /^-/mu);
  await client.say("");
  const messages = client.sent.slice(before).split("message\r\n").slice(1);
  return messages.map(
    (message) => message.split("\r\n").findLast((line) => /^__key/u.test(line)) ?? "",
  );
}

const WRITES =
  "SET shop/a 1; SET bank:shop 1; PUBLISH __keyspace@x__:shop secret; " +
  "SELECT 1; SET shop/b 1; SELECT 0";

for (const pattern of ["__keyspace*:shop*", "__keyspace@*__:shop*", "__key*__:shop/?"]) {
  test(`${pattern} gives a token for that prefix only what the token may read`, async () => {
    for (const [db, channel] of ["__keyspace@0__:shop/a", "__keyspace@1__:shop/b"].entries()) {
      const client = await clientWith({ roles: [{ ...SHOP, db }] });
      assert.match(await client.command("PSUBSCRIBE", pattern), /psubscribe/u);
      assert.deepEqual(await heard(client, WRITES), [channel]);
    }
  });
}

test("a pattern that is meant for other keys is refused", async () => {
  const client = await clientWith({ roles: [SHOP] });
  for (const pattern of [
    "__keyspace*:sho*",
    "__keyspace*:*shop*",
    "__keyspace*",
    "__keyspace@1*:shop*",
    "__keyevent*:shop*",
    "__keyevent@0__:shop*",
    "*:shop*",
  ]) {
    assert.match(await client.command("PSUBSCRIBE", pattern), /^-NOPERM/u, pattern);
  }
});

for (const subscription of ["PSUBSCRIBE __keyspace*:shop*", "SUBSCRIBE __keyspace@0__:shop/a"]) {
  test(`the events of ${subscription} end as soon as a role loses its right`, async () => {
    await change(setRole("staff", [SHOP]));
    const client = await clientWith({ roles: [], roleNames: ["staff"] });
    await client.say(`${subscription}\r\n`);
    assert.deepEqual(await heard(client, WRITES), ["__keyspace@0__:shop/a"]);
    await change(setRole("staff", [{ prefix: "other", may: ["read"] }]));
    assert.deepEqual(await heard(client, WRITES), []);
  });
}

test("a subscription sends nothing that the connection's next token may not read", async () => {
  const client = await clientWith({ admin: true });
  await client.say("HELLO 3\r\nPSUBSCRIBE __key*\r\n");
  await client.command("AUTH", await tokenFor({ roles: [SHOP] }));
  assert.deepEqual(await heard(client, WRITES), ["__keyspace@0__:shop/a", "__keyevent@0__:set"]);
});
