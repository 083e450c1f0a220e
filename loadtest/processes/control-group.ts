/** Creates a control group that limits the memory or the CPU time of processes. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = "/sys/fs/cgroup";

export interface ControlGroup {
  /**
   * Counts what the process takes from now on. Memory includes the page cache of its files.
   */
  add(pid: number): void;
  /** Runs the command that follows in the group, so that a node finds the limit at its start. */
  readonly enter: readonly string[];
  /** Removes the group. Its processes are no longer limited. */
  remove(): void;
}

type Files = Readonly<Record<string, string | number>>;

/** Returns undefined if this process has no permission to create a control group. */
export function limitMemory(name: string, limitBytes: number): ControlGroup | undefined {
  const v1 = { "memory.limit_in_bytes": limitBytes };
  return createGroup("memory", name, v1, { "memory.max": limitBytes });
}

/** The same for the CPU time in each period. */
export function limitCpu(
  name: string,
  { quotaMs, periodMs }: { readonly quotaMs: number; readonly periodMs: number },
): ControlGroup | undefined {
  const v1 = { "cpu.cfs_period_us": 1_000 * periodMs, "cpu.cfs_quota_us": 1_000 * quotaMs };
  return createGroup("cpu", name, v1, { "cpu.max": `${1_000 * quotaMs} ${1_000 * periodMs}` });
}

/** `v1` and `v2` are the settings for the two versions of control groups. */
function createGroup(
  controller: "memory" | "cpu",
  name: string,
  v1: Files,
  v2: Files,
): ControlGroup | undefined {
  const isV1 = existsSync(join(ROOT, controller));
  const parent = isV1 ? ownGroup(controller) : ROOT;
  const directory = join(parent, `${name}-${process.pid}`);
  try {
    const enabled = join(ROOT, "cgroup.subtree_control");
    if (!isV1 && !wordsOf(enabled).includes(controller)) writeFileSync(enabled, `+${controller}`);
    mkdirSync(directory, { recursive: true });
    for (const [file, value] of Object.entries(isV1 ? v1 : v2)) {
      writeFileSync(join(directory, file), String(value));
    }
  } catch {
    return undefined;
  }
  const members = join(directory, "cgroup.procs");
  return {
    add: (pid) => writeFileSync(members, String(pid)),
    enter: ["sh", "-c", 'echo $$ > "$0" && exec "$@"', members],
    remove: () => {
      // With version 2, limits of the same name share their group.
      if (!existsSync(directory)) return;
      for (const pid of wordsOf(members)) writeFileSync(join(parent, "cgroup.procs"), pid);
      rmdirSync(directory);
    },
  };
}

/** The limits of this process also bind the new group. A container has its group at the root. */
function ownGroup(controller: string): string {
  const line = new RegExp(`[:,]${controller}(?:,[^:]*)?:(.*)$`, "mu");
  const [, path = ""] = line.exec(readFileSync("/proc/self/cgroup", "utf8")) ?? [];
  const own = join(ROOT, controller, path);
  return existsSync(own) ? own : join(ROOT, controller);
}

function wordsOf(file: string): readonly string[] {
  return readFileSync(file, "utf8").match(/\S+/gu) ?? [];
}
