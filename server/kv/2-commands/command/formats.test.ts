/**
 * Pins the bytes of the commands of each feature level, their decoded form, and how damaged
 * commands are refused. Existing logs contain such commands, so `bytes` may never change; a new
 * feature level gets its own samples and digests. `damaged` may only change when a version, code or
 * flag that was unknown gets a meaning.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { keyIn } from "../../1-store/records/database.ts";
import { QueueDraws } from "../../3-execution/queues/testing/queue-draws.ts";
import {
  encodeDelete,
  encodeOperation,
  encodeRun,
  encodeTransaction,
  withRequestFingerprint,
} from "../../index.ts";
import { digestOf, outcomeOf, Samples } from "../../testing/samples.ts";
import { decodeCommand } from "./command-decoder.ts";
import { SAMPLE_COMMANDS } from "./testing/sample-commands.ts";
import { encodeEviction, encodeExpiry } from "./wide-command.ts";

const DIGESTS = [
  [0, { bytes: "bc9c14f61941d7e2", decoded: "f17614d7e80e9047", damaged: "e2af611104031cac" }],
  [3, { bytes: "54971337a852de12", decoded: "0b219f15b283adb7", damaged: "a72a66c51b5a9dbc" }],
  [4, { bytes: "1312d3f5866c07bd", decoded: "6bdddcd8cc8404ba", damaged: "d2ace53893aa3021" }],
  [5, { bytes: "91de8b5e20ee218f", decoded: "5a9ccf42568367a0", damaged: "73e6a7492885035a" }],
] as const;

function decoded(command: Buffer): string {
  return outcomeOf(() => decodeCommand(command));
}

for (const [level, digests] of DIGESTS) {
  test(`the commands of feature level ${level} keep their format (seed ${level})`, () => {
    const samples = new Samples(level);
    const commands = Array.from({ length: 1_000 }, () => SAMPLE_COMMANDS[level](samples));
    const damaged = commands.flatMap((command) => samples.damaged(command));
    assert.deepEqual(
      {
        bytes: digestOf(commands),
        decoded: digestOf(commands.map(decoded)),
        damaged: digestOf(damaged.map(decoded)),
      },
      digests,
    );
  });
}

test("set-pending keeps its format, and has the flag of feature level 6", () => {
  const given = { group: "g", consumer: "c", id: "0123456789abcdef", idleMs: 5, deliveries: 7 };
  const change = { does: "set-pending", ...given } as const;
  const operation = { kind: "change-stream", key: "k", change } as const;
  const command = Buffer.from(encodeRun([{ kind: "operation", operation }], {}));
  assert.equal(
    command.toString("hex"),
    "0303400100011a0001006b000e010000006701000000633031323334353637383961626364656605000000000000000700000000000000",
  );
  assert.match(decoded(command), /"deliveries":7/u);
});

test("an expiry with a deadline keeps its format, and has the flag of feature level 6", () => {
  const expiry = { kind: "ttl", ttlMs: 5, deadline: 7 } as const;
  const operation = { kind: "set-expiry", key: "k", expiry, when: "always" } as const;
  const command = Buffer.from(encodeRun([{ kind: "operation", operation }], {}));
  assert.equal(command.toString("hex"), "0303400100010a50050000000000000007000000000000000001006b");
  assert.match(decoded(command), /"deadline":7/u);
});

test("the operations on queues keep their format of feature level 7 (seed 7)", () => {
  const draws = new QueueDraws(new SeededRandom(7));
  const given = { group: "g", consumer: "c", id: "0123456789abcdef", dueInMs: 5, deliveries: 7 };
  const commands = [
    ...Array.from({ length: 100 }, () => draws.draw()),
    { kind: "change-stream", key: "k", change: { does: "set-deadline", ...given } } as const,
  ].map((operation) => encodeOperation(operation, {}));
  assert.deepEqual(
    [digestOf(commands), digestOf(commands.map(decoded))],
    ["ed671313a31d6a17", "9353e96a07d9eeb6"],
  );
});

test("the date of an imported job and a tidying keep their format of level 14", () => {
  const given = { group: "g", consumer: "c", id: "0123456789abcdef", atMs: 5, deliveries: 7 };
  const commands = [
    { kind: "change-stream", key: "k", change: { does: "set-date", ...given } } as const,
    { kind: "change-queue", key: "k", change: { does: "tidy" } } as const,
  ].map((operation) => Buffer.from(encodeOperation(operation, {})).toString("hex"));
  assert.deepEqual(commands, [
    "040e000000000301001a0001006b0010010000006701000000633031323334353637383961626364656605000000000000000700000000000000",
    "040e000000000301001c0001006b11",
  ]);
});

test("a rerun and imported origins keep their format of level 14", () => {
  const id = "0123456789abcdef";
  const changes = [
    { does: "rerun", receipt: { id, revision: 7 } },
    { does: "set-origins", jobs: [{ id, queue: "q", firstId: "fedcba9876543210" }] },
  ] as const;
  const commands = changes.map((change) =>
    Buffer.from(encodeOperation({ kind: "change-queue", key: "k", change }, {})).toString("hex"),
  );
  assert.deepEqual(commands, [
    "040e000000000301001c0001006b12303132333435363738396162636465660700000000000000",
    "040e000000000301001c0001006b130100000030313233343536373839616263646566010000007166656463626139383736353433323130",
  ]);
});

test("a swap of limits keeps its format of level 14", () => {
  const old = { limits: { concurrency: 2 }, eachLane: {} };
  const setting = { does: "set-lane-limits", lane: "a", limits: { ordered: true } } as const;
  const change = { does: "swap-limits", old, setting } as const;
  assert.equal(
    encodeOperation({ kind: "change-queue", key: "k", change }, {}).toString("hex"),
    "040e000000000301001c0001006b140102000000000000000001010000006100000101",
  );
});

test("an eviction keeps its format of feature level 8", () => {
  const command = encodeEviction([{ key: keyIn(1, "k"), revision: 7 }]);
  assert.equal(command.toString("hex"), "034d40010001086b0700000000000000");
});

test("an expiry of scopes keeps its format of feature level 13", () => {
  const command = encodeExpiry([
    { kind: "key", key: keyIn(1, "k") },
    { kind: "fields", key: "h", names: ["f"] },
    { kind: "whole", key: "h" },
    { kind: "range", start: "a", end: "b", withFields: true },
  ]);
  assert.equal(
    command.toString("hex"),
    "040d00000000030e40040000000001086b0101006801000000010000006602010068030101006101010062",
  );
});

test("a combination of bits keeps its format of feature level 13", () => {
  const sources = ["a", keyIn(1, "b")];
  const command = encodeOperation({ kind: "combine-bits", key: "k", how: "xor", sources }, {});
  assert.equal(command.toString("hex"), "040d00000000030140240001006b0202000000010061010862");
});

test("the options of a put and a comparison of numbers keep their format of level 13", () => {
  const plain = { kind: "put", key: "k", value: "v", type: "text", wantPrevious: false } as const;
  const put = { ...plain, condition: { kind: "none" }, expiry: { kind: "ttl", ttlMs: 5 } } as const;
  const compares = [{ kind: "number", key: "k", operator: ">=", operand: "10" }] as const;
  const commands = [
    encodeOperation({ ...put, withCollections: true }, {}),
    encodeOperation({ ...put, keepsExpiry: true }, {}),
    encodeTransaction({ compares, whenMet: [], otherwise: [] }, {}),
  ];
  assert.deepEqual(
    commands.map((command) => command.toString("hex")),
    [
      "040d0000000003010001900105000000000000000201006b0100000076",
      "040d0000000003010001900205000000000000000201006b0100000076",
      "040d000000000302000100070501006b02000000313000000000",
    ],
  );
});

test("a call of a rate limit keeps its format of feature level 14", () => {
  const keys = { key: keyIn(1, "k"), labelKey: keyIn(1, "l") };
  const command = encodeOperation(
    { kind: "rate-limit", ...keys, limit: 3, cost: 2, windowMs: 5 },
    {},
  );
  assert.equal(
    command.toString("hex"),
    "040e00000000030140250001086b01086c030000000000000002000000000000000500000000000000",
  );
});

test("a failure and a move of single jobs keep their format of feature level 8", () => {
  const id = "0123456789abcdef";
  const receipts = [{ id, revision: 9 }];
  const changes = [
    { does: "fail", receipts, delayMs: 5, deadLetter: { to: "d", maxDeliveries: 3 }, error: "e" },
    { does: "move-jobs", to: "d", ids: [id] },
  ] as const;
  const commands = changes.map((change) =>
    encodeOperation({ kind: "change-queue", key: "q", change }, {}).toString("hex"),
  );
  assert.deepEqual(commands, [
    "0341001c000100710601000000303132333435363738396162636465660900000000000000050000000000000001010064030000000100000065",
    "0341001c00010071070100640100000030313233343536373839616263646566",
  ]);
});

test("a promotion of jobs keeps its format of feature level 9", () => {
  const change = { does: "promote", ids: ["0123456789abcdef"] } as const;
  const command = encodeOperation({ kind: "change-queue", key: "q", change }, {});
  assert.equal(
    command.toString("hex"),
    "0409000000000301001c00010071080100000030313233343536373839616263646566",
  );
});

test("an uncounted release keeps its format of feature level 12", () => {
  const receipts = [{ id: "0123456789abcdef", revision: 9 }];
  const change = { does: "postpone", receipts, delayMs: 5 } as const;
  const command = encodeOperation({ kind: "change-queue", key: "q", change }, {});
  assert.equal(
    command.toString("hex"),
    "040c000000000301001c0001007109010000003031323334353637383961626364656609000000000000000500000000000000",
  );
});

test("the changes of lanes and limits keep their format of feature level 13", () => {
  const limits = { concurrency: 2, rate: { count: 3, perMs: 4 } };
  const changes = [
    { does: "cancel", ids: ["0123456789abcdef"] },
    { does: "cancel-lane", lane: "a", isContinued: true },
    { does: "set-limits", limits, eachLane: { ordered: true } },
    { does: "set-lane-limits", lane: "a", limits: { ordered: false } },
    { does: "pause", lane: "a", forMs: 5 },
    { does: "resume", lane: undefined },
    { does: "index" },
  ] as const;
  const commands = changes.map((change) =>
    encodeOperation({ kind: "change-queue", key: "q", change }, {}).toString("hex"),
  );
  const header = "040d000000000301001c00010071";
  assert.deepEqual(
    commands,
    [
      "0a0100000030313233343536373839616263646566",
      "0b010000006101",
      "0c0102000000010300000004000000000000000000000101",
      "0d010000006100000100",
      "0e010100000061010500000000000000",
      "0f00",
      "10",
    ].map((change) => header + change),
  );
});

test("the fingerprint of a request keeps its format of feature level 8", () => {
  const session = { id: "s", sequence: 1, lowestUnanswered: 1 };
  const commands = [
    encodeDelete({ key: "k", session }),
    encodeOperation({ kind: "get", key: "k" }, { session }),
  ].map((command) => withRequestFingerprint(command, 0x0a0b_0c0d_0e0f));
  assert.deepEqual(
    commands.map((command) => command.toString("hex")),
    [
      "0102040100000000000000000000000000000000000000000000000000730100000000000000010000000000000000000000000000000001006b0f0e0d0c0b0a0000",
      "032102017301000000000000000100000000000000040001006b0f0e0d0c0b0a0000",
    ],
  );
});

test("the operations on single jobs keep their format, and have the flag of feature level 8", () => {
  const receipt = { id: "0123456789abcdef", revision: 9 };
  const commands = [
    encodeOperation({ kind: "add-job", key: "k", value: "v", delayMs: 5, atMs: 7 }, {}),
    encodeOperation({ kind: "acknowledge-job", key: "k", receipt }, {}),
  ];
  assert.deepEqual(
    commands.map((command) => command.toString("hex")),
    [
      "034100200001006b010000007605000000000000000700000000000000",
      "034100210001006b303132333435363738396162636465660900000000000000",
    ],
  );
});
