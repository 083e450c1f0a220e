/** Tests each port by the table "The same rules at every port" in docs/access.md. */
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { Server } from "node:net";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Protocol } from "../../clients/contract.ts";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import { createLogger } from "../platform/logger.ts";
import { Certificate } from "../platform/tls/certificate.ts";
import { OwnFiles } from "../platform/tls/testing/files.ts";
import { newToken } from "./access/token.ts";
import {
  openPorts,
  PROTOCOLS,
  requireToken,
  say,
  WATCHING,
  writing,
} from "./testing/three-ports.ts";

type Answers = Readonly<Record<Protocol, RegExp>>;

const WRITTEN: Answers = { http: /^HTTP.{5}20/u, redis: /^(?:\+OK\r\n)+$/u, etcd: /^HTTP.{5}200/u };
const WATCHED: Answers = { http: /^HTTP.{5}200/u, redis: /subscribe/u, etcd: /"created":true\}/u };
const NO_PLACE: Answers = {
  http: /^HTTP.{5}503.*TOO_MANY_CONNECTIONS.*--max-connections/su,
  redis: /^-ERR max number of clients reached/u,
  etcd: /^HTTP.{5}503.*--max-connections/su,
};
const NO_WATCH: Answers = {
  http: /^HTTP.{5}503.*--max-watches/su,
  redis: /^-UNAVAILABLE .*--max-watches/u,
  etcd: /"canceled":true.*too many requests/u,
};
const FOREIGN: Answers = { http: /^HTTP.{5}4(?:03|21)/u, redis: /^$/u, etcd: /^HTTP.{5}403/u };
/** The beginning of a handshake of TLS. */
const HELLO = Buffer.of(0x16, 3, 1);

/** Lets the following connections seem to come from another machine. */
function machines(context: TestContext): (address: string) => void {
  let present = "192.0.2.1";
  const { emit } = EventEmitter.prototype;
  context.mock.method(
    Server.prototype,
    "emit",
    function (this: Server, event: string, ...args: unknown[]) {
      if (event === "connection")
        Object.defineProperty(args[0], "remoteAddress", { value: present });
      return emit.call(this, event, ...args);
    },
  );
  return (address) => {
    present = address;
  };
}

function certificateFor(context: TestContext): Certificate {
  const files = new OwnFiles();
  context.after(() => files.remove());
  const log = createLogger({ level: "error", format: "json", nodeId: 1 });
  return new Certificate(files, new ManualClock(), log);
}

const RULES: Readonly<Record<string, (at: Protocol, context: TestContext) => Promise<void>>> = {
  "a write needs a token that is known and has the right": async (at, context) => {
    const { gateway, ask } = await openPorts(context);
    const { shop: token } = await requireToken(gateway);
    const none: Answers = { http: /^HTTP.{5}401/u, redis: /^-NOAUTH/u, etcd: /name is empty/u };
    const unknown: Answers = {
      http: /^HTTP.{5}401/u,
      redis: /^-WRONGPASS/u,
      etcd: /^HTTP.{5}401/u,
    };
    const denied: Answers = { http: /^HTTP.{5}403/u, redis: /-NOPERM/u, etcd: /^HTTP.{5}403/u };
    assert.match(await ask(at, writing(at, "shop/a")), none[at]);
    assert.match(await ask(at, writing(at, "shop/a", { token: newToken() })), unknown[at]);
    assert.match(await ask(at, writing(at, "bank/a", { token })), denied[at]);
    assert.equal(gateway.reader.keyCount, 0);
    assert.match(await ask(at, writing(at, "shop/a", { token })), WRITTEN[at]);
  },

  "a page of another site cannot write, not even under its own name": async (at, context) => {
    const { gateway, ask } = await openPorts(context);
    const origin = "http://other.example";
    assert.match(await ask(at, writing(at, "a", { origin })), FOREIGN[at]);
    assert.match(await ask(at, writing(at, "a", { origin, host: "other.example" })), FOREIGN[at]);
    assert.equal(gateway.reader.keyCount, 0);
  },

  "a connection beyond the limit is told why, and so is the operator": async (at, context) => {
    const { dial, ask, refusals, servers } = await openPorts(context, { connectionsMax: 1 });
    const first = await dial(at);
    assert.match(await say(first, writing(at, "a")), WRITTEN[at]);
    assert.match(await ask(at, writing(at, "a")), NO_PLACE[at]);
    assert.deepEqual(refusals, ["All 1 connections of this node are in use (--max-connections)."]);
    first.destroy();
    while (servers[at].connectionCount > 0) await nextTurn();
    assert.match(await ask(at, writing(at, "a")), WRITTEN[at]);
  },

  "one other machine cannot take all connections": async (at, context) => {
    const comeFrom = machines(context);
    const { ask, refusals } = await openPorts(context, { connectionsPerAddressMax: 1 });
    assert.match(await ask(at, writing(at, "a")), WRITTEN[at]);
    assert.match(await ask(at, writing(at, "a")), NO_PLACE[at]);
    assert.match(refusals.join(), /--max-connections-per-address/u);
    for (const address of ["192.0.2.2", "127.0.0.1", "127.0.0.1"]) {
      comeFrom(address);
      assert.match(await ask(at, writing(at, "a")), WRITTEN[at]);
    }
  },

  "watches are limited, and one other machine gets a quarter": async (at, context) => {
    const comeFrom = machines(context);
    const { ask, refusals } = await openPorts(context, { watchesMax: 2 });
    assert.match(await ask(at, WATCHING[at]), WATCHED[at]);
    assert.match(await ask(at, WATCHING[at]), NO_WATCH[at]);
    comeFrom("127.0.0.1");
    assert.match(await ask(at, WATCHING[at]), WATCHED[at]);
    assert.match(await ask(at, WATCHING[at]), NO_WATCH[at]);
    assert.match(refusals.join("\n"), /^All 1 watches for one address.*\nAll 2 watches of this/u);
  },

  "a handshake that is not completed is cut off": async (at, context) => {
    const certificate = certificateFor(context);
    const { dial } = await openPorts(context, { certificate, handshakeMs: 20 });
    const silent = await dial(at);
    const slow = await dial(at);
    slow.write(HELLO);
    await Promise.all([silent, slow].map((socket) => say(socket, "")));
  },

  "handshakes count against both limits on connections": async (at, context) => {
    const comeFrom = machines(context);
    const limits = { connectionsMax: 4, connectionsPerAddressMax: 1, watchesMax: 1 };
    const { dial, refusals } = await openPorts(context, {
      certificate: certificateFor(context),
      ...limits,
    });
    const openUntil = async (option: string): Promise<void> => {
      for (let opened = 0; !refusals.at(-1)?.includes(option); opened += 1) {
        assert.ok(opened < 8, `${option} is enforced`);
        (await dial(at)).write(HELLO);
        await nextTurn();
      }
    };
    await openUntil("(--max-connections-per-address)");
    comeFrom("127.0.0.1");
    await openUntil("(--max-connections)");
  },
};

for (const [rule, check] of Object.entries(RULES)) {
  for (const at of PROTOCOLS) test(`${at}: ${rule}`, (context) => check(at, context));
}

test("gRPC: a connection beyond the limit is told why", async (context) => {
  const { ask, servers } = await openPorts(context, { connectionsMax: 1 });
  await ask("etcd", WATCHING.etcd);
  const session = connectHttp2(`http://127.0.0.1:${servers.etcd.port}`);
  session.on("error", () => session.destroy());
  const [, , reason] = await once(session, "goaway");
  assert.match(String(reason), /--max-connections/u);
});
