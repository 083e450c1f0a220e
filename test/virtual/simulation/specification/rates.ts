/** The operation of a rate limit, implemented a second time. Its keys never have a collection. */
import type { RateLimitOperation } from "../../../../server/kv/2-commands/command/operation.ts";
import type { OperationResult } from "../../../../server/kv/index.ts";
import type { Versions } from "./versions.ts";

export function limitRate(
  versions: Versions,
  { key, labelKey, limit, cost, windowMs }: RateLimitOperation<string>,
  revision: number,
  { time: now, wallMs: time }: { readonly time: number; readonly wallMs: number },
): OperationResult {
  const counter = versions.find(key);
  const text = counter?.value.toString() ?? "0";
  const before = Number(text);
  if (!Number.isSafeInteger(before) || `${before}` !== text || counter?.expiresAt === 0)
    return { kind: "refused", reason: "not-a-window", at: 0 };
  const label = versions.find(labelKey);
  const isNamed = counter !== undefined && (label?.revision ?? 0) >= counter.createRevision;
  if (isNamed && Number.parseInt(String(label?.value), 10) !== windowMs)
    return { kind: "refused", reason: "other-window", at: 0 };
  if (!isNamed && (counter?.expiresAt ?? 0) > now + windowMs + 1_000)
    return { kind: "refused", reason: "not-a-window", at: 0 };
  const allowed = before + cost <= limit;
  const count = allowed ? before + cost : before;
  const expiresAt = counter?.expiresAt ?? now + windowMs;
  if (allowed) {
    const common = { lease: 0, expiresAt, time };
    versions.put(key, { ...common, value: `${count}`, type: counter?.type ?? "text" }, revision);
    if (!isNamed)
      versions.put(labelKey, { ...common, value: `${windowMs}`, type: "text" }, revision);
  }
  return {
    kind: "rate",
    allowed,
    remaining: Math.max(0, limit - count),
    resetMs: expiresAt - now,
    counterRevision: versions.find(key)?.revision ?? 0,
  };
}
