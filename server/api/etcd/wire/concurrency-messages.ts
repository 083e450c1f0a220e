/** The messages of locks and elections. */
import { HEADER, KEY_VALUE } from "./kv-messages.ts";
import { bytes, id, int, message, part } from "./message.ts";

export const LOCK_REQUEST = message({ name: bytes(1), lease: id(2) });
export const LOCK_RESPONSE = message({ header: part(1, () => HEADER), key: bytes(2) });
export const UNLOCK_REQUEST = message({ key: bytes(1) });

const LEADER_KEY = message({ name: bytes(1), key: bytes(2), rev: int(3), lease: id(4) });

export const CAMPAIGN_REQUEST = message({ name: bytes(1), lease: id(2), value: bytes(3) });
export type CampaignRequest = (typeof CAMPAIGN_REQUEST)["message"];

export const CAMPAIGN_RESPONSE = message({
  header: part(1, () => HEADER),
  leader: part(2, () => LEADER_KEY),
});

export const PROCLAIM_REQUEST = message({ leader: part(1, () => LEADER_KEY), value: bytes(2) });
export const RESIGN_REQUEST = message({ leader: part(1, () => LEADER_KEY) });
export const LEADER_REQUEST = message({ name: bytes(1) });

export const LEADER_RESPONSE = message({
  header: part(1, () => HEADER),
  kv: part(2, () => KEY_VALUE),
});
