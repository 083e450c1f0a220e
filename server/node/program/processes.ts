/**
 * Reads the system's list of processes. Linux keeps the initial environment of each process, which
 * its children inherit, so they can be found even after their parent has ended. On other systems,
 * `ps` only shows parents and children.
 */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";

/** The directory in which Linux shows its processes. */
const FILES = "/proc";
/** The position of `starttime` in the file `stat`, after the state: see proc(5). */
const STARTED_AT_FIELD = 18;

/** A process that has not ended. */
export interface Listed {
  readonly pid: number;
  readonly parent: number;
  /** Tells the process from a later one with the same id; 0 if the system does not report it. */
  readonly startedAt: number;
}

interface ProcessStat extends Listed {
  readonly group: number;
  readonly session: number;
  /** The process group in the foreground of the terminal; -1 without one. */
  readonly foreground: number;
}

/** Returns undefined if the process has ended, or if the system does not report it. */
export function processStatOf(pid: number): ProcessStat | undefined {
  const text = textOf(`${FILES}/${pid}/stat`);
  if (text === undefined) return undefined;
  // The name may contain any character, even a parenthesis.
  const [state, ...fields] = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const [parent = 0, group = 0, session = 0, , foreground = -1] = fields.map(Number);
  const startedAt = Number(fields[STARTED_AT_FIELD] ?? 0);
  return state === "Z" ? undefined : { pid, parent, startedAt, group, session, foreground };
}

/** Returns the other processes of these sessions. Only for Linux. */
export function inSessions(sessions: readonly number[]): readonly Listed[] {
  const pids = readdirSync(FILES).map(Number);
  return pids.flatMap((pid) => {
    const stat = Number.isNaN(pid) || pid === process.pid ? undefined : processStatOf(pid);
    return stat !== undefined && sessions.includes(stat.session) ? [stat] : [];
  });
}

/** Returns all processes, on any system. */
export function listedByPs(): readonly Listed[] {
  const { stdout } = spawnSync("ps", ["-A", "-o", "pid=,ppid=,stat="], { encoding: "latin1" });
  return (stdout ?? "").split("\n").flatMap((line) => {
    const [pid, parent, state = "Z"] = line.trim().split(/\s+/u);
    return state.startsWith("Z")
      ? []
      : [{ pid: Number(pid), parent: Number(parent), startedAt: 0 }];
  });
}

/** Whether the process was started with `setting` (`NAME=VALUE`) in its environment. */
export function wasStartedWith(pid: number, setting: string): boolean {
  // Processes of other users cannot be read.
  return `\0${textOf(`${FILES}/${pid}/environ`) ?? ""}`.includes(`\0${setting}\0`);
}

/** Returns the ancestors and all their descendants, unless a process in between has ended. */
export function withDescendants(
  processes: readonly Listed[],
  isAncestor: (process: Listed) => boolean,
): readonly Listed[] {
  const family = new Set(processes.filter(isAncestor));
  // The iteration of a set also visits what is added meanwhile.
  for (const { pid } of family) {
    for (const other of processes) if (other.parent === pid) family.add(other);
  }
  return [...family];
}

function textOf(path: string): string | undefined {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return undefined;
  }
}
