import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import { Connections } from "./connections.ts";

function socketFrom(address: string): Socket {
  return Object.defineProperty(new Socket(), "remoteAddress", { value: address });
}

/** Returns a new connection with a request in progress. */
function busy(connections: Connections, address: string): Socket {
  const socket = socketFrom(address);
  connections.open(socket);
  connections.begin(socket);
  return socket;
}

test("an address beyond this machine has only so many connections, and gets more as some end", () => {
  const clock = new ManualClock();
  const connections = new Connections({ connectionsMax: 10, connectionsPerAddressMax: 2 }, clock);
  const first = busy(connections, "10.0.0.1");
  busy(connections, "10.0.0.1");
  assert(!connections.isSpare(busy(connections, "10.0.0.2")));
  const third = busy(connections, "10.0.0.1");
  assert(connections.isSpare(third));
  assert.match(connections.admit(third) ?? "", /All 2 connections for one address/u);
  connections.end(first);
  clock.nowMs += 1_000;
  assert.equal(connections.admit(third), undefined);
  assert(first.destroyed && !connections.isSpare(third));
});

test("if one address has too many connections, no other address loses one", () => {
  const clock = new ManualClock();
  const connections = new Connections({ connectionsMax: 10, connectionsPerAddressMax: 1 }, clock);
  const other = busy(connections, "10.0.0.2");
  busy(connections, "10.0.0.1");
  connections.end(other);
  clock.nowMs += 1_000;
  assert.notEqual(connections.admit(busy(connections, "10.0.0.1")), undefined);
  assert(!other.destroyed);
});

test("this machine is counted with all, not by its address", () => {
  for (const address of ["127.0.0.1", "127.1.2.3", "::1", "::ffff:127.0.0.1"]) {
    const connections = new Connections(
      { connectionsMax: 4, connectionsPerAddressMax: 2 },
      new ManualClock(),
    );
    for (let count = 0; count < 4; count += 1) {
      assert(!connections.isSpare(busy(connections, address)));
    }
    assert.match(connections.admit(busy(connections, address)) ?? "", /All 4 /u, address);
  }
});

test("a connection is not shed just after its last answer", () => {
  const clock = new ManualClock();
  const connections = new Connections({ connectionsMax: 1, connectionsPerAddressMax: 1 }, clock);
  const first = busy(connections, "10.0.0.1");
  connections.end(first);
  clock.nowMs += 50;
  const next = busy(connections, "10.0.0.2");
  assert.match(connections.admit(next) ?? "", /All 1 /u);
  clock.nowMs += 50;
  assert.equal(connections.admit(next), undefined);
});

test("spare connections are few: silent ones go, and in a burst the last", () => {
  const clock = new ManualClock();
  const connections = new Connections({ connectionsMax: 8, connectionsPerAddressMax: 8 }, clock);
  for (let count = 0; count < 8; count += 1) busy(connections, "10.0.0.1");
  const spare = ["10.0.0.2", "10.0.0.3", "10.0.0.4"].map((address) => busy(connections, address));
  const areOpen = (): boolean[] => spare.map(({ destroyed }) => !destroyed);
  assert.deepEqual(areOpen(), [true, true, false]);
  clock.nowMs += 1_000;
  assert(!busy(connections, "10.0.0.5").destroyed);
  assert.deepEqual(areOpen(), [false, true, false]);
});
