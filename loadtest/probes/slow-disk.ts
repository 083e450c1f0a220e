/**
 * Loaded before the server (`node --import …/slow-disk.js?ms=0.2`): each write takes at least this
 * long, as on a slower disk. Only calls with a callback are delayed, and a serving node uses no
 * others.
 *
 * Timers have a resolution of a millisecond. So a second thread sleeps for the exact time, and then
 * sends a message.
 */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { isMainThread, parentPort, Worker } from "node:worker_threads";

const micros = Number(new URL(import.meta.url).searchParams.get("ms")) * 1_000;

function nowMicros(): number {
  return Number(process.hrtime.bigint() / 1_000n);
}

function sleepUntilTold(): void {
  const nobodyWakes = new Int32Array(new SharedArrayBuffer(4));
  parentPort?.on("message", (untilMicros: number) => {
    const leftMs = (untilMicros - nowMicros()) / 1_000;
    if (leftMs > 0) Atomics.wait(nobodyWakes, 0, 0, leftMs);
    parentPort?.postMessage(undefined);
  });
}

function slowDown(): void {
  // A worker inherits `--import`, which would load this file again.
  const sleeper = new Worker(new URL(import.meta.url), { execArgv: [] });
  sleeper.unref();
  /**
   * The callbacks that wait for the second thread. They are in order, since all delays are equal.
   */
  const asked: (() => void)[] = [];
  sleeper.on("message", () => asked.shift()?.());
  sleeper.unref();
  const slowed =
    (call: typeof fs.write | typeof fs.fsync) =>
    (...given: unknown[]) => {
      const done = given.pop();
      if (typeof done !== "function") throw new Error("a write without a callback");
      let results: unknown[] | undefined;
      let isOver = false;
      asked.push(() => {
        isOver = true;
        if (results !== undefined) done(...results);
      });
      sleeper.postMessage(nowMicros() + micros);
      const finish = (...got: unknown[]): void => {
        results = got;
        if (isOver) done(...got);
      };
      Reflect.apply(call, fs, [...given, finish]);
    };
  Object.assign(fs, { write: slowed(fs.write), fsync: slowed(fs.fsync) });
  syncBuiltinESMExports();
}

if (isMainThread) slowDown();
else sleepUntilTold();
