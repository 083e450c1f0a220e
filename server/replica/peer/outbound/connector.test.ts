import assert from "node:assert/strict";
import net from "node:net";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import { type Names, useNames } from "../testing/names.ts";
import { Connector } from "./connector.ts";
import { HostResolver } from "./resolve-host.ts";

const FIRST = "127.0.0.2";
const SECOND = "127.0.0.3";
const IPV6 = "::1";

/** No packet is sent: the test decides when each socket connects or fails. */
async function connecting(t: TestContext, names: Names) {
  const sockets = new Map<string, net.Socket>();
  t.mock.method(net, "connect", ({ host }: { readonly host: string }) => {
    sockets.set(host, new net.Socket());
    return sockets.get(host);
  });
  const asked = useNames(t, names);
  const clock = new ManualClock();
  const outcomes: string[] = [];
  const connector = new Connector(clock, new HostResolver(clock, ""));
  const cancel = connector.connect({ host: "kv.test", port: 1 }, (outcome) => {
    outcomes.push(outcome.kind === "connected" ? outcome.ip : outcome.reason);
  });
  await turn();
  return {
    asked,
    outcomes,
    cancel,
    open: () => [...sockets].flatMap(([ip, { destroyed }]) => (destroyed ? [] : [ip])),
    accept: (ip: string) => sockets.get(ip)?.emit("connect"),
    refuse: async (ip: string) => {
      sockets.get(ip)?.destroy(new Error(`refused ${ip}`));
      await turn();
    },
    pass: async (ms: number) => {
      for (let passedMs = 0; passedMs < ms; passedMs += 250) {
        clock.advance(250);
        await turn();
      }
    },
  };
}

test("if the IPv4 address from DNS answers, no other address is looked up", async (t) => {
  const dial = await connecting(t, { ipv4: [FIRST], ipv6: [IPV6], system: [SECOND] });
  dial.accept(FIRST);
  await dial.pass(1_000);
  assert.deepEqual([dial.outcomes, dial.asked, dial.open()], [[FIRST], ["ipv4"], [FIRST]]);
});

test("a slow address is not given up while the others are tried", async (t) => {
  const dial = await connecting(t, { ipv4: [FIRST], ipv6: [IPV6], system: [SECOND] });
  await dial.pass(4_000);
  assert.deepEqual(dial.open(), [FIRST, IPV6, SECOND]);
  await dial.refuse(SECOND);
  dial.accept(FIRST);
  assert.deepEqual([dial.outcomes, dial.open()], [[FIRST], [FIRST]]);
});

test("an address or a name server that drops packets only delays the next address", async (t) => {
  const never = new Promise<never>(() => {});
  const dial = await connecting(t, { ipv4: [FIRST], ipv6: never, system: [SECOND] });
  await dial.pass(500);
  dial.accept(SECOND);
  assert.deepEqual([dial.outcomes, dial.open()], [[SECOND], [SECOND]]);
});

for (const source of ["ipv4", "ipv6"] as const) {
  test(`a late ${source} answer of the name server is still used`, async (t) => {
    let answer = (_found: readonly string[]): void => {};
    const late = new Promise<readonly string[]>((resolve) => {
      answer = resolve;
    });
    const dial = await connecting(t, { ipv4: [FIRST], system: [FIRST], [source]: late });
    await dial.refuse(FIRST);
    await dial.pass(4_000);
    answer([SECOND]);
    await turn();
    assert.deepEqual([dial.outcomes, dial.open()], [[], [SECOND]]);
  });
}

test("each address is tried once, and the failure names all errors", async (t) => {
  const dial = await connecting(t, { ipv4: [FIRST], ipv6: [IPV6], system: [IPV6, FIRST] });
  await dial.refuse(FIRST);
  await dial.refuse(IPV6);
  assert.deepEqual(dial.outcomes, [`refused ${FIRST}; refused ${IPV6}`]);
});

test("an unknown name fails with the error of the resolver", async (t) => {
  const dial = await connecting(t, {});
  assert.deepEqual([dial.outcomes, dial.asked], [["ENOTFOUND"], ["ipv4", "ipv6", "system"]]);
});

test("a cancelled connection leaves no socket, and opens none later", async (t) => {
  const dial = await connecting(t, { ipv4: [FIRST, SECOND], ipv6: [IPV6] });
  await dial.pass(250);
  dial.cancel();
  await dial.pass(1_000);
  assert.deepEqual([dial.outcomes, dial.open()], [[], []]);
});
