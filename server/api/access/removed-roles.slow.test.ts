import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { Keyring } from "./keyring.ts";
import { setRole } from "./set-role.ts";
import { changeSystem, type Decide } from "./system-change.ts";
import { newToken } from "./token.ts";
import { issue, revoke, tokensIn } from "./tokens.ts";

test("a new role gives nothing to the tokens of a removed role with its name", async () => {
  const gateway = new FakeGateway();
  const { system } = gateway.reader;
  const keyring = new Keyring(gateway);
  const change = async (decide: Decide<string>): Promise<void> => {
    const changed = await new Promise((done) => changeSystem(gateway, true, decide, done));
    assert.equal(Object(changed).kind, "changed");
  };
  const create = async (...roleNames: string[]): Promise<string> => {
    const token = newToken();
    await change(issue(token, { name: "ann", roleNames }, 0, () => {}));
    return token;
  };
  const allow = (name: string, prefix: string) =>
    change(setRole(name, [{ prefix, may: ["read"] }]));
  await allow("témp", "shop/");
  await allow("kept", "blog/");
  const old = await create("témp", "kept");
  const connected = keyring.find(old);
  await change(setRole("témp", undefined));
  const early = await create("témp");
  await allow("other", "other/");
  await change(setRole("other", undefined));
  await allow("témp", "hr/");
  assert.deepEqual(
    [connected, keyring.find(old), keyring.find(early)].map((one) =>
      one?.roles.map(({ prefix }) => prefix),
    ),
    [["blog/"], ["blog/"], ["hr/"]],
  );
  assert.deepEqual(
    tokensIn(system).map(({ roleNames }) => roleNames),
    [["kept"], ["témp"]],
  );
  for (const number of [1, 2]) await change(revoke(number));
  await change(setRole("kept", undefined));
  assert.deepEqual(system.list("removed-role/"), []);
});
