/** The table of write-route.ts, cell by cell. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { routeOfWrite, type WriteRoute, type WriteSituation } from "./write-route.ts";

type Row = readonly [Partial<WriteSituation>, forwardable: WriteRoute, other: WriteRoute];

const FOLLOWER: WriteSituation = {
  isAccepted: true,
  isTooLarge: false,
  mayForward: true,
  hasRoomToForward: true,
  isStopping: false,
  distrust: undefined,
  leadership: "following",
  knowsOtherLeader: true,
};

const ROWS: readonly Row[] = [
  [{ isAccepted: false }, "upgrading", "upgrading"],
  [{ isTooLarge: true }, "too-large", "too-large"],
  [{ isStopping: true, knowsOtherLeader: true }, "stopping", "not-leader"],
  [{ isStopping: true, knowsOtherLeader: false }, "stopping", "stopping"],
  [{ distrust: "disputed" }, "disputed", "disputed"],
  [{ distrust: "fenced" }, "fenced", "fenced"],
  [{ leadership: "leading" }, "propose", "propose"],
  [{ leadership: "changing", hasRoomToForward: true }, "forward", "hold"],
  [{ leadership: "changing", hasRoomToForward: false }, "forwarding-full", "hold"],
  [{ leadership: "following", hasRoomToForward: true }, "forward", "not-leader"],
  [{ leadership: "following", hasRoomToForward: false }, "forwarding-full", "not-leader"],
];

for (const [at, [condition, ...routes]] of ROWS.entries()) {
  test(`${JSON.stringify(condition)} gives ${routes.join(" or ")}, whatever lower line holds`, () => {
    for (const [lower] of ROWS.slice(at)) {
      const situation = { ...FOLLOWER, ...lower, ...condition };
      const found = [true, false].map((mayForward) => routeOfWrite({ ...situation, mayForward }));
      assert.deepEqual(found, routes, JSON.stringify(lower));
    }
  });
}
