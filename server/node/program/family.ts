/**
 * A program and all processes that it has started in the same session, which must end before a lock
 * is released. They stay in their process group, so that the terminal treats them normally.
 *
 * They are found in two ways, because a process may lose its parent or clear its environment.
 */
import { SystemClock } from "../../platform/clock.ts";
import {
  inSessions,
  listedByPs,
  processStatOf,
  wasStartedWith,
  withDescendants,
} from "./processes.ts";

/** The time for a process to end by itself. */
const PATIENCE_MS = 2_000;
/** The time for a killed process. One that hangs in the kernel may never end. */
const DEATH_MS = 2_000;
/** The time for processes that the program left behind. */
const HANG_UP_MS = 500;
const LOOK_MS = 25;

export class Family {
  readonly #clock = new SystemClock();
  /** An environment variable that only these processes have, as `NAME=VALUE`. */
  readonly #setting: string;
  /** This session, and the one that the program may begin; undefined except on Linux. */
  readonly #sessions: readonly number[] | undefined;
  /** The start time of each process that was found last, by its id. */
  #known: ReadonlyMap<number, number>;
  #ending: Promise<void> | undefined;

  constructor(program: number, setting: string) {
    const session = processStatOf(process.pid)?.session;
    this.#sessions = session === undefined ? undefined : [session, program];
    this.#known = new Map([[program, processStatOf(program)?.startedAt ?? 0]]);
    this.#setting = setting;
  }

  /** Returns the processes that are alive, and remembers them in case their parents end. */
  look(): readonly number[] {
    const found = withDescendants(
      this.#sessions === undefined ? listedByPs() : inSessions(this.#sessions),
      ({ pid, startedAt }) =>
        this.#known.get(pid) === startedAt || wasStartedWith(pid, this.#setting),
    );
    this.#known = new Map(found.map(({ pid, startedAt }) => [pid, startedAt]));
    return [...this.#known.keys()];
  }

  /** Sends the signal to all of them. */
  tell(signal: NodeJS.Signals): void {
    for (const pid of this.look()) send(pid, signal);
  }

  /** Asks all processes to end, and then kills them. Resolves when none is left. */
  end(): Promise<void> {
    this.#ending ??= this.#tellAll("SIGTERM", PATIENCE_MS).then(async (left) => {
      if (left > 0) await this.#tellAll("SIGKILL", DEATH_MS);
    });
    return this.#ending;
  }

  /**
   * Sends the signal of a closed terminal. Processes that ignore it, for example with `nohup`, may
   * stay.
   */
  async hangUp(): Promise<void> {
    await this.#tellAll("SIGHUP", HANG_UP_MS);
  }

  /** Signals each process once. Resolves with the number of remaining ones. */
  async #tellAll(signal: NodeJS.Signals, patienceMs: number): Promise<number> {
    const untilMs = this.#clock.now() + patienceMs;
    const told = new Set<number>();
    for (;;) {
      const left = this.look();
      for (const pid of left) {
        if (told.has(pid)) continue;
        told.add(pid);
        send(pid, signal);
        // A stopped process handles signals only after it continues.
        send(pid, "SIGCONT");
      }
      if (left.length === 0 || this.#clock.now() >= untilMs) return left.length;
      await new Promise<void>((next) => void this.#clock.after(LOOK_MS, next));
    }
  }
}

function send(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // The process has ended meanwhile, or belongs to another user.
  }
}
