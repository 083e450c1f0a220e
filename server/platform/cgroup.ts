/**
 * The memory limit of this process's control group and of its parents, on Linux. Node.js knows only
 * that of the group itself, which has none in a systemd slice or an ECS task.
 */
import { readFileSync } from "node:fs";

const ROOT = "/sys/fs/cgroup";

type Read = (path: string) => string | undefined;

/** In bytes; infinite without a limit. */
export function cgroupLimitBytes(read: Read = readIfPresent): number {
  const groups = read("/proc/self/cgroup") ?? "";
  const [, first] = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$/mu.exec(groups) ?? [];
  if (first !== undefined) {
    // Version 1 reports the limit with all parents, also those that a container cannot see. A
    // container has its own group at the root, although the path names that of the machine.
    const statistics = ancestry(first)
      .map((group) => read(`${ROOT}/memory${group}/memory.stat`))
      .find((text) => text !== undefined);
    return bytesIn(/^hierarchical_memory_limit (\d+)$/mu.exec(statistics ?? "")?.[1]);
  }
  const [, second] = /^0::(.*)$/mu.exec(groups) ?? [];
  const files = ancestry(second).flatMap((group) => [
    `${group}/memory.max`,
    `${group}/memory.high`,
  ]);
  return Math.min(...files.map((file) => bytesIn(read(ROOT + file))));
}

/** Returns the group and its parents. A group outside of the visible tree has none of them. */
function ancestry(group: string | undefined): readonly string[] {
  const names = group?.split("/").filter((name) => name !== "");
  if (names === undefined || names.includes("..")) return [];
  const paths = names.map((_, at) => `/${names.slice(0, at + 1).join("/")}`);
  return ["", ...paths].reverse();
}

function bytesIn(text: string | undefined): number {
  const bytes = Number(text);
  return bytes > 0 ? bytes : Number.POSITIVE_INFINITY;
}

/** Other systems lack these files, and a sandbox may forbid them. Neither shows a limit. */
function readIfPresent(path: string): string | undefined {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return undefined;
  }
}
