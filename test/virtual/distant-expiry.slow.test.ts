/** `import` takes the export of every expiry that a Redis client can set. */
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { runClientCommand } from "../../clients/cli/cli.ts";
import type { Fetch } from "../../clients/index.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";

async function run(fetch: Fetch, command: string, input = ""): Promise<string> {
  const stdout = new Collected();
  const stderr = new Collected();
  const code = await runClientCommand([command], {
    stdin: Readable.from([input]),
    stdout,
    stderr,
    devEndpoints: () => [],
    run: async () => 0,
    ports: { fetch },
    env: { RAFT_KV_TIMEOUT_MS: "2m" },
  });
  assert.equal(code, 0, stderr.text);
  return stdout.text;
}

async function redis(
  kv: { readonly fetch: Fetch },
  ...commands: readonly string[]
): Promise<readonly number[]> {
  const body = JSON.stringify(commands.map((command) => command.split(" ")));
  const response = await kv.fetch("http://localhost/v1/redis/pipeline", {
    method: "POST",
    body,
    headers: {},
    signal: new AbortController().signal,
    redirect: "manual",
  });
  const replies: readonly { result?: unknown }[] = JSON.parse(await response.text());
  assert.ok(
    replies.every((reply) => "result" in reply),
    JSON.stringify(replies),
  );
  return replies.map(({ result }) => Number(result));
}

const WRITES = ["SET k 1", "HSET k f 1", "RPUSH k 1", "SADD k 1", "ZADD k 1 a", "XADD k 1 f 1"];
const YEAR_9999 = "253402300799000";
const MINUTE_MS = 60_000;

test("A key of each type comes back from an export, however distant its expiry is", async (context) => {
  const kv = openKv(":memory:");
  context.after(() => kv.close());
  const cases = [
    ...WRITES.flatMap((write) =>
      [YEAR_9999, "9000000000000000000"].map((at) => [write, `PEXPIREAT k ${at}`, "PTTL k"]),
    ),
    ["MSET a 1 k 1", `PEXPIREAT k ${YEAR_9999}`, "PTTL k"],
    ["HSET k f 1", `HPEXPIREAT k ${2 ** 46 - 1} FIELDS 1 f`, "HPTTL k FIELDS 1 f"],
  ];
  for (const [write = "", expire = "", ask = ""] of cases) {
    const [, , , before = 0] = await redis(kv, "FLUSHALL", write, expire, ask);
    const exported = await run(kv.fetch, "export");
    await redis(kv, "FLUSHALL");
    await run(kv.fetch, "import", exported);
    const [after = 0] = await redis(kv, ask);
    assert.ok(before > 2 ** 45 && Math.abs(after - before) < MINUTE_MS, `${write}; ${expire}`);
  }
});
