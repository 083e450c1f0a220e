/**
 * The settings of the whole cluster, as records of the system space. Without such a record, each
 * node uses its own option.
 */
import type { ClusterSettings, SettingsChange } from "../../../clients/contract.ts";
import {
  BUDGET_RECORDS,
  HISTORY_MS,
  LEGACY_ERRORS,
  SESSIONS_MAX,
  type SystemReader,
} from "../../kv/index.ts";
import type { Decide } from "./system-change.ts";
import { requireTokens, type TokenRefusal } from "./tokens.ts";

export const VALUE_RECORD = "setting/value-bytes-max";
const RECORDS = {
  historyMs: HISTORY_MS,
  answersKeptMs: "setting/answers-kept-ms",
  valueBytesMax: VALUE_RECORD,
  sessionsMax: SESSIONS_MAX,
  commandElementsMax: BUDGET_RECORDS.elementsMax,
  commandBytesMax: BUDGET_RECORDS.bytesMax,
} as const;
const NAMES = Object.keys(RECORDS) as readonly (keyof typeof RECORDS)[];

export function settingsIn(system: SystemReader): ClusterSettings {
  const numbers = NAMES.flatMap((name) => {
    const value = system.setting(RECORDS[name]);
    if (value === undefined) return [];
    return [Number.isFinite(value) ? ([name, value] as const) : (["historyKept", true] as const)];
  });
  const isLegacy = system.setting(LEGACY_ERRORS.record) !== undefined;
  return {
    tokensRequired: system.needsTokens,
    ...Object.fromEntries(numbers),
    ...(isLegacy ? { legacyErrors: true } : {}),
  };
}

/** Whether an upgrade has set `legacy-errors`, and no admin has confirmed or removed it since. */
export function hasInheritedErrors(system: SystemReader): boolean {
  return system.setting(LEGACY_ERRORS.record) === LEGACY_ERRORS.byUpgrade;
}

/** Returns the setting of the cluster, or else `own`. The result may change with the state. */
export function settingOr(
  gateway: { readonly reader: { readonly system: SystemReader } },
  name: (typeof NAMES)[number],
  own: number,
): () => number {
  return () => gateway.reader.system.setting(RECORDS[name]) ?? own;
}

/** Changes all given settings atomically. */
export function changeSettings(wanted: SettingsChange): Decide<TokenRefusal> {
  return (system) => {
    const { tokensRequired } = wanted;
    const tokens =
      tokensRequired === undefined
        ? { compares: [], changes: [] }
        : requireTokens(tokensRequired)(system);
    if ("refusal" in tokens) return tokens;
    const numbers = NAMES.flatMap((name) => {
      const isKept = name === "historyMs" && wanted.historyKept === true;
      const value = isKept ? Number.POSITIVE_INFINITY : wanted[name];
      if (value === undefined) return [];
      return [{ name: RECORDS[name], value: value === null ? undefined : `${value}`, ttlMs: 0 }];
    });
    const { legacyErrors } = wanted;
    const value = legacyErrors === true ? `${LEGACY_ERRORS.byAdmin}` : undefined;
    const errors =
      legacyErrors === undefined ? [] : [{ name: LEGACY_ERRORS.record, value, ttlMs: 0 }];
    return { compares: tokens.compares, changes: [...tokens.changes, ...numbers, ...errors] };
  };
}
