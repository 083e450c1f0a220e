/** What a node records about itself and its clients. */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod";
import { SLOW_MS } from "../../../../server/platform/limits.ts";
import { PATIENCE_MS, until } from "../../support/cluster-process.ts";
import type { TestNode } from "../bench.ts";
import { type Door, http, redis, tryHttp } from "../doors.ts";
import { assertEach, eventually } from "../expectations.ts";
import { type Group, shared } from "../row.ts";
import { OK, writeEachWay } from "../writes.ts";

const AUDIT_FILE = "audit.log";
const PROXY = "127.0.0.2";
const CLIENT = "203.0.113.7";

const auditEntry = z.object({
  protocol: z.string(),
  keys: z.array(z.string()),
  outcome: z.string(),
  forwardedFor: z.string().optional(),
});
const slowRequest = z.object({ protocol: z.string(), durationMs: z.number() });
const clientsAnswer = z.object({
  nodes: z.array(z.object({ activity: z.object({ slow: z.array(slowRequest) }) })),
});

const observed = shared((bench) =>
  bench.single({
    auditLog: AUDIT_FILE,
    trustedProxies: PROXY,
    slowMs: 1,
    logFormat: "text",
    logLevel: "debug",
  }),
);

function auditText({ home }: TestNode): string {
  const file = join(home, AUDIT_FILE);
  assert.ok(existsSync(file), "the node has no audit log");
  return readFileSync(file, "utf8");
}

function auditEntryOf(node: TestNode, key: string) {
  return until({ what: `the audit log names the key ${key}`, limitMs: PATIENCE_MS }, () => {
    // The last line may be incomplete.
    const lines = auditText(node).split("\n").slice(0, -1);
    const entries = lines.map((line) => auditEntry.parse(JSON.parse(line)));
    return entries.find(({ keys }) => keys.includes(key));
  });
}

function openSession(door: Door, client: string): Promise<string> {
  return tryHttp(door, "POST /v1/sessions", { headers: { "x-forwarded-for": client } });
}

export const LOGS: Group = {
  title: "Logs",
  rows: [
    {
      option: "auditLog",
      effect: "gets a line without the value for a write on each way, and for a failed request",
      async observe(bench) {
        const node = await observed(bench);
        const outcomes = await writeEachWay(node.doors, "confidential");
        assertEach(outcomes, OK);
        for (const key of Object.keys(outcomes)) {
          assert.equal((await auditEntryOf(node, key)).outcome, "ok");
        }
        await redis(node.doors.redis, ["LLEN", "http"]);
        await eventually("the failed read is logged", () => /llen/iu.test(auditText(node)));
        assert.doesNotMatch(auditText(node), /confidential/u);
      },
    },
    {
      option: "trustedProxies",
      effect: "lets one proxy name its clients, for the audit log and for their shares of sessions",
      async observe(bench) {
        const node = await observed(bench);
        const proxy = { ...node.doors.http, from: PROXY };
        const call = { headers: { "x-forwarded-for": CLIENT }, body: "x" };
        await http(proxy, "PUT /v1/kv/proxied", call);
        await http(node.doors.http, "PUT /v1/kv/forged", call);
        assert.equal((await auditEntryOf(node, "proxied")).forwardedFor, CLIENT);
        assert.notEqual((await auditEntryOf(node, "forged")).forwardedFor, CLIENT);

        await node.set({ sessionsMax: 8 });
        await eventually("one client has used up its share of the sessions", async () =>
          (await openSession(proxy, CLIENT)).includes("SESSIONS_FULL"),
        );
        assert.equal(await openSession(proxy, "203.0.113.8"), "ok");
      },
    },
    {
      option: "slowMs",
      effect: "puts faster requests of each protocol into the slow log",
      async observe(bench) {
        const { doors } = await observed(bench);
        const missing = new Set(["http", "redis", "etcd"]);
        let bytes = 0;
        await eventually("each protocol has a request below the default in the log", async () => {
          // On a fast disk, only a large write takes a millisecond.
          await writeEachWay(doors, "x".repeat(bytes));
          bytes = (bytes + 100_000) % 1_000_000;
          const { body } = await http(doors.http, "GET /v1/clients");
          const { nodes } = clientsAnswer.parse(JSON.parse(body));
          for (const { protocol, durationMs } of nodes.flatMap(({ activity }) => activity.slow)) {
            if (durationMs < SLOW_MS) missing.delete(protocol);
          }
          return missing.size === 0;
        });
      },
    },
    {
      option: "logFormat",
      effect: "makes the node write text into a pipe",
      async observe(bench) {
        const { process } = await observed(bench);
        const what = "the node logs its election";
        const line = await until({ what, limitMs: PATIENCE_MS }, () =>
          process.lines.find((each) => each.includes("won the election")),
        );
        assert.doesNotMatch(line, /^\{/u);
      },
    },
    {
      option: "logLevel",
      effect: "adds the lines for debugging",
      async observe(bench) {
        const { process } = await observed(bench);
        await eventually("the node logs how it was loaded", () =>
          process.lines.some((line) => line.includes("loaded the program")),
        );
      },
    },
  ],
};
