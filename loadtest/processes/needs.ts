/**
 * What a run needs besides this checkout. Each function returns why the machine lacks it, with the
 * remedy, or undefined. A run passes the answers to `refuseIfMissing` before it starts anything.
 */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { findProgram } from "./program.ts";

const BUILD_ETCD = "build it as in docs/design/benchmarks.md, and pass --etcd DIR";

const REMEDIES = {
  bash: "install it",
  benchmark: `etcd's load client: ${BUILD_ETCD}`,
  etcd: BUILD_ETCD,
  perf: "install Debian's package linux-perf",
  "redis-benchmark": "install Debian's package redis-tools",
  "redis-server": "install Debian's package redis-server",
  valgrind: "install Debian's package valgrind",
} as const;

/** Looks in `directory`, or in the PATH if none is given. */
export function whyNoProgram(name: keyof typeof REMEDIES, directory?: string): string | undefined {
  if (findProgram(name, directory) !== undefined) return undefined;
  return `there is no ${name} (${REMEDIES[name]})`;
}

/** For a run that needs this version of Redis, or a later one. */
export function whyNoRedisFrom(major: number, minor: number): string | undefined {
  const file = findProgram("redis-server");
  const text = file === undefined ? "" : spawnSync(file, ["--version"]).stdout;
  const [, ownMajor = 0, ownMinor = 0] = (/ v=(\d+)\.(\d+)/u.exec(`${text}`) ?? []).map(Number);
  if (ownMajor > major || (ownMajor === major && ownMinor >= minor)) return undefined;
  return `there is no redis-server ${major}.${minor} or later (install one on the PATH)`;
}

/** `directory` is test/real/libraries. */
export function whyNoLibrary(name: "bullmq" | "groupmq", directory: string): string | undefined {
  if (existsSync(join(directory, "node_modules", name))) return undefined;
  return `there is no ${name} (run test/real/libraries/install.sh)`;
}
