/** Reads quotas, and changes one if it is still at the revision that the user saw. */
import type { QuotaInfo, QuotaLimits, QuotaPreview } from "../../../clients/contract.ts";
import { call, conditionOn, isRefused, jsonOf, type Refused, refusalIn } from "../api.ts";
import { type ByteString, escaped, keyOf } from "../bytes.ts";
import type { Harm } from "../outcome.ts";
import { counted, grouped } from "../words.ts";
import type { Change, Outcome } from "../writing.ts";

export const LIMITS = [
  ["bytesMax", "Max bytes"],
  ["keysMax", "Max keys"],
  ["bytesWarn", "Warn at bytes"],
  ["keysWarn", "Warn at keys"],
] as const;
export const WHEN_FULL = [
  ["", "Refuse writes"],
  ["allkeys", "Evict any key"],
  ["volatile", "Evict keys with an expiry"],
] as const;

export interface Place {
  readonly db: number;
  readonly prefix: ByteString;
}

/** Undefined if the place has no quota. */
export type QuotaState = QuotaInfo | undefined;

export async function readQuotas(): Promise<readonly QuotaInfo[] | Refused> {
  const answer = await call("v1/quotas");
  return answer.kind === "refused" ? answer : (await answer.response.json()).quotas;
}

export function placeOf({ db = 0, prefix, prefixBase64 }: QuotaInfo): Place {
  return { db, prefix: prefixBase64 === undefined ? keyOf({ key: prefix }) : atob(prefixBase64) };
}

export function pathOf({ db, prefix }: Place): string {
  return `v1/quotas?db=${db}&prefix=${escaped(prefix)}`;
}

/** `limitsOver` returns the limits to write over a state. */
export function quotaChange(
  place: Place,
  seen: QuotaState,
  limitsOver: (state: QuotaState) => QuotaLimits,
): Change<QuotaState> {
  return {
    ...guarded(place, seen, (state) => JSON.stringify(limitsOver(state))),
    harm: (state) => evictionBy(place, state, limitsOver(state)),
    isDone: (present) => present !== undefined && textOf(present) === textOf(limitsOver(present)),
    explain: (present) => {
      const limits = limitsOver(present);
      const evicts = limits.evict === undefined ? "" : " and evict";
      if (present === undefined) return { text: GONE, insist: `Create it again${evicts}` };
      const texts = { seen: seen && textOf(seen), present: textOf(present), mine: textOf(limits) };
      return seen === undefined
        ? {
            ...texts,
            text: "This prefix has a quota already.",
            insist: `Replace the quota${evicts}`,
          }
        : { ...texts, text: CHANGED, insist: `Apply my changes${evicts}` };
    },
  };
}

async function evictionBy(
  place: Place,
  state: QuotaState,
  limits: QuotaLimits,
): Promise<Harm | Outcome> {
  if (limits.evict === undefined) return undefined;
  const headers = conditionOn(state?.revision ?? 0);
  const options = { method: "PUT", headers, body: JSON.stringify(limits) } as const;
  const preview = await jsonOf<QuotaPreview>(call(`${pathOf(place)}&dryRun=true`, options));
  if (isRefused(preview)) return { ...preview, outcome: "not_applied" };
  const { evictedKeys: amount, keys = 0, isEstimate } = preview;
  const about = isEstimate ? "about " : "";
  const text = `These limits evict ${about}${grouped(amount)} of ${counted(keys, "key")} at once, and up to a tenth more if keys are written until you accept.`;
  return amount === 0
    ? undefined
    : { amount, text, accept: `Evict ${about}${counted(amount, "key")}` };
}

export function quotaRemoval(seen: QuotaInfo): Change<QuotaState> {
  return {
    ...guarded(placeOf(seen), seen),
    isDone: (present) => present === undefined,
    explain: (present) =>
      present === undefined
        ? { text: GONE }
        : {
            text: CHANGED,
            seen: textOf(seen),
            present: textOf(present),
            insist: "Remove it anyway",
          },
  };
}

const GONE = "Someone else has removed the quota.";
const CHANGED = "Someone else has changed the quota.";

/** Without a body, the quota is removed. */
function guarded(
  place: Place,
  seen: QuotaState,
  bodyOver?: (state: QuotaState) => string,
): Omit<Change<QuotaState>, "explain"> {
  const path = pathOf(place);
  return {
    seen,
    // A tool may set the same limits again and again.
    isSame: (one, other) => (one && textOf(one)) === (other && textOf(other)),
    read: async () => {
      const quotas = await readQuotas();
      return isRefused(quotas) ? quotas : quotas.find((quota) => pathOf(placeOf(quota)) === path);
    },
    write: (state) => {
      const headers = conditionOn(state?.revision ?? 0);
      if (bodyOver === undefined) return refusalIn(call(path, { method: "DELETE", headers }));
      return refusalIn(call(path, { method: "PUT", headers, body: bodyOver(state) }));
    },
  };
}

export function whenFullText({ evict = "" }: { readonly evict?: string | undefined }): string {
  return WHEN_FULL.find(([policy]) => policy === evict)?.[1] ?? evict;
}

function textOf(limits: QuotaLimits): string {
  const lines = LIMITS.flatMap(([name, title]) => {
    const limit = limits[name];
    return limit === undefined ? [] : [`${title}: ${grouped(limit)}`];
  });
  return [...lines, `When full: ${whenFullText(limits)}`].join("\n");
}
