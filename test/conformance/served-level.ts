/** One store at a feature level, with a client, the command line, HTTP and a Redis connection. */
import type { TestContext } from "node:test";
import { runClientCommand } from "../../clients/cli/cli.ts";
import { KvClient } from "../../clients/kv-client.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { FakeGateway } from "../../server/api/http/testing/fake-gateway.ts";
import { startFixture } from "../../server/api/http/testing/http-fixture.ts";
import { Talker } from "../../server/api/resp/testing/talker.ts";
import { FEATURE_LEVEL_MAX } from "../../server/kv/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../server/platform/features.ts";

export const SERVED_LEVELS: ReadonlySet<number> = new Set([LOWEST_SERVED_LEVEL, FEATURE_LEVEL_MAX]);

export async function storeAt(context: TestContext, level: number) {
  const gateway = new FakeGateway(undefined, undefined, level);
  const fixture = await startFixture({}, gateway);
  const address = `127.0.0.1:${fixture.port}`;
  /** The requests of the client, apart from those for its session. */
  const sent: string[] = [];
  const kv = new KvClient({
    endpoints: address,
    fetch: (url, init) => {
      const { pathname } = new URL(url);
      if (/^\/v1\/(kv|txn)/u.test(pathname)) sent.push(`${init.method} ${pathname}`);
      return fetch(url, init);
    },
  });
  context.after(async () => {
    await kv.close();
    await fixture.close();
  });

  async function http(method: string, path: string, body: string, headers = {}) {
    const response = await fetch(`http://${address}${path}`, { method, body, headers });
    return Object(await response.json());
  }

  async function type(...words: readonly string[]) {
    const stdout = new Collected();
    const stderr = new Collected();
    const code = await runClientCommand([...words, "-e", address], {
      env: {},
      stdout,
      stderr,
      stdin: (async function* () {})(),
      devEndpoints: () => [],
      run: async () => 0,
    });
    return { code, text: stdout.text + stderr.text };
  }

  const txn = (body: string) => http("POST", "/v1/txn", body);
  return { gateway, kv, sent, http, txn, type, redis: new Talker(gateway) };
}
