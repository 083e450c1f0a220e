import assert from "node:assert/strict";
import { test } from "node:test";
import { keyIn } from "../../../kv/index.ts";
import { decodeTalk, encodeTalk, type Talk } from "./talk.ts";

const PINNED: readonly (readonly [Talk, hex: string])[] = [
  [{ kind: "message", to: "channel", channel: "c", text: "\xff" }, "0000010000006301000000ff"],
  [{ kind: "message", to: "shard", channel: "c", text: "" }, "0002010000006300000000"],
  [
    { kind: "counts", counts: [{ kind: "pattern", name: "p*", count: 258 }] },
    "0101000000010201000002000000702a",
  ],
  [{ kind: "question", number: 7 }, "020700000000000000"],
  [{ kind: "answer", number: 2 ** 40 }, "030000000000010000"],
  [
    {
      kind: "waits",
      begun: [{ id: 1, of: "sorted-set", since: 2, keys: [keyIn(3, "k")] }],
      ended: [9],
    },
    "0401000000070100000000000000020000000000000001000000010000006b010000000900000000000000",
  ],
  [{ kind: "script-flush" }, "05"],
  [{ kind: "gap" }, "08"],
  [{ kind: "finished" }, "09"],
  [{ kind: "rights", revision: 5 }, "0a0500000000000000"],
  [{ kind: "address", host: "a", port: 6379 }, "060100000061eb180000"],
  [
    {
      kind: "beacon",
      host: "a",
      port: 1,
      state: "stopping",
      epoch: 4,
      master: 3,
      isMasterDown: true,
      isUsed: true,
    },
    "0701000000610100000002040000000000000003000000000000000101",
  ],
];

const decodeHex = (hex: string) => decodeTalk(Buffer.from(hex, "hex"));

test("each kind of talk keeps its bytes", () => {
  for (const [talk, hex] of PINNED) {
    assert.equal(Buffer.from(encodeTalk(talk)).toString("hex"), hex);
    assert.deepEqual(decodeHex(hex), talk);
  }
});

test("fields that a later release appends are ignored", () => {
  for (const [talk, hex] of PINNED) assert.deepEqual(decodeHex(`${hex}01`), talk);
});

test("talk that is cut off, unknown or impossible is ignored", () => {
  for (const [, hex] of PINNED) assert.equal(decodeHex(hex.slice(0, -2)), undefined, hex);
  const toPattern = "00010000000000000000";
  for (const hex of ["0b", toPattern, "01ffffffff"]) assert.equal(decodeHex(hex), undefined, hex);
});
