import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import nodeFs, * as fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { UnusableDirectoryError } from "../errors.ts";
import { ManualClock } from "../testing/manual-clock.ts";
import { lockDirectory, STALE_MS } from "./directory-lock.ts";
import { thisProcess } from "./lock-owner.ts";

const made: string[] = [];
after(() => {
  for (const directory of made) fs.rmSync(directory, { recursive: true, force: true });
});

function temporaryDirectory(): string {
  const directory = fs.mkdtempSync(join(tmpdir(), "raft-kv-lock-"));
  made.push(directory);
  return directory;
}

const HOST = "here";

/** `move` runs before each step of a clock that only advances while something waits for it. */
function options(directory: string, move: (clock: ManualClock) => void = () => {}) {
  const clock = new ManualClock();
  const steps = {
    now: () => clock.now(),
    soon: (run: () => void) => clock.soon(run),
    every: (intervalMs: number, run: () => void) => clock.every(intervalMs, run),
    after: (delayMs: number, run: () => void) => {
      const timer = clock.after(delayMs, run);
      setImmediate(() => {
        move(clock);
        clock.advance(delayMs);
      });
      return timer;
    },
  };
  const lost: Error[] = [];
  const onCompromised = (error: Error): void => void lost.push(error);
  const waits: object[] = [];
  const onWait = (wait: object): void => void waits.push({ ...wait, atMs: clock.now() });
  return { directory, host: HOST, clock: steps, onCompromised, onWait, manual: clock, lost, waits };
}

