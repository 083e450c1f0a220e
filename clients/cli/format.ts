/** Formats records and status for the command line. */

import type { WatchEvent, WatchedChange } from "../calls/watch-message.ts";
import { wallTimeMs } from "../clock.ts";
import type { WaitingUpgrade } from "../contract/status-contract.ts";
import type { StatusResponse } from "../contract.ts";
import { toBase64 } from "../encoding/bytes.ts";
import { shown, shownJson } from "../encoding/escapes.ts";
import type { Key } from "../encoding/key.ts";
import type { DeletedVersion, Entry, Version } from "../entry.ts";

export function entryLine(entry: Entry): string {
  return `${shown(entry.key)}\t${shownValue(entry)}`;
}

/** Formats a version in the history of a key. */
export function versionLine(version: Version): string {
  const { revision, time } = version;
  const when = time === undefined ? "-" : new Date(time).toISOString();
  const what = version.type === "deleted" ? `(${DELETIONS[version.cause]})` : shownValue(version);
  return `${revision}\t${when}\t${what}`;
}

const DELETIONS = {
  write: "deleted",
  expired: "expired",
  lease: "deleted with its lease",
  evicted: "evicted",
} as const satisfies Record<DeletedVersion["cause"], string>;

export function shownValue(entry: Entry): string {
  return entry.type === "json" ? shownJson(storedText(entry.value)) : shown(entry.value);
}

export function jsonVersion(version: Version): string {
  if (version.type !== "deleted") return jsonEntry(version);
  const { type, cause, revision, time } = version;
  return jsonLine({ ...jsonKey(version.key), type, cause, revision, time });
}

/**
 * Formats a record for `-o json`: bytes are base64 with an additional field, as in the HTTP API.
 */
export function jsonEntry(entry: Entry): string {
  const { revision, createRevision, version, type, ttlMs, leaseId, time } = entry;
  const key = jsonMembers(jsonKey(entry.key));
  // An import of these lines would otherwise start the remaining time again.
  const expiresAt = ttlMs === undefined ? undefined : wallTimeMs() + ttlMs;
  const life = { ttlMs, expiresAt, leaseId };
  const rest = jsonMembers({ type, revision, createRevision, version, ...life, time });
  return `{${key},"value":${jsonValue(entry)},${rest}}`;
}

/** Returns JSON that is safe for a terminal. */
export function jsonLine(value: unknown): string {
  return shownJson(JSON.stringify(value));
}

function jsonMembers(value: object): string {
  return jsonLine(value).slice(1, -1);
}

export function jsonKey(key: Key): { readonly key: string; readonly keyEncoding?: "base64" } {
  return typeof key === "string" ? { key } : { key: toBase64(key), keyEncoding: "base64" };
}

function jsonValue(entry: Entry): string {
  if (entry.type === "json") return shownJson(storedText(entry.value));
  return jsonLine(entry.type === "binary" ? toBase64(entry.value) : entry.value);
}

/** The option `json: "text"` has replaced the value with its text. */
function storedText(value: unknown): string {
  if (typeof value === "string") return value;
  throw new TypeError("a JSON value has been parsed");
}

/** Formats the events of a watch for people. */
export function eventLines(event: WatchEvent): readonly string[] {
  switch (event.kind) {
    case "change":
      return event.changes.map((change) => `${event.revision}\t${changeText(change)}`);
    case "snapshot":
      return event.entries.map((entry) => `${entry.revision}\t${entryLine(entry)}`);
    case "synced":
      return [];
    case "reset":
      return ["(changes are missing; the current records follow)"];
  }
}

function changeText(change: WatchedChange): string {
  return change.type === "put"
    ? entryLine(change.entry)
    : `${shown(change.key)}\t(${DELETIONS[change.cause]})`;
}

/** Formats the events of a watch for `-o json`. */
export function jsonEvent(event: WatchEvent): readonly string[] {
  switch (event.kind) {
    case "change": {
      const { revision, time } = event;
      const changes = event.changes.map((change) =>
        change.type === "put"
          ? jsonEntry(change.entry)
          : jsonLine({ ...jsonKey(change.key), type: "deleted", cause: change.cause }),
      );
      return [`{${jsonMembers({ revision, time })},"changes":[${changes.join(",")}]}`];
    }
    case "snapshot":
      return event.entries.map(jsonEntry);
    case "synced":
      return [];
    case "reset":
      return [jsonLine({ reset: true })];
  }
}

export type NodeReport =
  | { readonly endpoint: string; readonly status: StatusResponse }
  | { readonly endpoint: string; readonly error: string };

export function statusTable(reports: readonly NodeReport[]): string {
  const head = ["ENDPOINT", "NODE", "ROLE", "TERM", "LEADER", "REVISION", "APPLIED", "UP"];
  const rows = reports.map((report) => {
    if ("error" in report) return [report.endpoint, "-", "unreachable"];
    const { nodeId, state, role, term, leader, revision, lastApplied, uptimeMs } = report.status;
    const up = `${Math.floor(uptimeMs / 1_000)}s`;
    const part = state === "running" ? role : state;
    return [report.endpoint, nodeId, part, term, leader ?? "none", revision, lastApplied, up];
  });
  const upgrade = reports.flatMap((report) =>
    "status" in report && report.status.upgrade !== undefined ? [report.status.upgrade] : [],
  )[0];
  return (
    tableOf([head, ...rows, ...silentMembers(reports)]) +
    (upgrade === undefined ? "" : `${upgradeText(upgrade)}\n`)
  );
}

/** Returns rows for the members that the leader does not hear, and that no endpoint names. */
function silentMembers(reports: readonly NodeReport[]): readonly (readonly (string | number)[])[] {
  const asked = reports.map(({ endpoint }) => endpoint.replace(/^https?:\/\//u, ""));
  const answers = reports.flatMap((report) => ("status" in report ? [report.status] : []));
  const { members = [], progress = [] } = answers.find(({ role }) => role === "leader") ?? {};
  const silent = members.filter(
    ({ id, clientAddress }) =>
      progress.some((each) => each.id === id && !each.active) &&
      !asked.includes(clientAddress) &&
      !answers.some(({ nodeId }) => nodeId === id),
  );
  return silent.map(({ id, clientAddress }) => [clientAddress, id, "unreachable"]);
}

function upgradeText({ waitsFor }: WaitingUpgrade): string {
  const begun = "an upgrade is not finished, so the nodes can still return to the older version";
  if (waitsFor.length === 0) return `${begun}; finish it with raft-kv upgrade finish`;
  const nodes = `${waitsFor.length === 1 ? "node" : "nodes"} ${waitsFor.join(", ")}`;
  return `${begun}; ${nodes} must run the newer version first`;
}

/** The first row is the head. Rows may be shorter. */
export function tableOf(rows: readonly (readonly (string | number)[])[]): string {
  const cells = rows.map((row) => row.map((cell) => shown(String(cell))));
  const widths = (cells[0] ?? []).map((_, column) =>
    cells.reduce((most, row) => Math.max(most, width(row[column])), 0),
  );
  const lines = cells.map((row) => row.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join("  "));
  return lines.map((line) => `${line.trimEnd()}\n`).join("");
}

function width(cell: string | undefined): number {
  return cell?.length ?? 0;
}
