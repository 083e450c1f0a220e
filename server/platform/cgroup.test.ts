import assert from "node:assert/strict";
import { test } from "node:test";
import { cgroupLimitBytes } from "./cgroup.ts";

function limitOf(groups: string | undefined, files: Readonly<Record<string, string>>): number {
  return cgroupLimitBytes((path) =>
    path === "/proc/self/cgroup" ? groups : files[path.replace("/sys/fs/cgroup/", "")],
  );
}

test("With cgroups v2, the smallest limit of the group and its parents counts", () => {
  const files = { "a/b/memory.max": "max\n", "a/memory.max": "700\n", "c/memory.max": "1\n" };
  assert.equal(limitOf("0::/a/b\n", files), 700);
  assert.equal(limitOf("0::/a/b\n", { ...files, "a/memory.high": "600\n" }), 600);
  assert.equal(limitOf("0::/a/b\n", { ...files, "a/b/memory.max": "500\n" }), 500);
  assert.equal(limitOf("0::/\n", { "memory.max": "400\n" }), 400);
});

test("With cgroups v1, the kernel's own figure for the hierarchy counts, also in a container", () => {
  const groups = "5:cpu:/other\n4:memory:/ecs/task/kv\n0::/\n";
  const stat = (bytes: number) => `cache 1\nhierarchical_memory_limit ${bytes}\n`;
  const root = { "memory/memory.stat": stat(900) };
  assert.equal(limitOf(groups, { ...root, "memory/ecs/task/kv/memory.stat": stat(700) }), 700);
  assert.equal(limitOf(groups, root), 900);
});

test("Missing files and groups outside of the visible tree show no limit", () => {
  assert.equal(limitOf(undefined, { "memory.max": "1\n" }), Infinity);
  assert.equal(limitOf("0::/a\n", {}), Infinity);
  assert.equal(limitOf("4:memory:/a\n", {}), Infinity);
  assert.equal(limitOf("0::/../a\n", { "memory.max": "1\n" }), Infinity);
});
