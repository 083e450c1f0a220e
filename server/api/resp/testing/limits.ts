/** Makes the limits of the port a parameter of tests, so that a few elements exceed them. */
import type { TestContext } from "node:test";
import { RESP_LIMITS } from "../limits.ts";

export type RespLimits = Partial<Record<keyof typeof RESP_LIMITS, number>>;

const PRODUCTION_LIMITS = { ...RESP_LIMITS };

/** Without an argument, the limits of production return. */
export function setRespLimits(limits: RespLimits = {}): void {
  Object.assign(RESP_LIMITS, PRODUCTION_LIMITS, limits);
}

/** The limits hold until the end of the test. */
export function useRespLimits(context: TestContext, limits: RespLimits): void {
  setRespLimits(limits);
  context.after(() => setRespLimits());
}
