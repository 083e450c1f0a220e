import assert from "node:assert/strict";
import { test } from "node:test";
import { setRole } from "../../access/set-role.ts";
import { change, giveToken, requireToken } from "../../testing/three-ports.ts";
import { type EtcdPort, withPort } from "../testing/etcd-port.ts";
import { NAMES_OF_ROLES } from "../wire/cluster-messages.ts";
import { NOTHING } from "../wire/kv-messages.ts";

const DENIED = "etcdserver: permission denied";

/** The calls resolve with the response without its header, or with the text of the error. */
function callerWith({ url }: EtcdPort, authorization: string) {
  return async (path: string, request = {}): Promise<unknown> => {
    const init = { method: "POST", body: JSON.stringify(request), headers: { authorization } };
    const response = await fetch(`${url}/v3/auth/${path}`, init);
    const { header, ...rest } = Object(await response.json());
    return header === undefined ? rest.message : rest;
  };
}

async function callers(port: EtcdPort) {
  const { gateway } = port;
  const { root } = await requireToken(gateway);
  await change(gateway, setRole("audit", [{ prefix: "", may: ["read"] }]));
  await change(
    gateway,
    setRole("staff", [
      { prefix: "a/", may: ["write", "read", "lock"] },
      { prefix: "b", may: ["write"] },
      { prefix: "c", may: ["lock"] },
      { db: 1, prefix: "d", may: ["read"] },
    ]),
  );
  const ann = await giveToken(gateway, { name: "ann", roleNames: ["staff"] });
  await giveToken(gateway, { name: "ann", roleNames: ["staff", "audit"] });
  return { root: callerWith(port, root), ann: callerWith(port, ann) };
}

test("without tokens anybody may list the roles, as Keyv does to check its connection", () =>
  withPort(async ({ client }) => {
    const response = await client.call("Auth/RoleList", [NOTHING, NAMES_OF_ROLES], {});
    assert.deepEqual("roles" in response ? response.roles : response, []);
  }));

test("an admin reads the names of tokens as users, and the shared roles", () =>
  withPort(async (port) => {
    const { root } = await callers(port);
    assert.deepEqual(await root("user/list"), { users: ["ann", "root", "shop"] });
    assert.deepEqual(await root("role/list"), { roles: ["audit", "staff"] });
    assert.deepEqual(await root("user/get", { name: "ann" }), { roles: ["audit", "staff"] });
    assert.deepEqual(await root("user/get", { name: "shop" }), {});
    assert.deepEqual(await root("role/get", { role: "audit" }), {
      perm: [{ key: "AA==", range_end: "AA==" }],
    });
    assert.deepEqual(await root("role/get", { role: "staff" }), {
      perm: [
        { permType: "READWRITE", key: btoa("a/"), range_end: btoa("a0") },
        { permType: "WRITE", key: btoa("b"), range_end: btoa("c") },
      ],
    });
    for (const name of ["bob", "", "€".repeat(30_000)]) {
      assert.equal(await root("user/get", { name }), "etcdserver: user name not found");
      assert.equal(await root("role/get", { role: name }), "etcdserver: role name not found");
    }
  }));

test("another token reads only itself and its roles, and cannot tell which names exist", () =>
  withPort(async (port) => {
    const { root, ann } = await callers(port);
    assert.deepEqual(await ann("user/get", { name: "ann" }), { roles: ["staff"] });
    const staff = { role: "staff" };
    assert.deepEqual(await ann("role/get", staff), await root("role/get", staff));
    for (const path of ["user/list", "role/list", "user/get", "role/get"]) {
      assert.equal(await ann(path, { name: "root", role: "audit" }), DENIED);
      assert.equal(await ann(path, { name: "absent", role: "absent" }), DENIED);
      assert.equal(await callerWith(port, "")(path), "etcdserver: user name is empty");
    }
  }));
