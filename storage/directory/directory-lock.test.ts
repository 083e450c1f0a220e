import assert from "node:assert/strict";
import childProcess, { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import nodeFs, * as fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { connect, Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import { UnusableDirectoryError } from "../errors.ts";
import { ManualClock } from "../testing/manual-clock.ts";
import { lockDirectory } from "./directory-lock.ts";
import { thisProcess } from "./lock-owner.ts";
import { STALE_MS } from "./lock-tenure.ts";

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
  const noSockets: string[] = [];
  const onNoSocket = (errno: string): void => void noSockets.push(errno);
  const wall = { ms: 0 };
  const given = { directory, host: HOST, clock: steps, wallTimeMs: () => wall.ms };
  const heard = { lost, waits, noSockets };
  return { ...given, onCompromised, onWait, onNoSocket, manual: clock, wall, ...heard };
}

/** Starts a process that takes the lock, reports it, and keeps it until it is killed. */
function startOwner(directory: string, launcher: readonly string[] = []) {
  const lockModule = new URL("./directory-lock.ts", import.meta.url).href;
  const script = `
    import(${JSON.stringify(lockModule)}).then(async ({ lockDirectory }) => {
      const clock = { now: () => performance.now(), every: () => ({ cancel() {} }) };
      const options = { directory: ${JSON.stringify(directory)}, host: "${HOST}", clock, wallTimeMs: Date.now };
      await lockDirectory({ ...options, onCompromised: () => process.exit(9) });
      process.stdout.write("locked");
      process.stdin.on("data", () => process.exit(0));
    });`;
  const [program = "", ...words] = [...launcher, process.execPath, "--import", "tsx"];
  const child = spawn(program, [...words, "--eval", script], {
    stdio: ["pipe", "pipe", "inherit"],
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
const FLOCK = { skip: LINUX.skip || (spawnSync("flock").error !== undefined && "needs flock") };
/** Such an owner keeps a socket file, as release 0.9.0 does. */
const WITHOUT_FLOCK = ["env", "PATH=/nowhere"];

/** This process finds no `flock` from now on, or else this script. */
function replaceFlock(context: TestContext, script?: string): void {
  const { PATH } = process.env;
  const folder = temporaryDirectory();
  if (script) fs.writeFileSync(join(folder, "flock"), `#!/bin/sh\n${script}`, { mode: 0o755 });
  Object.assign(process.env, { PATH: folder });
  context.after(() => Object.assign(process.env, { PATH }));
}

/** As another program would, until the test ends. */
function holdFlock(context: TestContext, directory: string): void {
  const descriptor = fs.openSync(directory, "r");
  context.after(() => fs.closeSync(descriptor));
  execFileSync("flock", ["3"], { stdio: ["ignore", "ignore", "inherit", descriptor] });
}

/** Named imports of Node.js's modules get the test's mocks, until the test ends. */
function followMocks(context: TestContext): void {
  syncBuiltinESMExports();
  context.after(() => {
    context.mock.restoreAll();
    syncBuiltinESMExports();
  });
}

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
  const ofOwner = countOpen();
  await assert.rejects(lockDirectory(options(directory)), { code: "directory-locked" });
  assert.equal(countOpen(), ofOwner);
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

const NAMESPACES = ["--net", "--pid", "--mount", "--fork", "--mount-proc", "--kill-child"];
const CONTAINERS = {
  skip: spawnSync("unshare", [...NAMESPACES, "true"]).status !== 0 && "needs namespaces",
};

function socketsIn(directory: string): readonly string[] {
  return fs.readdirSync(directory).filter((name) => fs.lstatSync(join(directory, name)).isSocket());
}

/** Starts an owner in namespaces of its own, and freezes it. */
async function frozenContainer(context: TestContext, directory: string, image: string[] = []) {
  const owner = startOwner(directory, ["unshare", ...NAMESPACES, ...image]);
  context.after(() => owner.child.kill("SIGKILL"));
  await owner.locked;
  const { pid } = owner.child;
  const inner = Number(fs.readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"));
  assert.ok(inner > 1);
  process.kill(inner, "SIGSTOP");
  while (!fs.readFileSync(`/proc/${inner}/stat`, "utf8").includes(") T ")) {
    await new Promise((resolve) => setImmediate(resolve));
  }
  const kill = (): Promise<void> => {
    process.kill(inner, "SIGKILL");
    return owner.gone;
  };
  return { kill };
}

for (const [path, below, image] of [
  ["by flock", "data", []],
  ["by a socket", "data", WITHOUT_FLOCK],
  ["by a socket with a long path", join("ü".repeat(100), "long".repeat(50)), WITHOUT_FLOCK],
] as const) {
  test(`a frozen container keeps its directory until it ends: ${path}`, CONTAINERS, async (t) => {
    const home = temporaryDirectory();
    const directory = join(home, below);
    const owner = await frozenContainer(t, directory, [...image]);
    assert.equal(socketsIn(directory).length, image === WITHOUT_FLOCK ? 1 : 0);
    const before = fs.readFileSync(join(directory, "lock-owner"), "utf8");
    await assert.rejects(lockDirectory(options(directory)), /in use by process 1 on here/u);
    assert.equal(fs.readFileSync(join(directory, "lock-owner"), "utf8"), before);
    await owner.kill();
    const given = options(directory);
    const lock = await lockDirectory(given);
    assert.equal(given.manual.now(), STALE_MS);
    assert.deepEqual(socketsIn(directory), [], "the socket of the killed owner is removed");
    await lock.release();
    assert.deepEqual(fs.readdirSync(directory), []);
    assert.deepEqual(socketsIn(home), [], "no address was cut short");
  });
}

test("a frozen container keeps its directory when its backlog is full", CONTAINERS, async (t) => {
  const directory = temporaryDirectory();
  await frozenContainer(t, directory, WITHOUT_FLOCK);
  const [name = ""] = socketsIn(directory);
  let refusal: unknown;
  while (refusal === undefined) {
    refusal = await new Promise((resolve) => {
      const socket = connect(join(directory, name), () => resolve(void socket.destroy()));
      socket.on("error", (error) => resolve(Object(error).code));
    });
  }
  assert.equal(refusal, "EAGAIN");
  await assert.rejects(lockDirectory(options(directory)), { code: "directory-locked" });
});

test(
  "a frozen container keeps its directory even if its lock is deleted",
  CONTAINERS,
  async (t) => {
    const directory = temporaryDirectory();
    await frozenContainer(t, directory);
    fs.rmdirSync(join(directory, "lock"));
    await assert.rejects(lockDirectory(options(directory)), { code: "directory-locked" });
    assert.ok(!fs.existsSync(join(directory, "lock")));
  },
);

test("a process gives way to one that began to listen while it took the lock", LINUX, async (t) => {
  const directory = temporaryDirectory();
  const rival = new Server();
  t.after(() => rival.close());
  const { mkdir } = nodeFs;
  t.mock.method(nodeFs, "mkdir", (path: string, done: fs.NoParamCallback) => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    rival.listen(join(directory, "lock-00000000.sock"), () => mkdir(path, done));
  });
  syncBuiltinESMExports();
  await assert.rejects(lockDirectory(options(directory)), { code: "directory-locked" });
  assert.deepEqual(fs.readdirSync(directory), ["lock-00000000.sock"]);
});

test("copies of a killed owner's directory are free at once", LINUX, async (context) => {
  const home = temporaryDirectory();
  const directory = join(home, "data");
  const owner = startOwner(directory, WITHOUT_FLOCK);
  context.after(() => owner.child.kill("SIGKILL"));
  await owner.locked;
  owner.child.kill("SIGKILL");
  await owner.gone;
  assert.deepEqual(fs.readdirSync(join(directory, "lock")), [], "0.8.0 can remove the lock");
  const [socket = ""] = socketsIn(directory);
  const copiers: Readonly<Record<string, (copy: string) => void>> = {
    "with the socket": (copy) => execFileSync("cp", ["-a", directory, copy]),
    "without the socket": (copy) => {
      fs.cpSync(directory, copy, { recursive: true, filter: (path) => !path.endsWith(".sock") });
    },
    "with a plain file for the socket": (copy) => {
      execFileSync("cp", ["-a", directory, copy]);
      fs.rmSync(join(copy, socket));
      fs.writeFileSync(join(copy, socket), "");
    },
  };
  for (const [name, copyTo] of Object.entries(copiers)) {
    const given = options(join(home, name));
    copyTo(given.directory);
    await (await lockDirectory(given)).release();
    assert.deepEqual(given.waits, [], name);
    assert.deepEqual(fs.readdirSync(given.directory), [], name);
  }
});

test("a process that exits without a release leaves no socket", LINUX, async (context) => {
  const directory = temporaryDirectory();
  const owner = startOwner(directory, WITHOUT_FLOCK);
  context.after(() => owner.child.kill("SIGKILL"));
  await owner.locked;
  assert.equal(socketsIn(directory).length, 1);
  owner.child.stdin.write("exit");
  await owner.gone;
  assert.deepEqual(fs.readdirSync(directory), ["lock-owner"]);
});

test("a file system without sockets is locked without one", LINUX, async (context) => {
  replaceFlock(context);
  const { listen } = Server.prototype;
  context.mock.method(Server.prototype, "listen", function (this: Server, ...given: Listening) {
    if (given[0].path.startsWith("\0")) return listen.apply(this, given);
    const refusal = Object.assign(new Error("not permitted"), { code: "EPERM", errno: -1 });
    process.nextTick(() => this.emit("error", refusal));
    return this;
  });
  const given = options(temporaryDirectory());
  const lock = await lockDirectory(given);
  assert.deepEqual(given.noSockets, ["EPERM"]);
  await assert.rejects(lockDirectory(options(given.directory)), { code: "directory-locked" });
  await lock.release();
  assert.deepEqual(fs.readdirSync(given.directory), []);
});

type Listening = [{ readonly path: string }, () => void];

test("a disk with room for the lock but not for the socket is locked", LINUX, async (context) => {
  const directory = temporaryDirectory();
  // The root, the lock and the owner file take all inodes.
  if (spawnSync("mount", ["-t", "tmpfs", "-o", "nr_inodes=3", "none", directory]).status !== 0) {
    context.skip("needs the right to mount");
    return;
  }
  replaceFlock(context);
  context.after(() => execFileSync("umount", ["--lazy", directory]));
  const given = options(directory);
  const lock = await lockDirectory(given);
  await lock.release();
  assert.deepEqual(given.noSockets, ["ENOSPC"]);
});

test("an owner that Ctrl-C ends leaves a directory that can be copied", FLOCK, async (t) => {
  const directory = temporaryDirectory();
  const owner = startOwner(directory);
  t.after(() => owner.child.kill("SIGKILL"));
  await owner.locked;
  assert.deepEqual(socketsIn(directory), []);
  owner.child.kill("SIGINT");
  await owner.gone;
  await fs.promises.cp(directory, temporaryDirectory(), { recursive: true });
});

for (const script of ["exit 0", "exit 1", "echo unsupported >&2; exit 1", "exit 65"]) {
  test(`an owner keeps a socket file if flock only does "${script}"`, LINUX, async (t) => {
    const directory = temporaryDirectory();
    replaceFlock(t, script);
    const lock = await lockDirectory(options(directory));
    assert.equal(socketsIn(directory).length, 1);
    await lock.release();
  });
}

test("An owner keeps a socket file if flock hangs", LINUX, async (t) => {
  const directory = temporaryDirectory();
  replaceFlock(t, "trap '' TERM; exec /bin/sleep 60");
  const run = childProcess.spawnSync;
  const { mock } = t.mock.method(
    childProcess,
    "spawnSync",
    (program: string, words: string[], given: { readonly timeout: number }) =>
      run(program, words, { ...given, timeout: given.timeout / 100 }),
  );
  followMocks(t);
  const lock = await lockDirectory(options(directory));
  assert.deepEqual(
    mock.calls.map(({ result }) => result?.signal),
    ["SIGKILL"],
  );
  assert.equal(socketsIn(directory).length, 1);
  await lock.release();
});

test("An owner keeps a socket file if it may not start programs", LINUX, async (t) => {
  const directory = temporaryDirectory();
  // As under the permission model of Node.js.
  t.mock.method(childProcess, "spawnSync", () => {
    throw Object.assign(new Error("access is restricted"), { code: "ERR_ACCESS_DENIED" });
  });
  followMocks(t);
  const lock = await lockDirectory(options(directory));
  assert.equal(socketsIn(directory).length, 1);
  await lock.release();
});

for (const flock of ["with", "without"]) {
  for (const before of ["none", "an earlier one"]) {
    test(`A start ${flock} flock sees an owner that replaces ${before} late`, FLOCK, async (t) => {
      const directory = temporaryDirectory();
      const first = await lockDirectory(options(directory));
      const container = { pidNamespace: "pid:[1]", host: "container" };
      const winner = JSON.stringify({ ...ownerIn(directory), ...container });
      await first.release();
      // The winner of two simultaneous starts has made the lock, but not yet written its name.
      const path = leaveLock(directory, before === "none" ? {} : ELSEWHERE, PAST);
      holdFlock(t, directory);
      if (flock === "without") replaceFlock(t);
      const writeName = (): void => fs.writeFileSync(join(directory, "lock-owner"), winner);
      const start = lockDirectory(options(directory, writeName));
      await assert.rejects(start, /in use by process \d+ on container/u);
      assert.ok(fs.existsSync(path));
    });
  }
}

test("a node starts below a supervisor that holds the directory's flock", FLOCK, async (t) => {
  const directory = temporaryDirectory();
  const holder = startOwner(directory);
  await holder.locked;
  holder.child.kill("SIGKILL");
  await holder.gone;
  for (const start of ["after the crash of a holder", "after the crash of such a start"]) {
    const owner = startOwner(directory, ["flock", "--no-fork", directory]);
    t.after(() => owner.child.kill("SIGKILL"));
    await owner.locked;
    assert.equal(socketsIn(directory).length, 1, start);
    owner.child.kill("SIGKILL");
    await owner.gone;
  }
});

test("a start without flock leaves a frozen container its directory", CONTAINERS, async (t) => {
  const directory = temporaryDirectory();
  const owner = await frozenContainer(t, directory);
  replaceFlock(t);
  await assert.rejects(lockDirectory(options(directory)), /flock.*has ended, remove .*lock$/u);
  const copy = temporaryDirectory();
  fs.cpSync(directory, copy, { recursive: true });
  await (await lockDirectory(options(copy))).release();
  await owner.kill();
  fs.rmdirSync(join(directory, "lock"));
  await (await lockDirectory(options(directory))).release();
});

for (const flock of ["with", "without"]) {
  test(`A start ${flock} flock respects an owner that /proc hides`, CONTAINERS, async (t) => {
    const directory = temporaryDirectory();
    const owner = startOwner(directory, ["unshare", "--net"]);
    t.after(() => owner.child.kill("SIGKILL"));
    await owner.locked;
    if (flock === "without") replaceFlock(t);
    const read = nodeFs.readFileSync;
    t.mock.method(nodeFs, "readFileSync", (path: string, encoding: "utf8") =>
      read(path === `/proc/${owner.child.pid}/stat` ? "/proc/0/stat" : path, encoding),
    );
    followMocks(t);
    await assert.rejects(lockDirectory(options(directory)), /in use by process/u);
    owner.child.kill("SIGKILL");
    await owner.gone;
    const given = options(directory);
    await (await lockDirectory(given)).release();
    assert.deepEqual(given.waits, []);
  });
}

test("A flock outranks a start time that another time namespace shows", CONTAINERS, async (t) => {
  const directory = temporaryDirectory();
  const owner = startOwner(directory, ["unshare", "--net"]);
  t.after(() => owner.child.kill("SIGKILL"));
  await owner.locked;
  const shifted = { ...ownerIn(directory), startTime: "1" };
  fs.writeFileSync(join(directory, "lock-owner"), JSON.stringify(shifted));
  await assert.rejects(lockDirectory(options(directory)), /in use by process/u);
});

test(
  "Another program's flock does not speak for an owner whose pid is gone",
  CONTAINERS,
  async (t) => {
    const directory = temporaryDirectory();
    const owner = startOwner(directory, ["unshare", "--net"]);
    await owner.locked;
    owner.child.kill("SIGKILL");
    await owner.gone;
    holdFlock(t, directory);
    await (await lockDirectory(options(directory))).release();
  },
);

test("A killed owner that its parent has not reaped is replaced at once", CONTAINERS, async (t) => {
  const directory = temporaryDirectory();
  const parent = ["sh", "-c", 'exec 3<&0; unshare --net "$@" <&3 & exec sleep 600', "sh"];
  const owner = startOwner(directory, parent);
  t.after(() => owner.child.kill("SIGKILL"));
  await owner.locked;
  const { pid } = ownerIn(directory);
  process.kill(pid, "SIGKILL");
  while (!/^State:\sZ.*^Threads:\s1$/msu.test(fs.readFileSync(`/proc/${pid}/status`, "utf8"))) {
    await new Promise((resolve) => setImmediate(resolve));
  }
  const given = options(directory);
  await (await lockDirectory(given)).release();
  assert.deepEqual(given.waits, []);
});

test(
  "A refusal that rests on the flock alone says that it may be another program's",
  FLOCK,
  async (t) => {
    const directory = temporaryDirectory();
    leaveLock(directory, { ...ELSEWHERE, hasFlock: true }, PAST);
    holdFlock(t, directory);
    await assert.rejects(lockDirectory(options(directory)), /or another program holds its flock/u);
  },
);

test("on macOS, a socket outside the directory protects a stalled owner", LINUX, async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  Object.defineProperty(process, "platform", { value: "darwin" });
  t.after(() => Object.defineProperty(process, "platform", { value: "linux" }));
  const directory = join(temporaryDirectory(), "long".repeat(30));
  const given = options(directory);
  const lock = await lockDirectory(given);
  assert.deepEqual([socketsIn(directory), given.noSockets], [[], []]);
  // macOS has no /proc that could vouch for the owner.
  fs.writeFileSync(join(directory, "lock-owner"), JSON.stringify(ELSEWHERE));
  await assert.rejects(lockDirectory(options(directory)), { code: "directory-locked" });
  await (await lockDirectory(options(temporaryDirectory()))).release();
  await lock.release();
  await (await lockDirectory(options(directory))).release();
});

function ownerIn(directory: string): { readonly guard: string; readonly pid: number } {
  return JSON.parse(fs.readFileSync(join(directory, "lock-owner"), "utf8"));
}

test("a living process outranks a free guard, another host name and no lock", LINUX, async (t) => {
  const directory = temporaryDirectory();
  const lock = await lockDirectory(options(directory));
  const { guard } = ownerIn(directory);
  await lock.release();
  const other = temporaryDirectory();
  const living = startOwner(other);
  t.after(() => living.child.kill("SIGKILL"));
  await living.locked;
  const path = leaveLock(directory, { ...ownerIn(other), guard }, PAST);
  await assert.rejects(lockDirectory(options(directory)), /in use by process/u);
  await assert.rejects(lockDirectory({ ...options(directory), host: "new" }), /in use by process/u);
  fs.rmdirSync(path);
  await assert.rejects(lockDirectory(options(directory)), /in use by process/u);
  // The owner file of a copy names the owner of the original.
  fs.copyFileSync(join(other, "lock-owner"), join(directory, "lock-owner"));
  await (await lockDirectory(options(directory))).release();
});

test("the guard of an older release counts, whichever Node.js runs it", LINUX, async (t) => {
  const directory = temporaryDirectory();
  const { dev, ino } = fs.statSync(directory);
  const name = `raft-kv:${dev}:${ino}`;
  let seesBoth = Number.parseInt(process.versions.node, 10) >= 22;
  for (const path of [`\0${name}`, `\0${name}`.padEnd(108, "\0")]) {
    const older = new Server().listen(path);
    t.after(() => older.close());
    const [{ status }] = await Promise.allSettled([once(older, "listening")]);
    // Node.js 22.12 cannot listen at the padded address.
    seesBoth &&= status === "fulfilled";
    if (status === "rejected") continue;
    await assert.rejects(lockDirectory(options(directory)), /in use by another process/u);
    await once(older.close(), "close");
  }
  const guard = `${fs.readlinkSync("/proc/self/ns/net")} ${name}`;
  leaveLock(directory, { ...thisProcess(HOST, guard), pidNamespace: "pid:[1]" }, PAST);
  const given = options(directory);
  await (await lockDirectory(given)).release();
  assert.equal(given.manual.now(), seesBoth ? 0 : STALE_MS);
});

test("a terminated worker thread frees its directory while its process lives", FLOCK, async (t) => {
  const directory = temporaryDirectory();
  const script = `
    const { parentPort, workerData: { directory, host, url } } = require("node:worker_threads");
    import("tsx/esm/api").then(async ({ tsImport }) => {
      const { lockDirectory } = await tsImport("./directory-lock.ts", url);
      await lockDirectory({ directory, host, clock: performance, wallTimeMs: Date.now });
      parentPort.on("message", () => {}).postMessage("locked");
    });`;
  const workerData = { directory, host: HOST, url: import.meta.url };
  const worker = new Worker(script, { eval: true, workerData });
  t.after(() => worker.terminate());
  await once(worker, "message");
  await assert.rejects(lockDirectory(options(directory)), { code: "directory-locked" });
  await worker.terminate();
  const next = startOwner(directory);
  t.after(() => next.child.kill("SIGKILL"));
  await next.locked;
  assert.deepEqual(socketsIn(directory), []);
});

/** Does what a node on another machine does once the lock has stood still. */
function takeOver(directory: string): void {
  fs.rmdirSync(join(directory, "lock"));
  leaveLock(directory, ELSEWHERE, PAST);
}

const STALLS: Readonly<Record<string, (given: ReturnType<typeof options>) => void>> = {
  "a frozen process": ({ manual }) => manual.advance(STALE_MS),
  "a suspended machine": ({ wall }) => {
    wall.ms += STALE_MS;
  },
};

for (const [name, stall] of Object.entries(STALLS)) {
  test(`${name} keeps a lock that nobody took, and leaves a successor's alone`, async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const given = options(temporaryDirectory());
    const { directory, lost } = given;
    const lock = await lockDirectory(given);
    stall(given);
    assert.equal(lock.check.confirmSync(), true);
    assert.equal(lost.length, 0);
    // The last answer has not renewed the lock, so it must not be relied on.
    takeOver(directory);
    assert.deepEqual([lock.check.confirmSync(), lock.check.confirmSync()], [false, false]);
    assert.equal(lost.length, 1);
    assert.match(String(lost[0]), /the lock of .* is lost/u);
    await lock.release();
    assert.deepEqual(new Set(fs.readdirSync(directory)), new Set(["lock", "lock-owner"]));
  });
}

const FILE_SYSTEM_TYPES = { ext4: 0xef53, nfs: 0x6969 } as const;

function pretendFileSystem(context: TestContext, name: keyof typeof FILE_SYSTEM_TYPES): void {
  context.mock.method(nodeFs, "statfsSync", () => ({ type: FILE_SYSTEM_TYPES[name] }));
  followMocks(context);
}

test("On a local disk, a check does not wait for the thread pool", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  pretendFileSystem(t, "ext4");
  const given = options(temporaryDirectory());
  const lock = await lockDirectory(given);
  const answers: boolean[] = [];
  given.manual.advance(STALE_MS);
  lock.check.confirm((isHeld) => answers.push(isHeld, lock.check.isCertain()));
  takeOver(given.directory);
  lock.check.confirm((isHeld) => answers.push(isHeld, lock.check.isCertain()));
  assert.deepEqual([answers, given.lost.length], [[true, true, false, false], 1]);
  await lock.release();
});

test(
  "A file server's hanging check is repeated once, since it may be outdated",
  LINUX,
  async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    pretendFileSystem(t, "nfs");
    const given = options(temporaryDirectory());
    const lock = await lockDirectory(given);
    let meanwhile = (): void => {};
    const hang = (path: string, _: string, done: (error: null, text: string) => void): void => {
      setImmediate(done, null, fs.readFileSync(path, "utf8"));
      given.manual.advance(STALE_MS);
      meanwhile();
    };
    const reads = t.mock.method(nodeFs, "readFile", hang);
    followMocks(t);
    const confirms = () => new Promise((resolve) => lock.check.confirm(resolve));
    assert.deepEqual([await confirms(), reads.mock.callCount()], [true, 0]);
    given.manual.advance(STALE_MS);
    assert.deepEqual([await confirms(), reads.mock.callCount()], [true, 2]);
    meanwhile = () => takeOver(given.directory);
    assert.deepEqual([await confirms(), given.lost.length], [false, 1]);
    await lock.release();
  },
);

