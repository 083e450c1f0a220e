import assert from "node:assert/strict";
import { test } from "node:test";
import {
  conditionFailedBodySchema,
  listResponseSchema,
  statusResponseSchema,
} from "../contract.ts";
import { STATUS } from "../testing/command-line.ts";
import { harness } from "../testing/harness.ts";

const RECORD = {
  key: "a",
  value: null,
  type: "json",
  revision: 3,
  createRevision: 1,
  version: 2,
} as const;

test("what fits comes back as it is, with fields that nobody knows yet", () => {
  const page = { items: [RECORD, { ...RECORD, keyEncoding: "base64", later: 1 }], revision: 3 };
  assert.equal(listResponseSchema.parse(page), page);
  assert.ok(conditionFailedBodySchema.accepts({ current: null }));
  assert.ok(conditionFailedBodySchema.accepts({ omitted: "current" }));
});

test("a word of a newer node is no reason to refuse its answer", async () => {
  const { client, cluster } = harness();
  const member = { id: 1, role: "witness", peerAddress: "a:1", clientAddress: "a:2" };
  const progress = { id: 1, state: "paused", matchIndex: 1, nextIndex: 2, active: true };
  const deleted = { key: "a", type: "deleted", cause: "evicted", revision: 3 };
  cluster.fault = ({ path }) =>
    path.startsWith("/v1/status")
      ? {
          status: 200,
          body: {
            ...STATUS,
            state: "resting",
            role: "witness",
            members: [member],
            progress: [progress],
          },
        }
      : { status: 200, body: { versions: [deleted], revision: 3 } };
  const status = await client.status();
  assert.deepEqual(
    [status.state, status.role, status.members[0]?.role, status.progress[0]?.state],
    ["resting", "witness", "witness", "paused"],
  );
  assert.deepEqual((await client.history("a")).versions, [deleted]);
});

test("what does not fit is named by its place", () => {
  const wrong = [
    [null, "value"],
    [{ revision: 3 }, "value.items"],
    [{ items: {}, revision: 3 }, "value.items"],
    [{ items: [RECORD, 1], revision: 3 }, "value.items[1]"],
    [{ items: [RECORD, { ...RECORD, revision: "3" }], revision: 3 }, "value.items[1].revision"],
    [{ items: [{ ...RECORD, revision: 0.5 }], revision: 3 }, "value.items[0].revision"],
    [{ items: [{ ...RECORD, type: "yaml" }], revision: 3 }, "value.items[0].type"],
    [{ items: [{ ...RECORD, value: undefined }], revision: 3 }, "value.items[0].value"],
    [{ items: [], revision: 3, cursor: null }, "value.cursor"],
  ] as const;
  for (const [value, place] of wrong) {
    assert.throws(() => listResponseSchema.parse(value), {
      name: "TypeError",
      message: `wrong or missing: ${place}`,
    });
  }
  assert.equal(conditionFailedBodySchema.accepts({}), false);
  assert.equal(statusResponseSchema.accepts({ nodeId: 1 }), false);
});