/** Starts a process that takes the lock, reports it, and keeps it until it is killed. */
function startOwner(directory: string) {
  const lockModule = new URL("./directory-lock.ts", import.meta.url).href;
  const script = `
    import(${JSON.stringify(lockModule)}).then(async ({ lockDirectory }) => {
      const clock = { now: () => performance.now(), every: () => ({ cancel() {} }) };
      const options = { directory: ${JSON.stringify(directory)}, host: "${HOST}", clock };
      await lockDirectory({ ...options, onCompromised: () => process.exit(9) });
      process.stdout.write("locked");
      setInterval(() => {}, 1000);
    });`;
  const child = spawn(process.execPath, ["--import", "tsx", "--eval", script], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const locked = new Promise<void>((resolve, reject) => {
    child.stdout.once("data", () => resolve());
    child.once("exit", () => reject(new Error("the owner ended too early")));
  });
  const gone = new Promise<void>((resolve) => {
    child.once("exit", () => resolve());
  });
  return { child, locked, gone };
}

const LINUX = { skip: process.platform !== "linux" && "needs the guard and /proc of Linux" };

test("a lock can be had once, and again after it was released", LINUX, async () => {
  const directory = temporaryDirectory();
  const lock = await lockDirectory(options(directory));
  await assert.rejects(lockDirectory(options(directory)), { code: "directory-locked" });
  await lock.release();
  const third = await lockDirectory(options(directory));
  await third.release();
  assert.deepEqual(fs.readdirSync(directory), []);
});

test("another living process keeps the lock; killed, it gives it up at once", LINUX, async () => {
  const directory = temporaryDirectory();
  const owner = startOwner(directory);
  try {
    await owner.locked;
    await assert.rejects(lockDirectory(options(directory)), { code: "directory-locked" });
    owner.child.kill("SIGKILL");
    await owner.gone;
    assert.ok(fs.existsSync(join(directory, "lock")), "the lock was left behind");
    const given = options(directory);
    const lock = await lockDirectory(given);
    await lock.release();
    assert.equal(given.manual.now(), 0, "nothing was waited for");
    assert.deepEqual(given.waits, []);
  } finally {
    owner.child.kill("SIGKILL");
  }
});

test("the lock of a deleted directory does not block a new directory", async (context) => {
  // A renewal would notice the deletion, and give the lock up.
  context.mock.timers.enable({ apis: ["setTimeout"] });
  const home = temporaryDirectory();
  const deleted = await lockDirectory(options(join(home, "deleted")));
  fs.rmSync(join(home, "deleted"), { recursive: true });
  // On ext4, a new directory gets the lowest inode number that is free.
  await (await lockDirectory(options(join(home, "new")))).release();
  await deleted.release();
});

test("neither a refused nor a released lock keeps a file open", LINUX, async () => {
  const directory = temporaryDirectory();
  const { dev, ino } = fs.statSync(directory);
  const countOpen = (): number =>
    fs.readdirSync("/proc/self/fd").filter((fd) => {
      const stats = fs.statSync(`/proc/self/fd/${fd}`, { throwIfNoEntry: false });
      return stats?.dev === dev && stats.ino === ino;
    }).length;
  const lock = await lockDirectory(options(directory));
  await assert.rejects(lockDirectory(options(directory)), { code: "directory-locked" });
  assert.equal(countOpen(), 1);
  await lock.release();
  assert.equal(countOpen(), 0);
});

/** Leaves a lock as a process would that was killed or runs on another machine. */
function leaveLock(directory: string, owner: object, changedAt: Date): string {
  const path = join(directory, "lock");
  fs.mkdirSync(path);
  fs.utimesSync(path, changedAt, changedAt);
  fs.writeFileSync(join(directory, "lock-owner"), JSON.stringify(owner));
  return path;
}

const ELSEWHERE = { host: "elsewhere", boot: "b", pidNamespace: "p", pid: 1, startTime: "1" };
const PAST = new Date(Date.UTC(2001, 0, 1));
const FUTURE = new Date(Date.UTC(2101, 0, 1));

for (const [when, changedAt] of [
  ["the past", PAST],
  ["the future, by a clock that was wrong", FUTURE],
] as const) {
  test(`a lock of another machine that stands still is taken over, though from ${when}`, async () => {
    const directory = temporaryDirectory();
    leaveLock(directory, ELSEWHERE, changedAt);
    const given = options(directory);
    const lock = await lockDirectory(given);
    assert.equal(given.manual.now(), STALE_MS);
    assert.deepEqual(given.waits, [{ owner: "process 1 on elsewhere", waitMs: STALE_MS, atMs: 0 }]);
    await lock.release();
  });
}

test("a lock of another machine that moves while it is watched is left alone", async () => {
  const directory = temporaryDirectory();
  const path = leaveLock(directory, ELSEWHERE, PAST);
  const given = options(directory, (clock) => {
    if (clock.now() === 5000) fs.utimesSync(path, FUTURE, FUTURE);
  });
  await assert.rejects(lockDirectory(given), /in use by process 1 on elsewhere/u);
});

test(
  "a container that starts anew on this machine knows the killed one by the guard",
  LINUX,
  async () => {
    const directory = temporaryDirectory();
    const first = options(directory);
    const lock = await lockDirectory(first);
    const owner = JSON.parse(fs.readFileSync(join(directory, "lock-owner"), "utf8"));
    await lock.release();
    // The owner has another pid namespace, so its pid is meaningless here.
    leaveLock(directory, { ...owner, pidNamespace: "pid:[1]", pid: 1 }, FUTURE);
    const second = options(directory);
    await (await lockDirectory(second)).release();
    assert.equal(second.manual.now(), 0, "nothing was waited for");
    // If it also has another network namespace, it may still be running.
    leaveLock(directory, { ...owner, pidNamespace: "pid:[1]", guard: "net:[1]" }, FUTURE);
    const third = options(directory);
    await (await lockDirectory(third)).release();
    assert.equal(third.manual.now(), STALE_MS);
  },
);

test(
  "a lock that another process takes first is not judged by the owner before",
  LINUX,
  async (context) => {
    const directory = temporaryDirectory();
    const dead = { ...thisProcess(HOST, ""), startTime: "1" };
    const path = leaveLock(directory, dead, PAST);
    const remove = nodeFs.rmdirSync;
    context.mock.method(nodeFs, "rmdirSync", (removed: string) => {
      remove(removed);
      context.mock.restoreAll();
      syncBuiltinESMExports();
      // The lock is from another network namespace, and its owner has not been written yet.
      fs.mkdirSync(path);
    });
    syncBuiltinESMExports();
    const given = options(directory, () => fs.utimesSync(path, FUTURE, FUTURE));
    await assert.rejects(lockDirectory(given), /in use by an unknown owner/u);
    assert.ok(fs.existsSync(path));
  },
);

test("whoever loses the lock to another process hears of it, and leaves the lock alone", async (context) => {
  const directory = temporaryDirectory();
  // The library that renews the lock only uses the clock of the process.
  context.mock.timers.enable({ apis: ["setTimeout", "Date"], now: FUTURE });
  const given = options(directory);
  const lock = await lockDirectory(given);
  const path = join(directory, "lock");
  const { mtimeMs } = fs.statSync(path);
  const goOnUntil = async (isSo: () => boolean): Promise<void> => {
    while (!isSo()) {
      context.mock.timers.tick(500);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  await goOnUntil(() => fs.statSync(path).mtimeMs > mtimeMs + STALE_MS);
  assert.deepEqual(given.lost, []);
  fs.utimesSync(path, PAST, PAST);
  await goOnUntil(() => given.lost.length > 0);
  await assert.rejects(lock.release());
  assert.ok(fs.existsSync(path));
  fs.rmdirSync(path);
  await (await lockDirectory(options(directory))).release();
});

test("a directory that cannot hold data is refused in words", {
  skip: process.platform === "win32" && "needs ENOTDIR",
}, async () => {
  const directory = temporaryDirectory();
  fs.writeFileSync(join(directory, "file"), "");
  const refused: readonly (readonly [string, RegExp])[] = [
    [join(directory, "file"), /it is a file/u],
    [join(directory, "file", "below"), /it is a file, or lies below one/u],
    ...(process.platform === "linux" ? [["/proc/raft-kv/data", /takes no files/u] as const] : []),
  ];
  for (const [path, reason] of refused) {
    await assert.rejects(lockDirectory(options(path)), (error) => {
      assert.ok(error instanceof UnusableDirectoryError);
      assert.match(error.message, reason);
      return true;
    });
  }
});
