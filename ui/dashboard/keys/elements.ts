/** Reads collections page by page, and removes their elements. */
import type {
  CollectionPage,
  CollectionType,
  DescriptionPage,
  JsonBytes,
  JsonDescription,
  JsonElement,
  QueueCounts,
} from "../../../clients/contract.ts";
import { call, idempotencyKey, look, type Refused } from "../api.ts";
import { type ByteString, escaped, keyOf } from "../bytes.ts";
import { inDatabase } from "../route.ts";

/** Returns undefined if the key does not exist, or cannot be read. */
export async function describe(key: ByteString): Promise<JsonDescription | undefined> {
  const answer = await look(inDatabase(`v1/keys?start=${escaped(key)}&end=${escaped(`${key}\0`)}`));
  if (answer.kind === "refused") return undefined;
  const page: DescriptionPage = await answer.response.json();
  return page.items[0];
}

export interface Wanted {
  /** The pending entries of this group instead of the elements. */
  readonly group?: JsonBytes | undefined;
  readonly isReverse?: boolean | undefined;
  readonly cursor?: string | undefined;
}

export async function readPage(
  key: ByteString,
  { group, isReverse = false, cursor }: Wanted,
): Promise<CollectionPage | Refused> {
  const ofGroup = group === undefined ? "" : `&group=${escaped(bytesOf(group))}`;
  const place = cursor === undefined ? "" : `&cursor=${cursor}`;
  const answer = await look(`${pathOf(key)}${ofGroup}${place}&reverse=${isReverse}`);
  return answer.kind === "refused" ? answer : answer.response.json();
}

export async function readCounts(
  key: ByteString,
  deadLetter: ByteString,
): Promise<QueueCounts | Refused> {
  const chosen = deadLetter === "" ? "" : `&deadLetter=${escaped(deadLetter)}`;
  const answer = await look(inDatabase(`v1/queues/?key=${escaped(key)}${chosen}`));
  return answer.kind === "refused" ? answer : answer.response.json();
}

export async function removeElement(
  key: ByteString,
  type: CollectionType,
  element: JsonElement,
): Promise<Refused | undefined> {
  const { id, name, value } = element;
  const remove = [type === "list" ? { value } : { id, name }];
  const headers = { "Content-Type": "application/json", "Idempotency-Key": idempotencyKey() };
  const body = JSON.stringify({ type, remove });
  const answer = await call(pathOf(key), { method: "POST", headers, body });
  return answer.kind === "refused" ? answer : undefined;
}

export function bytesOf(bytes: JsonBytes): ByteString {
  return typeof bytes === "string" ? keyOf({ key: bytes }) : atob(bytes.base64);
}

function pathOf(key: ByteString): string {
  return inDatabase(`v1/collections/?key=${escaped(key)}`);
}
