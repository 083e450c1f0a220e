/** Other clients shorten the history, while a watch of a quiet key misses nothing. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Protocol } from "../../clients/contract.ts";
import { encodeCompaction } from "../kv/2-commands/command/wide-command.ts";
import { encodePut } from "../kv/index.ts";
import type { FakeGateway } from "./http/testing/fake-gateway.ts";
import { httpRequest, openPorts, WATCHING, writing } from "./testing/three-ports.ts";

async function writeOthers(gateway: FakeGateway, count: number): Promise<void> {
  for (let at = 0; at < count; at += 1) {
    const command = encodePut({ key: "other", value: "v", type: "text" });
    await new Promise((done) => gateway.submit({ command, forward: true }, done));
  }
}

async function compact(gateway: FakeGateway): Promise<void> {
  const command = encodeCompaction(gateway.reader.revision - 2);
  await new Promise((done) => gateway.submit({ command, forward: true }, done));
  // The hubs read the history in the next pass of the event loop.
  await nextTurn();
}

/** `finish` resolves with what the client gets after `begun` has matched. */
async function watching(context: TestContext, at: Protocol, request: string, begun: RegExp) {
  const ports = await openPorts(context);
  await ports.ask("etcd", writing("etcd", "first"));
  const socket = await ports.dial(at);
  let text = "";
  socket.on("data", (chunk) => {
    text += chunk;
  });
  socket.write(request);
  while (!begun.test(text)) await once(socket, "data");
  text = "";
  const stop = async (): Promise<string> => {
    if (at === "http") ports.servers.http.drain(1_000, () => {});
    else ports.servers.etcd.close(1_000);
    await once(socket, "close");
    return text;
  };
  return { ...ports, stop };
}

test("A stopping node tells a quiet watch over HTTP the newest revision", async (context) => {
  const { gateway, stop } = await watching(context, "http", WATCHING.http, /synced/u);
  await writeOthers(gateway, 5);
  await compact(gateway);
  assert.match(await stop(), new RegExp(`^id: ${gateway.reader.revision}\nevent: progress`, "u"));
});

test("A stopping node tells an etcd watch the newest revision if its own is old", async (context) => {
  const { gateway, stop } = await watching(context, "etcd", WATCHING.etcd, /created/u);
  await writeOthers(gateway, 5);
  await compact(gateway);
  const progress = `"result":.*"revision":"${gateway.reader.revision}".*"error"`;
  assert.match(await stop(), new RegExp(progress, "su"));
});

test("An etcd watch with a recent revision gets no message that it did not ask for", async (context) => {
  const { gateway, ask, stop } = await watching(context, "etcd", WATCHING.etcd, /created/u);
  await writeOthers(gateway, 5);
  await ask("etcd", writing("etcd", "a"));
  await writeOthers(gateway, 1);
  await nextTurn();
  assert.equal((await stop()).match(/"result"/gu)?.length, 1);
});

test("A long poll without changes answers with the newest revision", async (context) => {
  const { gateway, clock, ask } = await openPorts(context);
  await writeOthers(gateway, 1);
  const timeout = new Promise<() => void>((resolve) => {
    const after = clock.after.bind(clock);
    context.mock.method(clock, "after", (delayMs: number, run: () => void) => {
      if (delayMs === 54_321) resolve(run);
      return after(delayMs, run);
    });
  });
  const answer = ask("http", httpRequest("GET /v1/watch?key=a&from=1&waitMs=54321", ""));
  const timeIsUp = await timeout;
  await nextTurn();
  await nextTurn();
  await writeOthers(gateway, 5);
  await compact(gateway);
  timeIsUp();
  assert.match(await answer, /\{"events":\[\],"revision":6\}/u);
});
