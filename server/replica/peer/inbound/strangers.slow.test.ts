import assert from "node:assert/strict";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import { LoopbackNode } from "../testing/loopback.ts";
import { STRANGERS_MAX, type StrangerSocket, Strangers } from "./strangers.ts";

const TIMEOUT = { timeout: 20_000 };

/** Opens connections, and records those that were closed. */
class Bench {
  readonly clock = new ManualClock();
  readonly strangers = new Strangers(this.clock);
  readonly ended: string[] = [];

  readonly open = (name: string, remoteAddress: string): StrangerSocket => {
    const socket = { remoteAddress, destroy: () => void this.ended.push(name) };
    this.strangers.add(socket);
    return socket;
  };
}

test("a stranger has five seconds, whoever has proven itself all the time it wants", () => {
  const { clock, strangers, ended, open } = new Bench();
  open("idle", "10.0.0.1");
  strangers.remove(open("member", "10.0.0.2"));
  clock.advance(4_999);
  assert.deepEqual(ended, []);
  clock.advance(60_000);
  assert.deepEqual(ended, ["idle"]);
});

test("an address that opens many takes the places from itself, the oldest first", () => {
  const { ended, open } = new Bench();
  open("member", "10.0.0.2");
  for (let at = 0; at < 1_000; at += 1) open(`${at}`, "10.0.0.1");
  const gone = Array.from({ length: 1_001 - STRANGERS_MAX }, (_, at) => `${at}`);
  assert.deepEqual(ended, gone);
});

test("a member gets in while strangers open more connections than fit", TIMEOUT, async () => {
  const first = new LoopbackNode(1);
  const second = new LoopbackNode(2);
  await Promise.all([first.listen(), second.listen()]);
  const idle: Socket[] = [];
  const open = (): Promise<void> =>
    new Promise((resolve) => {
      const socket = connect({ port: second.port, host: "127.0.0.1" }, resolve);
      socket.on("error", () => undefined);
      idle.push(socket);
    });
  // The connections are opened in small groups, so that the operating system's queue has room for
  // all of them.
  while (idle.length < 1_200) await Promise.all(Array.from({ length: 100 }, open));
  first.transport.setMembers([first.member, second.member]);
  await first.untilUp(2);
  for (const socket of idle) socket.destroy();
  await Promise.all([first.close(), second.close()]);
});