test("an owner that stops right after a stall leaves a successor's lock alone", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const given = options(temporaryDirectory());
  const lock = await lockDirectory(given);
  given.manual.advance(STALE_MS);
  takeOver(given.directory);
  await lock.release();
  assert.deepEqual(new Set(fs.readdirSync(given.directory)), new Set(["lock", "lock-owner"]));
});

test("only a stalled owner reads its file, and it can do without a descriptor", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const given = options(temporaryDirectory());
  const lock = await lockDirectory(given);
  const reads = t.mock.method(nodeFs, "readFileSync", () => {
    throw Object.assign(new Error("too many open files"), { code: "EMFILE", errno: -24 });
  });
  followMocks(t);
  const confirmsByReading = (): boolean => {
    const before = reads.mock.callCount();
    assert.equal(lock.check.confirmSync(), true);
    return reads.mock.callCount() > before;
  };
  assert.equal(confirmsByReading(), false);
  given.manual.advance(STALE_MS);
  assert.equal(confirmsByReading(), true);
  // The next renewal ends the reading.
  while (confirmsByReading()) {
    t.mock.timers.tick(500);
    await new Promise((resolve) => setImmediate(resolve));
  }
  await lock.release();
  assert.deepEqual(given.lost, []);
});

for (const isShown of [true, false]) {
  const outcome = isShown ? "counts if its time shows" : "ends the lock if its time never shows";
  test(`a renewal that a quota refuses ${outcome}`, async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout", "Date"], now: FUTURE });
    const given = options(temporaryDirectory());
    const lock = await lockDirectory(given);
    const refuse = (path: string, at: Date, changed: Date, done: fs.NoParamCallback): void => {
      if (isShown) fs.utimesSync(path, at, changed);
      done(Object.assign(new Error("quota exceeded"), { code: "EDQUOT", errno: -122 }));
    };
    const renewals = t.mock.method(nodeFs, "utimes", refuse);
    followMocks(t);
    const renewUpTo = async (count: number): Promise<void> => {
      while (given.lost.length === 0 && renewals.mock.callCount() < count) {
        t.mock.timers.tick(500);
        await new Promise((resolve) => setImmediate(resolve));
      }
    };
    await renewUpTo(20);
    assert.equal(given.lost.length, isShown ? 0 : 1);
    takeOver(given.directory);
    await renewUpTo(40);
    assert.equal(given.lost.length, 1);
    await assert.rejects(lock.release());
  });
}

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
