import assert from "node:assert/strict";
import { test } from "node:test";
import { containerPorts } from "./container-ports.ts";

const FILES: Readonly<Record<string, string>> = {
  "/.dockerenv": "",
  "/data/lock": "",
  "/proc/net/tcp": `  sl  local_address rem_address   st tx_queue rx_queue
   0: 00000000:1F41 00000000:0000 0A 00000000:00000000
   1: 0100007F:1F42 0100007F:1F41 01 00000000:00000000`,
};

function portsWithout(missing: string, env: NodeJS.ProcessEnv = {}): readonly number[] {
  const exists = (path: string): boolean => path !== missing && path in FILES;
  const read = (path: string): string => FILES[path] ?? assert.fail(path);
  return containerPorts({ RAFT_KV_DATA: "/data", ...env }, { exists, read });
}

test("a container or a pod that runs a node shows the ports on which it listens", () => {
  assert.deepEqual(portsWithout(""), [8001]);
  assert.deepEqual(portsWithout("/.dockerenv", { KUBERNETES_SERVICE_HOST: "10.0.0.1" }), [8001]);
});

test("a plain machine and a container without a node show no ports", () => {
  assert.deepEqual(portsWithout("/.dockerenv"), []);
  assert.deepEqual(portsWithout("/data/lock"), []);
  assert.deepEqual(portsWithout("", { RAFT_KV_DATA: "" }), []);
});
