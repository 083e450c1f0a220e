/**
 * The settings of the whole cluster, as records of the system space. Without such a record, each
 * node uses its own option.
 */
import { type ClusterSettings, LIMITS, type SettingsChange } from "../../../clients/contract.ts";
import {
  BUDGET_RECORDS,
  HISTORY_MS,
  type KvReader,
  LEVEL_6,
  SESSIONS_MAX,
  type SystemReader,
} from "../../kv/index.ts";
import { VALUE_BYTES_CEILING } from "../../platform/limits.ts";
import type { Decide } from "./system-change.ts";
import { requireTokens, type TokenRefusal } from "./tokens.ts";

const RECORDS = {
  historyMs: HISTORY_MS,
  answersKeptMs: "setting/answers-kept-ms",
  valueBytesMax: "setting/value-bytes-max",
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
  return { tokensRequired: system.needsTokens, ...Object.fromEntries(numbers) };
}

/** Returns the setting of the cluster, or else `own`. The result may change with the state. */
export function settingOr(
  gateway: { readonly reader: { readonly system: SystemReader } },
  name: (typeof NAMES)[number],
  own: number,
): () => number {
  return () => gateway.reader.system.setting(RECORDS[name]) ?? own;
}

/** Without a setting or an option, values have 4 MiB once all nodes take them. */
export function valueLimit(
  gateway: { readonly reader: Pick<KvReader, "system" | "featureLevel"> },
  own: number | undefined,
): () => number {
  return () => {
    const { system, featureLevel } = gateway.reader;
    const byDefault = featureLevel >= LEVEL_6 ? VALUE_BYTES_CEILING : LIMITS.valueBytesMax;
    return system.setting(RECORDS.valueBytesMax) ?? own ?? byDefault;
  };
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
    return { compares: tokens.compares, changes: [...tokens.changes, ...numbers] };
  };
}
