import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClientIo, runClientCommand } from "../../../clients/cli/cli.ts";
import { EXIT } from "../../../clients/cli/context.ts";
import { Collected } from "../../../clients/testing/command-line.ts";
import { StallingWorld } from "./stalling-clients.ts";

/** Runs `raft-kv` on one machine. `run` replaces the program that the command starts. */
function start(run: ClientIo["run"]) {
  const world = new StallingWorld();
  const machine = world.client(() => 0.3);
  const complaints = new Collected();
  const type = (words: readonly string[], env: ClientIo["env"] = {}): Promise<number> =>
    runClientCommand(words, {
      env,
      run,
      stdin: nothing(),
      stdout: new Collected(),
      stderr: complaints,
      devEndpoints: () => [],
      ports: machine.ports,
    });
  return { world, machine, complaints, type };
}

async function* nothing(): AsyncGenerator<string> {}

test("a program runs under a lock, and what it writes names the lock", async () => {
  const written: number[] = [];
  const { world, type, complaints } = start(async (words, env, signal) => {
    assert.deepEqual([words, signal.aborted], [["backup", "--all"], false]);
    written.push(await type(["put", "last", "monday"], env));
    written.push(await type(["put", "last", "tuesday", "--lock", "a%20lock;999"], env));
    return 42;
  });
  const code = type(["lock", "a lock", "--", "backup", "--all"]);
  assert.equal(await world.clock.settle(code), 42);
  assert.deepEqual(written, [EXIT.ok, EXIT.notApplied]);
  assert.match(complaints.text, /lock/);
  assert.equal(world.gateway.reader.get("last")?.value, "monday");
  assert.equal(world.gateway.reader.lock("a lock"), undefined);
});

test("a program ends when its lock is lost, and the exit code says so", async () => {
  const { world, type, machine, complaints } = start((_words, _env, signal) => {
    machine.stall(5_000);
    return new Promise((resolve) => signal.addEventListener("abort", () => resolve(0)));
  });
  const code = type(["lock", "a", "--ttl", "2s", "--", "sleeper"]);
  assert.equal(await world.clock.settle(code), EXIT.unknown);
  assert.match(complaints.text, /the lock a was lost/);
});

test("nothing runs while somebody else has the lock", async () => {
  const { world, type, complaints } = start(() => assert.fail("it must not run"));
  await world.clock.settle(world.client(() => 0.7).kv.elect("a"));
  const code = type(["lock", "a", "--wait", "0", "--", "program"]);
  assert.equal(await world.clock.settle(code), EXIT.absent);
  assert.match(complaints.text, /the lock a is held by another client/);
});
