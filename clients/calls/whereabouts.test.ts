import assert from "node:assert/strict";
import { hostname } from "node:os";
import { test } from "node:test";
import { whereabouts } from "./whereabouts.ts";

test("In Deno, the client reads the host name only with the permission to do so", {
  skip: process.getBuiltinModule === undefined && "needs Node.js 20.16",
}, (context) => {
  context.after(() => Reflect.deleteProperty(globalThis, "Deno"));
  const withPermission = (state: string): string => {
    Object.assign(globalThis, { Deno: { permissions: { querySync: () => ({ state }) } } });
    return whereabouts("/srv/worker.ts");
  };
  assert.equal(withPermission("granted"), `worker.ts ${process.pid}@${hostname()}`);
  assert.equal(withPermission("prompt"), `worker.ts ${process.pid}`);
  assert.equal(withPermission("denied"), `worker.ts ${process.pid}`);
});
