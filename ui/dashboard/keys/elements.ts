/** Reads collections page by page, and changes them. */
import type {
  CollectionPage,
  DescriptionPage,
  JsonBytes,
  JsonChange,
  JsonDescription,
  QueueCounts,
} from "../../../clients/contract.ts";
import { type Answered, call, conditionOn, jsonOf, look, type Refused } from "../api.ts";
import { type ByteString, escaped, keyOf } from "../bytes.ts";
import { nowMs } from "../clock.ts";
import type { Once } from "../once.ts";
import { inDatabase } from "../route.ts";
import { ttlQuery } from "./record.ts";

const TRIMMED_MAX = 1_000;

interface Described {
  /** Undefined if the key does not exist. */
  readonly about: JsonDescription | undefined;
  readonly isStale: boolean;
}

export async function describe(key: ByteString): Promise<Described | Refused> {
  const answer = await look(inDatabase(`v1/keys?start=${escaped(key)}&end=${escaped(`${key}\0`)}`));
  if (answer.kind === "refused") return answer;
  const page: DescriptionPage = await answer.response.json();
  return { about: page.items[0], isStale: answer.isStale };
}

interface Wanted {
  /** The pending entries of this group instead of the elements. */
  readonly group?: JsonBytes;
  readonly isReverse?: boolean;
  readonly cursor: string | undefined;
  readonly limit?: number;
}

export interface ElementPage extends CollectionPage {
  /** The time on this page's clock from which the times left count. */
  readonly askedMs: number;
}

export async function readPage(
  key: ByteString,
  { group, isReverse = false, cursor, limit = 100 }: Wanted,
): Promise<ElementPage | Refused> {
  const ofGroup = group === undefined ? "" : `&group=${escaped(bytesOf(group))}`;
  const place = cursor === undefined ? "" : `&cursor=${cursor}`;
  const askedMs = nowMs();
  const answer = await look(`${pathOf(key)}${ofGroup}${place}&reverse=${isReverse}&limit=${limit}`);
  return answer.kind === "refused" ? answer : { ...(await answer.response.json()), askedMs };
}

export function readCounts(
  key: ByteString,
  deadLetter: ByteString,
): Promise<QueueCounts | Refused> {
  const chosen = deadLetter === "" ? "" : `&deadLetter=${escaped(deadLetter)}`;
  return jsonOf(look(inDatabase(`v1/queues/?key=${escaped(key)}${chosen}`)));
}

export function changeElements(
  once: Once,
  key: ByteString,
  body: JsonChange,
  revision: number | "any",
): Promise<Refused | undefined> {
  return change(once, pathOf(key), body, revision);
}

export function setExpiry(
  once: Once,
  key: ByteString,
  { type }: JsonDescription,
  ttl: string,
  revision: number | "any",
): Promise<Refused | undefined> {
  return change(once, pathOf(key) + ttlQuery(ttl), { type }, revision);
}

/**
 * Deletes as many entries of a stream as it finds, and keeps its groups. A node refuses to delete
 * many in one call, so the stream is trimmed to ever shorter lengths. The first call only learns
 * the length.
 */
export async function emptyStream(
  key: ByteString,
  tell: (deleted: number) => void,
): Promise<Refused | undefined> {
  // The user may open another database meanwhile.
  const path = pathOf(key);
  let deleted = 0;
  let left = Infinity;
  let maxLength: number | undefined;
  for (;;) {
    let answer = await changeStream(path, { maxLength });
    if (answer.kind === "refused" && answer.code === "TOO_MANY_KEYS")
      answer = await removeOldest(path, Math.min(left, TRIMMED_MAX));
    if (answer.kind === "refused") return answer.status === 412 ? undefined : answer;
    const step: { readonly changed: number; readonly length: number } =
      await answer.response.json();
    left = Math.min(left - step.changed, step.length);
    if (left <= 0) return undefined;
    deleted += step.changed;
    tell(deleted);
    maxLength = step.length - Math.min(left, TRIMMED_MAX);
  }
}

/** Unlike a length, ids stay valid however many entries are added meanwhile. */
async function removeOldest(path: string, limit: number): Promise<Answered | Refused> {
  const answer = await call(`${path}&limit=${limit}`);
  if (answer.kind === "refused") return answer;
  const { elements = [] }: CollectionPage = await answer.response.json();
  return changeStream(path, { remove: elements.map(({ id }) => ({ id })) });
}

function changeStream(path: string, fields: Omit<JsonChange, "type">): Promise<Answered | Refused> {
  const body = JSON.stringify({ type: "stream", ...fields });
  return call(path, { method: "POST", headers: { "If-Match": "*" }, body });
}

function change(
  once: Once,
  path: string,
  body: object,
  revision: number | "any",
): Promise<Refused | undefined> {
  const headers = { "Content-Type": "application/json", ...conditionOn(revision) };
  return once.write(path, { method: "POST", headers, body: JSON.stringify(body) });
}

export function bytesOf(bytes: JsonBytes): ByteString {
  return typeof bytes === "string" ? keyOf({ key: bytes }) : atob(bytes.base64);
}

function pathOf(key: ByteString): string {
  return inDatabase(`v1/collections/?key=${escaped(key)}`);
}
