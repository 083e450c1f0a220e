/** Creates a control group that limits the memory of processes. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = "/sys/fs/cgroup";

export interface ControlGroup {
  /**
   * Counts the memory that the process takes from now on, including the page cache of its files.
   */
  add(pid: number): void;
  /** Removes the group. Its processes must have ended. */
  remove(): void;
}

/** Returns undefined if this process has no permission to create a control group. */
export function limitMemory(name: string, limitBytes: number): ControlGroup | undefined {
  const ofItsOwn = join(ROOT, "memory");
  const isOld = existsSync(ofItsOwn);
  const directory = join(isOld ? ofItsOwn : ROOT, `${name}-${process.pid}`);
  try {
    if (!isOld && !readFileSync(join(ROOT, "cgroup.subtree_control"), "utf8").includes("memory")) {
      writeFileSync(join(ROOT, "cgroup.subtree_control"), "+memory");
    }
    mkdirSync(directory);
    const limit = join(directory, isOld ? "memory.limit_in_bytes" : "memory.max");
    writeFileSync(limit, String(limitBytes));
  } catch {
    return undefined;
  }
  return {
    add: (pid) => writeFileSync(join(directory, "cgroup.procs"), String(pid)),
    remove: () => rmdirSync(directory),
  };
}
