/**
 * Tests the programs that `raft-kv lock` runs. They use its terminal, and end together with
 * everything that they started.
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { test } from "node:test";
import { listedByPs, withDescendants } from "../../../server/node/program/processes.ts";
import {
  type Cluster,
  PATIENCE_MS,
  serverScript,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import { surroundings } from "../support/typing.ts";

/**
 * The work is a grandchild process, as is common in scripts. The first line of output is its
 * process id.
 */
const WORK = "sh -c 'echo $$; exec sleep 30' | cat; echo the script goes on";

interface Locked {
  readonly child: ChildProcess;
  readonly output: () => string;
  /** Resolves with the exit code. */
  readonly ended: Promise<unknown>;
}

function lock(cluster: Cluster, name: string, script: string, starter = "env"): Locked {
  const program = [...starter.split(" "), "sh", "-c", script];
  const words = [serverScript(), "lock", name, "--ttl", "3s", "--", ...program];
  return watched(spawn(process.execPath, words, surroundings(cluster)));
}

/** Does the same in a terminal. */
function lockAtTerminal(cluster: Cluster, name: string, script: string): Locked {
  const line = `exec node ${serverScript()} lock ${name} -- sh -c "${script}"`;
  return watched(spawn("script", ["-qec", line, "/dev/null"], surroundings(cluster)));
}

function watched(child: ChildProcess): Locked {
  let text = "";
  child.stdout?.on("data", (bytes: Buffer) => {
    text += bytes.toString();
  });
  const ended = once(child, "exit").then(([code]) => code);
  return { child, output: () => text, ended };
}

async function said({ output }: Locked, words: RegExp): Promise<readonly string[]> {
  await happens(`${words} is said`, () => words.test(output()));
  return output().trim().split(/\s+/u);
}

async function happens(what: string, isSo: () => boolean): Promise<void> {
  await until({ what, limitMs: PATIENCE_MS }, () => isSo() || undefined);
}

function stateOf(pid: string | number | undefined): string {
  assert.match(`${pid}`, /^\d+$/u);
  return spawnSync("ps", ["-o", "stat=", "-p", `${pid}`], { encoding: "latin1" }).stdout;
}

/** An ended process remains in the list of processes until its parent reads the exit code. */
function isRunning(pid: string | undefined): boolean {
  return /^[^Z\s]/u.test(stateOf(pid));
}

test("nothing that ran under a lock is left when the lock is free", async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const endings = [
      ["SIGTERM", 143, "env"],
      ["SIGINT", 130, "env"],
      ["SIGHUP", 129, "env"],
      ["SIGKILL", null, "env"],
      ["SIGTERM", 143, "env -i"],
      ["SIGHUP", 129, "env -i"],
      ["SIGKILL", null, "setsid env -i"],
    ] as const;
    await Promise.all(
      endings.map(async ([signal, code, starter]) => {
        const locked = lock(cluster, `${signal} ${starter}`, WORK, starter);
        const [work] = await said(locked, /\d+\n/u);
        assert.ok(isRunning(work));
        // Once the command sleeps, its guard knows the program, even without its environment.
        await happens("the command sleeps", () => stateOf(locked.child.pid).startsWith("S"));
        locked.child.kill(signal);
        assert.equal(await locked.ended, code);
        // A killed command cannot wait for the others, so a guard process ends them.
        if (code === null) await happens("the work ends", () => !isRunning(work));
        assert.ok(!isRunning(work), `${signal} ${starter}`);
      }),
    );
    const daemon = "nohup sleep 30 > /dev/null 2>&1 & echo $!";
    const untilItRuns = "until ps -o comm= -p $! | grep -q sleep; do sleep 0.05; done";
    const leaving = lock(cluster, "a", `sleep 30 & echo $!; ${daemon}; ${untilItRuns}; exit 7`);
    const [left, daemonId] = await said(leaving, /\d+\n\d+\n/u);
    assert.equal(await leaving.ended, 7);
    assert.ok(!isRunning(left), "what it left behind");
    assert.ok(isRunning(daemonId), "but for what ignores that its terminal is gone");
    process.kill(Number(daemonId));
  });
});

test("a signal that comes while the program starts is passed on", async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    for (const signal of ["TERM", "HUP"] as const) {
      const locked = lock(cluster, signal, `kill -${signal} $PPID; exec sleep 30`);
      assert.equal(await locked.ended, 128 + constants.signals[`SIG${signal}`], signal);
    }
  });
});

test("a program ends if the command is killed while the program starts", async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    for (const name of ["a", "b", "c"]) {
      const locked = lock(cluster, name, "echo $$; kill -KILL $PPID; exec sleep 60");
      const [program] = await said(locked, /\d+\n/u);
      await happens("the program ends", () => !isRunning(program));
    }
  });
});

test("a program under a lock has the terminal to itself", async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const script = "read line < /dev/tty; echo got \\$line; sleep 30; echo never";
    const locked = lockAtTerminal(cluster, "a", script);
    locked.child.stdin?.write("a line\n");
    await said(locked, /got a line/u);
    locked.child.stdin?.write("\x03");
    assert.equal(await locked.ended, 130);
    assert.doesNotMatch(locked.output(), /never/u);
  });
});

test("where the system does not tell who was started with what, descendants are found", async () => {
  const child = spawn("sh", ["-c", "sleep 30 | sleep 30; true"]);
  const family = () => withDescendants(listedByPs(), ({ pid }) => pid === child.pid);
  await happens("all three have begun", () => family().length === 3);
  for (const { pid } of family()) process.kill(pid);
  await once(child, "exit");
  assert.deepEqual(family(), []);
});
