/** Random commands of each feature level, encoded. */
import type { Samples } from "../../../testing/samples.ts";
import { encodeCloseSession, encodeDelete, encodeOpenSession, encodePut } from "../command.ts";
import type { Coordination } from "../coordination.ts";
import type { LeaseRequest } from "../lease-request.ts";
import type {
  Keys,
  NestedCompare,
  NestedOperation,
  NestedTransaction,
} from "../nested-transaction.ts";
import type { Compare, Operation, Run, Step, Transaction } from "../operation.ts";
import type { RequestKey } from "../request-key.ts";
import {
  encodeCompactBefore,
  encodeCompaction,
  encodeCoordination,
  encodeLease,
  encodeNested,
  encodeOperation,
  encodeRun,
  encodeSettle,
  encodeSystemWrite,
  encodeTransaction,
  type WideContext,
} from "../wide-command.ts";
import { sampleKey, sampleOnValue, sampleOperation, sampleRange } from "./sample-operations.ts";

export const SAMPLE_COMMANDS = {
  0: samplePlain,
  3: sampleOfLevel3,
  4: sampleOfLevel4,
  5: (s: Samples): Buffer => sampleWith(s, () => sampleOperation(s), sampleContext(s)),
} as const;

function samplePlain(s: Samples): Buffer {
  const { requestId, session } = sampleContext(s);
  const origin = s.maybe({ nodeId: s.uint(), incarnation: s.uint() });
  const context = { origin, requestId, session, principal: s.maybe(s.text()) };
  const condition = s.flag()
    ? { kind: s.of("none", "exists", "absent") }
    : ({ kind: "revision", revision: s.uint() } as const);
  const write = { ...context, key: sampleKey(s), condition, wantPrevious: s.flag() };
  return s.either(
    () => encodePut({ ...write, value: s.text(), type: s.of("json", "text", "binary") }),
    () => encodeDelete(write),
    () => encodeOpenSession({ ...context, random: Buffer.alloc(8, s.u32()), source: s.uint() }),
    () => encodeCloseSession({ ...context, id: s.text() }),
  );
}

function sampleOfLevel3(s: Samples): Buffer {
  const context = sampleContext(s);
  if (s.below(4) > 0) return sampleWith(s, () => sampleOnValue(s), context);
  const name = sampleKey(s);
  const lease = s.uint();
  const token = s.uint();
  const ttlMs = s.uint();
  const request = s.of<Coordination[]>(
    { kind: "lease-grant", ttlMs },
    { kind: s.of("lease-renew", "lease-revoke"), lease },
    { kind: "lock-acquire", name, owner: sampleKey(s), ttlMs, waitMs: s.uint() },
    { kind: "lock-renew", name, token, ttlMs },
    { kind: "lock-release", name, token },
    { kind: "lock-leave", name, place: s.uint(), revision: s.uint() },
  );
  const compares = s.some(() => ({ name: sampleKey(s), revision: s.uint() }));
  const changes = s.some(() => ({ name: sampleKey(s), value: s.maybe(s.text()), ttlMs }));
  return s.either(
    () => encodeCoordination(request, context),
    () => encodeSystemWrite({ compares, changes }, context),
    () => s.of(encodeSettle(sampleRequestKey(s), context), encodeCompaction(s.uint())),
  );
}

function sampleOfLevel4(s: Samples): Buffer {
  const context = { requestId: s.maybe(s.uint()) };
  if (s.below(4) > 0) return encodeNested(sampleNested(s, 2), context);
  const lease = s.of(s.uint(), 2n ** 63n - 1n);
  const request = s.of<LeaseRequest[]>(
    { kind: "grant", lease, ttlMs: s.uint() },
    { kind: s.of("renew", "revoke"), lease },
  );
  return s.flag() ? encodeLease(request, context) : encodeCompactBefore(s.uint(), context);
}

/** Returns one operation, a transaction or a run. */
export function sampleWith(
  s: Samples,
  operation: () => Operation<string>,
  context: WideContext,
): Buffer {
  const compares = () => s.some(() => sampleCompare(s), s.of(0, 2));
  const transaction = (): Transaction<string> => ({
    compares: compares(),
    whenMet: s.some(operation),
    otherwise: s.some(operation, 1),
  });
  const step = (): Step<string> =>
    s.below(4) > 0
      ? { kind: "operation", operation: operation() }
      : { kind: "transaction", transaction: transaction() };
  const part = (): Run<string>[number] =>
    s.below(3) > 0 ? step() : { kind: "block", compares: compares(), steps: s.some(step) };
  return s.either(
    () => encodeOperation(operation(), context),
    () => encodeTransaction(transaction(), context),
    () => encodeRun(s.some(part), context),
  );
}

function sampleCompare(s: Samples): Compare<string> {
  const key = sampleKey(s);
  const operator = s.of("=", "!=", "<", ">", "<=", ">=");
  return s.of<Compare<string>[]>(
    { kind: s.of("revision", "create-revision", "version"), key, operator, operand: s.uint() },
    { kind: "value", key, operator, operand: s.text() },
    { kind: "exists", key, operand: s.flag() },
    { kind: "unchanged-since", ...sampleRange(s), revision: s.uint() },
  );
}

function sampleNested(s: Samples, depth: number): NestedTransaction<string> {
  const keys = (): Keys<string> => (s.flag() ? { key: sampleKey(s) } : sampleRange(s));
  const compare = (): NestedCompare<string> => {
    const both = { keys: keys(), operator: s.of("=", "!=", "<", ">") };
    if (s.below(4) === 0) return { ...both, target: "value", operand: s.text() };
    const target = s.of("revision", "create-revision", "version", "lease");
    return { ...both, target, operand: s.of(s.uint(), 2n ** 62n) };
  };
  const operation = (): NestedOperation<string> => {
    if (depth > 0 && s.below(5) === 0) {
      return { kind: "transaction", transaction: sampleNested(s, depth - 1) };
    }
    const key = sampleKey(s);
    const value = s.maybe(s.text());
    const wantPrevious = s.flag();
    const type = s.of("json", "text", "binary");
    const lease = s.of(0, "keep", 2n ** 62n);
    const wants = s.of("records", "keys", "count");
    return s.of<NestedOperation<string>[]>(
      { kind: "put", key, value, type, lease, wantPrevious },
      { kind: "delete", keys: keys(), wantPrevious },
      { kind: "read", keys: keys(), revision: s.uint(), limit: s.u32(), wants },
    );
  };
  return { compares: s.some(compare, 2), whenMet: s.some(operation), otherwise: s.some(operation) };
}

function sampleContext(s: Samples): WideContext {
  if (s.flag()) return {};
  return {
    requestId: s.maybe(s.uint()),
    session: s.maybe({ id: "a-b", sequence: 1 + s.uint(), lowestUnanswered: 1 + s.uint() }),
    principal: s.maybe(s.u32()),
    lock: s.maybe({ name: sampleKey(s), token: s.uint() }),
    requestKey: s.maybe(sampleRequestKey(s)),
  };
}

function sampleRequestKey(s: Samples): RequestKey {
  return { name: sampleKey(s), source: s.u32(), keepMs: s.of(1, 70_000) };
}
