/**
 * The timers of a replica. Each row sets a longer time than the default and checks a lower bound,
 * which also holds on a busy machine.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { http, tryHttp } from "../doors.ts";
import { eventually } from "../expectations.ts";
import { rolesIn, startPair, statusOf, whileFrozen } from "../pair.ts";
import { type Group, shared } from "../row.ts";
import { put } from "../writes.ts";

const TICK_MS = 1_000;
const HEARTBEAT_MS = 500;
const ELECTION_TIMEOUT_MS = 3_000;
const DEFAULT_REQUEST_TIMEOUT_MS = 5_000;
const STALL_MS = 1_000;

const patient = shared((bench) =>
  startPair(bench, () => ({
    heartbeatMs: HEARTBEAT_MS,
    electionTimeoutMs: ELECTION_TIMEOUT_MS,
    leaseDriftBound: 0.01,
    requestTimeoutMs: 60_000,
    // Sentinels send messages of their own.
    redisListen: undefined,
    sentinelListen: undefined,
  })),
);

export const TIMING: Group = {
  title: "Timers",
  rows: [
    {
      option: "heartbeatMs",
      effect: "makes an idle leader call its follower less often",
      async observe(bench) {
        const pair = await patient(bench);
        const { follower } = await rolesIn(pair);
        const chunks = pair.taps[follower.id - 1]?.chunks ?? [];
        const before = chunks.length;
        const beganMs = performance.now();
        await sleep(4 * HEARTBEAT_MS);
        const meanGapMs = (performance.now() - beganMs) / (chunks.length - before);
        // Members also exchange other messages. By default, a heartbeat comes every 50 ms.
        assert.ok(meanGapMs > 100, `a message arrives every ${meanGapMs} ms`);
      },
    },
    {
      option: "leaseDriftBound",
      effect: "lets a leader answer a linearizable read while its follower is silent",
      async observe(bench) {
        const pair = await patient(bench);
        // A stall may outlast the lease, so the read gets further chances.
        await eventually("the leader answers alone", async () => {
          const { leader, follower } = await rolesIn(pair);
          const read = (): Promise<string> => tryHttp(leader.doors.http, "GET /v1/kv");
          return (await whileFrozen(follower, read)) === "ok";
        });
      },
    },
    {
      option: "electionTimeoutMs",
      whenIgnored: { heartbeatMs: undefined },
      effect: "makes a follower wait longer for a silent leader",
      async observe(bench) {
        const { leader, follower } = await rolesIn(await patient(bench));
        // The follower hears from the leader after this moment, or the write would not commit.
        const beganMs = performance.now();
        await put(leader.doors.http, "a");
        await whileFrozen(leader, () =>
          eventually("the follower gives up on the leader", async () => {
            return (await statusOf(follower)).leaderId !== leader.id;
          }),
        );
        const waitedMs = performance.now() - beganMs;
        assert.ok(waitedMs > ELECTION_TIMEOUT_MS - STALL_MS, `the follower waited ${waitedMs} ms`);
      },
    },
    {
      option: "requestTimeoutMs",
      effect: "lets a write wait longer for a silent follower",
      async observe(bench) {
        const { leader, follower } = await rolesIn(await patient(bench));
        const outcome = await whileFrozen(follower, () =>
          Promise.race([
            tryHttp(leader.doors.http, "PUT /v1/kv/a", { body: "x" }),
            sleep(DEFAULT_REQUEST_TIMEOUT_MS + STALL_MS, "still waiting"),
          ]),
        );
        assert.equal(outcome, "still waiting");
      },
    },
    {
      option: "tickMs",
      effect: "makes a node remove expired keys less often",
      async observe(bench) {
        const slow = { tickMs: TICK_MS, heartbeatMs: TICK_MS, electionTimeoutMs: 2 * TICK_MS };
        const door = (await bench.single(slow)).doors.http;
        // Until its next tick, a new cluster's time moves only by entries, which also remove keys.
        await sleep(TICK_MS);
        const beganMs = performance.now();
        for (let round = 0; round < 4; round += 1) {
          const revision = await put(door, "brief?ttlMs=1");
          const { body } = await http(door, `GET /v1/watch?key=brief&from=${revision}&wait=15s`);
          assert.match(body, /"expired"/u);
        }
        const tookMs = performance.now() - beganMs;
        assert.ok(tookMs > 2.5 * TICK_MS, `four keys in a row were removed within ${tookMs} ms`);
      },
    },
  ],
};
