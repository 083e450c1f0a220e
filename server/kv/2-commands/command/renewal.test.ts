import assert from "node:assert/strict";
import { test } from "node:test";
import { LIMITS } from "../../../../clients/contract.ts";
import { renewalOf } from "../../../api/http/queues/jobs.ts";
import { withAuthor } from "./author.ts";
import { encodePut } from "./command.ts";
import { ENVELOPE_VERSION } from "./envelope.ts";
import { isRenewal } from "./renewal.ts";
import {
  encodeCoordination,
  encodeLease,
  encodeOperation,
  encodeRun,
  encodeTransaction,
} from "./wide-command.ts";

const ID = "\x01".repeat(16);
const receipts = Array.from({ length: LIMITS.jobsMax }, () => ({ id: ID, revision: 3 }));
const QUEUE = { kind: "change-queue", key: "q" } as const;
const BY_RECEIPT = { ...QUEUE, change: { does: "renew", receipts, visibilityMs: 5 } } as const;
const BY_ID = { kind: "change-stream", key: "q", change: renewalOf([ID]) } as const;

test("A renewal is recognised with an author, a session and an envelope", () => {
  const session = { id: "s", sequence: 1, lowestUnanswered: 1 };
  const renewals = [
    encodeLease({ kind: "renew", lease: 7 }),
    encodeCoordination({ kind: "lease-renew", lease: 7 }),
    encodeCoordination({ kind: "lock-renew", name: "l", token: 1, ttlMs: 0 }),
    encodeOperation(BY_RECEIPT, { session }),
    encodeTransaction({ compares: [], whenMet: [BY_ID], otherwise: [] }, {}),
  ];
  for (const [at, command] of renewals.entries()) {
    const enveloped = Buffer.concat([Buffer.of(ENVELOPE_VERSION, 9, 0, 0, 0, 0), command]);
    assert.ok([command, withAuthor(command, 4), enveloped].every(isRenewal), `${at}`);
  }
});

test("A command that does anything else is no renewal", () => {
  const expiry = { kind: "ttl", ttlMs: 5 } as const;
  const expire = { kind: "set-expiry", key: "k", expiry, when: "always" } as const;
  const delivery = { ...BY_ID, change: { ...BY_ID.change, onlyIds: false } };
  const compares = [{ kind: "exists", key: "k", operand: true }] as const;
  const others = [
    new Uint8Array(0),
    encodePut({ key: "k", value: "v", type: "text" }),
    encodeLease({ kind: "grant", lease: 7, ttlMs: 5 }),
    encodeLease({ kind: "renew", lease: 7 }).subarray(0, -1),
    encodeCoordination({ kind: "lock-release", name: "l", token: 1 }),
    encodeOperation({ ...QUEUE, change: { does: "acknowledge", receipts } }, {}),
    encodeRun([{ kind: "operation", operation: expire }], {}),
    encodeTransaction({ compares: [], whenMet: [delivery], otherwise: [] }, {}),
    encodeTransaction({ compares: [], whenMet: [BY_ID, expire], otherwise: [] }, {}),
    encodeTransaction({ compares, whenMet: [BY_ID], otherwise: [expire] }, {}),
  ];
  assert.deepEqual(others.filter(isRenewal), []);
});
