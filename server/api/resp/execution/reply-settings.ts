/**
 * The setting that changes replies. `legacy-xinfo` omits the fields of Redis 7.2 from XINFO, since
 * go-redis 8 refuses a reply with more fields.
 */
import { type KvReader, LEGACY_XINFO } from "../../../kv/index.ts";

export function hasLegacyXinfo({ system }: Pick<KvReader, "system">): boolean {
  return system.setting(LEGACY_XINFO) !== undefined;
}
