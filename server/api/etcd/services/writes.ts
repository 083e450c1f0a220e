/** Put and DeleteRange. A single key without special wishes takes the shortest way. */
import {
  type AnsweredRecord,
  encodeNested,
  encodePut,
  type NestedOperation,
  type NestedResult,
  typeOfBytes,
} from "../../../kv/index.ts";
import type { Identity } from "../identity.ts";
import type { Respond } from "../method.ts";
import { KEY_NOT_FOUND, LEASE_NOT_FOUND, Status } from "../status.ts";
import type {
  DeleteRequest,
  DeleteResponse,
  KeyValue,
  PutRequest,
  PutResponse,
} from "../wire/kv-messages.ts";
import { keyValueOf, refusalOfKey } from "./keys.ts";
import { deletionOf, putOf, refusalOfPut } from "./operations.ts";
import type { RangeParts } from "./range.ts";
import { submit, submitInTurn, unexpected, type Writer } from "./submit.ts";

export function put(
  identity: Identity,
  writer: Writer,
  request: PutRequest,
  answer: Respond<PutResponse>,
): void {
  const refusal = refusalOfPut(request);
  if (refusal !== undefined) {
    answer(refusal);
    return;
  }
  const { key } = request;
  const done = (revision: number, previous: AnsweredRecord): void =>
    answer({ header: identity.header(revision), prev_kv: previousOf(key, previous) });
  const { value, lease, prev_kv: wantPrevious, ignore_value, ignore_lease } = request;
  if (ignore_value || ignore_lease || lease !== 0) {
    submitAlone(writer, putOf(request), undefined, (result) => {
      // Outside of a transaction, etcd looks for the lease first.
      const lacksLease = lease !== 0 && writer.gateway.reader.lease(lease) === undefined;
      if (result === KEY_NOT_FOUND && lacksLease) return answer(LEASE_NOT_FOUND);
      if (result instanceof Status) return answer(result);
      if (result.kind !== "put") throw unexpected(result);
      done(result.revision, result.previous);
    });
    return;
  }
  const type = typeOfBytes(value);
  submit(writer, encodePut({ key, value, type, wantPrevious }), (result) => {
    if (result instanceof Status) return answer(result);
    if (result.kind !== "put") throw unexpected(result);
    done(result.revision, result.previous);
  });
}

function previousOf(key: string, previous: AnsweredRecord): KeyValue | undefined {
  return previous === undefined || previous === "omitted" ? undefined : keyValueOf(key, previous);
}

export function deleteRange(
  { identity, memory }: RangeParts,
  writer: Writer,
  request: DeleteRequest,
  answer: Respond<DeleteResponse>,
): void {
  const refusal = refusalOfKey(request);
  if (refusal !== undefined) {
    answer(refusal);
    return;
  }
  submitAlone(writer, deletionOf(request), request.prev_kv ? memory : undefined, (result) => {
    if (result instanceof Status) return answer(result);
    if (result.kind !== "deleted") throw unexpected(result);
    const { revision, deleted, previous } = result;
    const prev_kvs = previous.map(({ key, record }) => keyValueOf(key, record));
    answer({ header: identity.header(revision), deleted, prev_kvs });
  });
}

/**
 * An operation that only transactions have is a transaction by itself. `memory` is given if it
 * may return many records.
 */
function submitAlone(
  writer: Writer,
  operation: NestedOperation,
  memory: RangeParts["memory"] | undefined,
  done: (result: NestedResult | Status) => void,
): void {
  const command = encodeNested({ compares: [], whenMet: [operation], otherwise: [] });
  const ended: Parameters<typeof submit>[2] = (result) => {
    if (result instanceof Status) return done(result);
    const only = result.kind === "nested" ? result.results[0] : undefined;
    if (only === undefined) throw unexpected(result);
    done(only);
  };
  if (memory === undefined) submit(writer, command, ended);
  else submitInTurn(memory.turns, writer, command, ended);
}
