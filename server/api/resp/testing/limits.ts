/** Lower limits for tests, so that a few elements exceed them. */
import { RESP_LIMITS, type RespLimits } from "../limits.ts";

export function respLimitsWith(limits: Partial<RespLimits>): RespLimits {
  return { ...RESP_LIMITS, ...limits };
}
