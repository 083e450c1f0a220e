/**
 * A claim below feature level 7, made of the operations on streams: first the jobs that another
 * worker has not acknowledged in time, then new ones.
 */
import {
  type ByteString,
  deliveryIn,
  type Element,
  encodeOperation,
  type KvReader,
  LAST_ID,
  rangeOf,
  type StreamChange,
  type Transaction,
  ZERO_ID,
} from "../../../kv/index.ts";
import type { Gateway } from "../../gateway.ts";
import { collectionRefusedResponse } from "../collections/change-answer.ts";
import { bytesOfElements } from "../collections/collection-json.ts";
import { submit } from "../keys/write.ts";
import { isAnswer, type PlainResponse } from "../response/answer.ts";
import { internalErrorResponse, writeFailedResponse } from "../response/error-response.ts";
import { LARGE_BYTES } from "../response/large-answers.ts";
import type { RouteCall } from "../routing/route.ts";
import { type Claim, jobsAnswer, WORKERS } from "./jobs.ts";

interface Seen {
  readonly needsGroup: boolean;
  readonly hasNew: boolean;
  /** How often each overdue job was delivered, by its id. */
  readonly overdue: ReadonlyMap<ByteString, number>;
}

const NOTHING: Seen = { needsGroup: false, hasNew: false, overdue: new Map() };
/** Such a queue has no claimed jobs. It may have been deleted since the worker looked. */
export const NO_QUEUE: ReadonlySet<string> = new Set(["no-such-key", "no-such-group"]);
const NEW_GROUP: StreamChange<ByteString> = {
  does: "create-group",
  group: WORKERS.group,
  after: ZERO_ID,
  read: undefined,
  makesStream: false,
};

/** Returns undefined if there is no job for the worker. A read must have been granted. */
export async function claimInStream(
  { gateway, deps, request }: RouteCall,
  claim: Claim,
  withOverdue: boolean,
): Promise<PlainResponse | undefined> {
  const { limit, visibilityMs } = claim;
  const seen = look(
    gateway.reader,
    claim,
    withOverdue ? gateway.clocks.clusterTime - visibilityMs : -1,
  );
  if (isAnswer(seen)) return seen;
  const changes: StreamChange<ByteString>[] = [];
  if (seen.needsGroup) changes.push(NEW_GROUP);
  if (seen.overdue.size > 0) changes.push(claimOf([...seen.overdue.keys()], visibilityMs, false));
  if (seen.hasNew) changes.push({ does: "deliver", ...WORKERS, limit, isForgotten: false });
  for (const change of changes) {
    const got = await changeStream(gateway, claim, change);
    if (isAnswer(got)) return got;
    const jobs = got.map((entry) => ({
      entry,
      deliveries: 1 + (seen.overdue.get(entry.name) ?? 0),
    }));
    if (jobs.length === 0) continue;
    const bytes = bytesOfElements(got);
    // The size was unknown before, and a refusal would now cost the jobs a delivery.
    const room =
      bytes > LARGE_BYTES ? deps.answers.beginUnasked(request, "value", bytes) : undefined;
    return jobsAnswer(jobs, room);
  }
  return undefined;
}

/**
 * Creates the group of a new queue while there is room for it: a queue that filled its quota
 * without one could not be worked off, and would not be listed. If this fails, the next job or
 * claim tries again.
 */
export async function ensureGroup(
  gateway: Gateway,
  key: ByteString,
  forward: boolean,
): Promise<void> {
  const view = gateway.reader.withCollections.view();
  const isStream = view.get(key)?.collection?.kind === "stream";
  if (isStream && view.group(key, WORKERS.group) !== undefined) return;
  await changeStream(gateway, { key, forward }, NEW_GROUP);
}

/** With `onlyIds`, the claim does not count as another delivery. */
export function claimOf(
  ids: readonly ByteString[],
  minIdleMs: number,
  onlyIds: boolean,
): StreamChange<ByteString> {
  const plain = { idleMs: 0, deliveries: undefined, isForced: false, last: undefined };
  return { does: "claim", ...WORKERS, ids, minIdleMs, onlyIds, ...plain };
}

/** Jobs that were delivered `until` this cluster time are overdue. */
function look(reader: KvReader, { key, limit }: Claim, until: number): Seen | PlainResponse {
  const view = reader.withCollections.view();
  const record = view.get(key);
  if (record === undefined) return NOTHING;
  if (record.collection?.kind !== "stream") {
    return collectionRefusedResponse({ kind: "refused", reason: "wrong-type", at: 0 });
  }
  const group = view.group(key, WORKERS.group);
  if (group === undefined)
    return { ...NOTHING, needsGroup: true, hasNew: record.collection.length > 0 };
  const overdue =
    group.pending > 0 && until >= 0 ? overdueIn(reader, key, limit, until) : NOTHING.overdue;
  return { needsGroup: false, hasNew: view.hasEntryAfter(key, group.last), overdue };
}

function overdueIn(
  reader: KvReader,
  key: ByteString,
  limit: number,
  until: number,
): Seen["overdue"] {
  const all = { consumer: undefined, first: ZERO_ID, last: LAST_ID, reverse: false };
  const part = { part: "pending", group: rangeOf(WORKERS.group), ...all, limit, until } as const;
  const whenMet: Transaction["whenMet"] = [{ kind: "read-stream", key: rangeOf(key), part }];
  const done = reader.evaluate({ compares: [], whenMet, otherwise: [] });
  const [found] = done.kind === "transaction" && done.results !== "omitted" ? done.results : [];
  const items = found?.kind === "elements" ? found.items.filter((item) => item !== undefined) : [];
  return new Map(items.map(({ name, value }) => [name, deliveryIn(rangeOf(value)).count]));
}

async function changeStream(
  gateway: Gateway,
  { key, forward }: Pick<Claim, "key" | "forward">,
  change: StreamChange<ByteString>,
): Promise<readonly Element[] | PlainResponse> {
  const command = encodeOperation({ kind: "change-stream", key, change }, {});
  const outcome = await submit(gateway, command, forward);
  if (outcome.kind !== "applied") return writeFailedResponse(outcome);
  const { result } = outcome;
  if (result.kind === "elements") return result.items.filter((item) => item !== undefined);
  if (result.kind !== "refused") return internalErrorResponse();
  return NO_QUEUE.has(result.reason) ? [] : collectionRefusedResponse(result);
}
