/**
 * The file beside a directory's lock that names the process with the lock, and the check whether
 * this process still runs. The check only claims what it can prove from here: a process on another
 * machine, or in its own pid namespace, may or may not be running.
 */
import {
  closeSync,
  constants,
  existsSync,
  ftruncateSync,
  openSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeSync,
} from "node:fs";
import { isMainThread } from "node:worker_threads";
import { isOutOfSpace } from "../errors.ts";

export interface Owner {
  readonly host: string;
  readonly boot: string;
  readonly pidNamespace: string;
  readonly pid: number;
  /**
   * Distinguishes the process from a later one with the same pid. In a container, the pid is always
   * 1.
   */
  readonly startTime: string;
  /** The network namespace and the name of its guard socket, as words; "" if it has none. */
  readonly guard: string;
  /** A worker thread may end without a release, while its process lives on. */
  readonly isWorker: boolean;
  /** It holds the directory's flock, and so has no socket file. */
  readonly hasFlock?: boolean;
}

export function thisProcess(host: string, guard: string): Owner {
  const { pid } = process;
  const startTime = startTimeOf(pid) ?? "";
  const place = { host, boot: bootId(), pidNamespace: namespaceOf("pid") };
  return { ...place, pid, startTime, guard, isWorker: !isMainThread };
}

/** The identity of this process's pid or network namespace; "" if there are none. */
export function namespaceOf(kind: "pid" | "net"): string {
  try {
    return readlinkSync(`/proc/self/ns/${kind}`);
  } catch {
    return "";
  }
}

/**
 * Overwrites the previous owner, so that a restart needs no space on a full disk. An incomplete
 * owner, or a missing one for lack of space, cannot be checked; then only the lock counts. Returns
 * whether there was space.
 */
export function writeOwner(path: string, owner: Owner): boolean {
  const bytes = Buffer.from(JSON.stringify(owner));
  let file: number | undefined;
  try {
    file = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600);
    writeSync(file, bytes, 0, bytes.length, 0);
    ftruncateSync(file, bytes.length);
    return true;
  } catch (error) {
    if (file !== undefined) rmSync(path);
    if (!isOutOfSpace(error)) throw error;
    return false;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/** Clears the owner in place, so that the next one finds its space on a full disk. */
export function forgetOwner(path: string): void {
  if (!existsSync(path)) return;
  const file = openSync(path, constants.O_RDWR);
  try {
    writeSync(file, "-", 0);
  } catch (error) {
    // A file system that copies on write needs space even for this byte.
    if (!isOutOfSpace(error)) throw error;
    rmSync(path);
  } finally {
    closeSync(file);
  }
}

/** Returns undefined if there is no readable owner. */
export function readOwner(path: string): Owner | undefined {
  try {
    const value: unknown = JSON.parse(readFileSync(path, "utf8"));
    if (typeof value !== "object" || value === null) return undefined;
    const fields = new Map<string, unknown>(Object.entries(value));
    const text = (name: string): string => {
      const field = fields.get(name);
      return typeof field === "string" ? field : "";
    };
    const pid = fields.get("pid");
    if (typeof pid !== "number") return undefined;
    const place = { host: text("host"), boot: text("boot"), pidNamespace: text("pidNamespace") };
    const isWorker = fields.get("isWorker") === true;
    const hasFlock = fields.get("hasFlock") === true;
    return {
      ...place,
      pid,
      startTime: text("startTime"),
      guard: text("guard"),
      isWorker,
      hasFlock,
    };
  } catch {
    return undefined;
  }
}

/** Whether the owner has locked this very directory on this kernel, and not a copy's original. */
export function isLocal(owner: Owner, self: Owner): boolean {
  const isSameDirectory = owner.guard.split(" ")[1] === self.guard.split(" ")[1];
  return self.boot !== "" && owner.boot === self.boot && isSameDirectory;
}

/** This outranks every other sign. The life of this process says nothing of its earlier nodes. */
export function isKnownToLive(owner: Owner | undefined, self: Owner): boolean {
  if (owner === undefined || owner.isWorker || owner.pid === self.pid) return false;
  const isVisible = isLocal(owner, self) && owner.pidNamespace === self.pidNamespace;
  return isVisible && startTimeOf(owner.pid) === owner.startTime;
}

/** Whether the kernel proves it. /proc does not: it may hide a process, or shift its start time. */
export function hasEnded(owner: Owner, self: Owner): boolean {
  if (owner.host !== self.host || owner.boot !== self.boot) return false;
  // Only one process at a time listens on a guard, and now it is this one.
  if (owner.guard !== "" && owner.guard === self.guard) return true;
  return owner.pidNamespace === self.pidNamespace && !processExists(owner.pid);
}

export function judge(owner: Owner | undefined, self: Owner): "alive" | "dead" | "unknown" {
  if (owner === undefined) return "unknown";
  if (hasEnded(owner, self)) return "dead";
  if (owner.host !== self.host || owner.boot !== self.boot) return "unknown";
  const isVisible = self.boot !== "" && owner.pidNamespace === self.pidNamespace;
  const startTime = isVisible ? startTimeOf(owner.pid) : undefined;
  if (startTime === undefined) return "unknown";
  return startTime === owner.startTime ? "alive" : "dead";
}

function bootId(): string {
  // Wine shows the /proc of its host, where the same pids belong to other processes.
  if (process.platform === "win32") return "";
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  } catch {
    return "";
  }
}

/**
 * Returns field 22 of /proc/PID/stat, in clock ticks since boot; undefined if /proc shows no such
 * process.
 */
function startTimeOf(pid: number): string | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    // The name in field 2 may contain spaces and parentheses, so parsing begins after its last one.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    // A zombie does not hold a lock, so it matches no owner.
    return fields[0] === "Z" ? "zombie" : fields[19];
  } catch {
    return undefined;
  }
}

function processExists(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return Object(error).code !== "ESRCH";
  }
}
