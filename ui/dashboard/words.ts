/** Formats numbers, times and events. */

import type { NodeEvent } from "../../clients/contract.ts";
import { isToday, wallMs } from "./clock.ts";

const WORDS = ["no", "one", "two", "three", "four"];

export function spelled(count: number): string {
  return WORDS[count] ?? String(count);
}

export function grouped(count: number): string {
  return count.toLocaleString("en-US");
}

export function counted(count: number, noun: string): string {
  return `${grouped(count)} ${noun}${count === 1 ? "" : "s"}`;
}

export function duration(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  const hours = Math.round(minutes / 60);
  return hours < 48 ? `${hours} h` : `${Math.round(hours / 24)} days`;
}

/** Uses this machine's clock, which may differ from that of the cluster. */
export function ago(time: number): string {
  return duration(Math.max(0, wallMs() - time));
}

/** Such as "in 2 h (14:30:00)". The date is on this machine's clock. */
export function ahead(ms: number): string {
  return `in ${duration(ms)} (${dateText(new Date(wallMs() + ms))})`;
}

export function dateText(date: Date): string {
  return isToday(date)
    ? date.toLocaleTimeString("en-GB")
    : date.toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "medium" });
}

export function bytesText(bytes: number): string {
  if (bytes < 1_024) return `${bytes} B`;
  // A value that would be rounded to a thousand uses the next unit.
  const power = Math.min(4, Math.floor(Math.log2(bytes * 1.025) / 10));
  const value = bytes / 1_024 ** power;
  return `${value < 10 ? value.toFixed(1) : Math.round(value)} ${"KMGT"[power - 1]}iB`;
}

export function clockTime(time: number): string {
  const date = new Date(time);
  const clock = date.toLocaleTimeString("en-GB");
  return isToday(date)
    ? clock
    : `${date.toLocaleDateString("en-GB", { weekday: "short" })} ${clock}`;
}

export type EventKind =
  | "leader"
  | "election"
  | "members"
  | "link"
  | "slow"
  | "snapshot"
  | "trouble"
  | "other";

export function kindOf({ code, fields, level }: NodeEvent): EventKind {
  if (typeof fields["role"] === "string") {
    return typeof fields["leader"] === "number" ? "leader" : "election";
  }
  if (fields["flushMs"] !== undefined || fields["stallMs"] !== undefined) return "slow";
  if (code.startsWith("link-") || code === "dial-failed") return "link";
  if (fields["members"] !== undefined && fields["before"] !== undefined) return "members";
  if (code.startsWith("snapshot-")) return "snapshot";
  return level === "info" ? "other" : "trouble";
}

/** Formats the fields of a log message in their order. */
export function fieldsText({ fields }: NodeEvent): string {
  return Object.entries(fields)
    .filter(([name, value]) => value !== null && name !== "cause")
    .map(([name, value]) => `${name} ${typeof value === "object" ? JSON.stringify(value) : value}`)
    .join(", ");
}

export function eventTitle(event: NodeEvent): string {
  const { code, message, fields, times } = event;
  const { leader, term, role, cause, status } = fields;
  const again = times > 1 ? ` (${times} times)` : "";
  const hasLeader = typeof leader === "number" && role !== undefined;
  const what = hasLeader ? `node ${leader} leads in term ${term}` : message;
  const why = typeof cause === "string" ? `: ${cause}` : "";
  const refused = code === "other" && Number(status) >= 400 ? " was refused" : "";
  return `${what.charAt(0).toUpperCase()}${what.slice(1)}${refused}${why}.${again}`;
}
