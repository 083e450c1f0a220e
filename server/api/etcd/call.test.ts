import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { collectGarbage } from "../../node/garbage.ts";
import { SystemClock } from "../../platform/clock.ts";
import { Activity } from "../insight/activity.ts";
import { withPort } from "./testing/etcd-port.ts";
import { PROTOBUF } from "./wire/form.ts";
import { PUT_REQUEST, PUT_RESPONSE } from "./wire/kv-messages.ts";

test("A long put that waits for the log has let its request go, and still names its key", async (context) => {
  const activity = new Activity(new SystemClock(), { slowMs: 0 });
  await withPort(
    async ({ client, gateway }) => {
      const { mock } = context.mock.method(PROTOBUF, "decode");
      const { submitted } = gateway;
      gateway.isHolding = true;
      const request = { key: "large", value: "v".repeat(200_000) };
      const answer = client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], request);
      while (gateway.submitted === submitted) await nextTurn();
      const memory = new WeakRef(mock.calls[0]?.arguments[1].buffer ?? assert.fail());
      mock.resetCalls();
      await nextTurn();
      collectGarbage();
      const isKept = memory.deref() !== undefined;
      gateway.release();
      assert.ok("header" in (await answer));
      assert.equal(isKept, false);
      assert.match(JSON.stringify(activity.slow[0]), /"large"/u);
    },
    { activity },
  );
});
