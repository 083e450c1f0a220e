import assert from "node:assert/strict";
import { test } from "node:test";
import { KvStateMachine } from "../kv/index.ts";
import { OVERLOAD_ADVICE, OVERLOADS, type OverloadCounts } from "../replica/outcome.ts";
import { changeSystem } from "./access/system-change.ts";
import { trailers } from "./etcd/grpc/headers.ts";
import { statusOfWrite, TOO_MANY_REQUESTS } from "./etcd/status.ts";
import { toResponse } from "./http/response/answer.ts";
import { writeFailedResponse } from "./http/response/error-response.ts";
import { FakeGateway } from "./http/testing/fake-gateway.ts";
import { refusalText } from "./resp/execution/refusals.ts";

test("each protocol says the cause of an overload, and keeps its code and first words", async () => {
  assert.equal(new Set(Object.values(OVERLOAD_ADVICE)).size, OVERLOADS.length);
  for (const reason of OVERLOADS) {
    const outcome = { kind: "not-applied", reason, leader: undefined } as const;
    const advice = OVERLOAD_ADVICE[reason];
    const http = toResponse(writeFailedResponse(outcome));
    const message =
      reason === "link-full"
        ? "The connection to the leader is full."
        : `Too many requests are waiting: ${advice}.`;
    assert.equal(http.status, 503);
    assert.ok((await http.text()).includes(`"OVERLOADED","message":"${message}`), reason);
    assert.equal(refusalText(reason), `TRYAGAIN overloaded: ${advice}; nothing was done`);
    const etcd = statusOfWrite(outcome);
    assert.deepEqual([etcd.code, etcd.text], [TOO_MANY_REQUESTS.code, TOO_MANY_REQUESTS.text]);
    assert.ok(trailers(etcd).includes(advice), reason);
  }
});

test("a change of a setting that always loses its race is refused as contended, and counted", () => {
  const overloads: OverloadCounts = {};
  const lost = { kind: "transaction", succeeded: false, revision: 1, results: [] } as const;
  const outcomes: unknown[] = [];
  changeSystem(
    {
      reader: new KvStateMachine().reader,
      status: () => ({ ...new FakeGateway().status(), overloads }),
      read: (_request, done) => done({ kind: "granted", used: "lease" }),
      submit: (_write, done) => done({ kind: "applied", result: lost }),
    },
    true,
    () => ({ compares: [], changes: [] }),
    (changed) => outcomes.push(changed),
  );
  assert.deepEqual(outcomes, [{ kind: "not-applied", reason: "contended", leader: undefined }]);
  assert.deepEqual(overloads, { contended: 1 });
});
