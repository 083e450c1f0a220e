/**
 * The owner of an Idempotency-Key is the name of the token, and not its number, so that a retry may
 * use a rotated token. `apply` finds the owner, so the log decides when keys begin to have one.
 */
import type { Features } from "../../../platform/features.ts";
import { parseJson } from "../../../platform/json.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { SystemSpace } from "../system/system-space.ts";

interface Authors {
  readonly features: Features;
  readonly system: Pick<SystemSpace, "tokenWithNumber">;
}

/** Returns undefined for an author without a token. */
export function ownerOf({ features, system }: Authors, author: number): ByteString | undefined {
  const token = features.hasKeyOwners ? system.tokenWithNumber(author) : undefined;
  if (token === undefined) return undefined;
  const name: unknown = Object(parseJson(token.value)).name;
  return typeof name === "string" ? name : undefined;
}
