/** Compares every number in the column "limit" of docs/limits.md with its constant in the code. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { z } from "zod";
import { INDEX_LIMITS } from "../../clients/contract/index-contract.ts";
import { JOB_ERROR_BYTES_MAX, JOB_LIMIT_MAX } from "../../clients/contract/queue-contract.ts";
import { JOB_GROUP_BYTES_MAX, LIMITS } from "../../clients/contract.ts";
import { HEADER_LIST_BYTES_MAX } from "../../server/api/etcd/http2/header-decoder.ts";
import { ETCD_LIMITS } from "../../server/api/etcd/limits.ts";
import { CONTENDERS_MAX } from "../../server/api/etcd/services/contenders.ts";
import { OTHER_QUEUES_MAX } from "../../server/api/http/queues/queue-queries.ts";
import { BODY_BYTES_MAX, COMMANDS_MAX } from "../../server/api/http/redis/commands.ts";
import { PAIRS_MAX } from "../../server/api/resp/commands/lcs.ts";
import { RESP_LIMITS } from "../../server/api/resp/limits.ts";
import { LOG_LINES_MAX } from "../../server/api/resp/scripts/lua/redis-library.ts";
import { KEPT_SCRIPTS } from "../../server/api/resp/scripts/script-texts.ts";
import { LONG_TIME, WALL_MS_MAX } from "../../server/api/resp/scripts/work-limit.ts";
import { DEFAULT_BUDGET, namedMaxOf } from "../../server/kv/3-execution/limits/budget.ts";
import { COORDINATION_LIMITS } from "../../server/kv/3-execution/limits/coordination-limits.ts";
import { CONSUMERS_MAX, GROUPS_MAX } from "../../server/kv/3-execution/limits/stream-limits.ts";
import { SESSION_LIMITS } from "../../server/kv/3-execution/sessions/sessions.ts";
import { ANSWER_BYTES_MAX } from "../../server/kv/3-execution/sessions/whole-answer.ts";
import { EFFECTS_BYTES_MAX } from "../../server/kv/4-read-only/draft/draft.ts";
import { historyLimits } from "../../server/kv/5-machine/history-window.ts";
import { STATE_BYTES_MAX, STATE_SHARE } from "../../server/node/memory-share.ts";
import {
  BUDGET_CEILING,
  BUDGET_FLOOR,
  CONNECTIONS_MAX,
  CONNECTIONS_PER_ADDRESS_MAX,
  REPLY_BYTES_MAX,
  WATCHES_MAX,
} from "../../server/platform/limits.ts";
import { UNWRITTEN_MAX } from "../../server/replica/requests/pending-reads.ts";
import { ROOT } from "./planted/source-tree.ts";

type Row = readonly [what: string, numbers: readonly number[]];

const MIB = 1024 * 1024;
const UNITS: Readonly<Record<string, number>> = {
  KiB: 1024,
  MiB: MIB,
  GiB: 1024 * MIB,
  s: 1_000,
  min: 60_000,
};
const BUDGETS = [DEFAULT_BUDGET, BUDGET_FLOOR, BUDGET_CEILING];
const SMALL = historyLimits(0);
const LARGE = historyLimits(STATE_BYTES_MAX);

const FIXED: Readonly<Record<string, readonly number[]>> = {
  key: [LIMITS.keyBytesMax],
  "name of a lock or a channel, prefix of a role": [LIMITS.nameBytesMax],
  "value: a string, element, stream entry, job or message": [
    DEFAULT_BUDGET.bytesMax,
    BUDGET_CEILING.bytesMax,
  ],
  "all data, as counted": [100 * STATE_SHARE, STATE_BYTES_MAX],
  stream: [GROUPS_MAX, CONSUMERS_MAX, LIMITS.groupBytesMax],
  indexes: [
    INDEX_LIMITS.indexesMax,
    INDEX_LIMITS.indexesPerKeyMax,
    INDEX_LIMITS.fieldsMax,
    INDEX_LIMITS.nameBytesMax,
  ],
  "indexed item": [INDEX_LIMITS.valueBytesMax, INDEX_LIMITS.entryBytesMax],
  leases: [COORDINATION_LIMITS.leasesMax],
  "holders and waiters of locks": [
    COORDINATION_LIMITS.locksMax,
    COORDINATION_LIMITS.waitersPerLockMax,
  ],
  sessions: [SESSION_LIMITS.sessionsMax],
  "response to an Idempotency-Key": [LIMITS.answersKeptMsDefault],
  age: [SMALL.ageMsMax],
  size: [SMALL.revisionsMax, SMALL.bytesMax, LARGE.bytesMax],
  "size with history=kept": [
    SMALL.endless.revisionsMax,
    SMALL.endless.bytesMax,
    LARGE.endless.bytesMax,
  ],
  "old values above 64 KiB": [],
  "keys or elements changed": BUDGETS.map(({ elementsMax }) => elementsMax),
  "bytes written": BUDGETS.map(({ bytesMax }) => bytesMax),
  "bytes written by a script, at any budget": [EFFECTS_BYTES_MAX],
  "keys or elements named by a writing MULTI or script, changed or not": [
    namedMaxOf(DEFAULT_BUDGET),
  ],
  connections: [CONNECTIONS_MAX],
  "connections per address": [CONNECTIONS_PER_ADDRESS_MAX],
  "watches, or subscribed Redis connections": [WATCHES_MAX],
  URL: [LIMITS.urlBytesMax, LIMITS.tunnelledUrlBytesMax],
  headers: [LIMITS.headerBytesMax, LIMITS.headersMax],
  batch: [LIMITS.batchCallsMax, LIMITS.batchBytesMax, LIMITS.batchValueBytesMax],
  "/v1/redis": [COMMANDS_MAX, BODY_BYTES_MAX],
  "page of a list": [LIMITS.listItemsMax, LIMITS.listBytesMax],
  transaction: [LIMITS.transactionStepsMax, LIMITS.transactionBytesMax],
  "keys in a transaction's ranges, or a range delete": [LIMITS.rangeKeysMax],
  "page or change of a Redis type": [LIMITS.elementsMax, LIMITS.transactionBytesMax],
  "call of a queue": [LIMITS.jobsMax, 1 + OTHER_QUEUES_MAX, LIMITS.claimWaitMsMax],
  "name of a group of jobs": [JOB_GROUP_BYTES_MAX],
  "concurrency and rate of a queue or a group": [JOB_LIMIT_MAX],
  "error of a job": [JOB_ERROR_BYTES_MAX],
  "wait for a lock": [LIMITS.lockWaitMsMax],
  "reads waiting for a future minRevision": [UNWRITTEN_MAX],
  "results remembered for a retry": [ANSWER_BYTES_MAX],
  "responses remembered for a session": [SESSION_LIMITS.ownAnswersMax, SESSION_LIMITS.answersMax],
  read: [REPLY_BYTES_MAX, RESP_LIMITS.heldMsMax],
  script: [LONG_TIME.mostMs, WALL_MS_MAX],
  "redis.log": [LOG_LINES_MAX],
  "kept scripts": [KEPT_SCRIPTS.loadedMax, KEPT_SCRIPTS.evaluatedMax, KEPT_SCRIPTS.bytesMax],
  "unread replies of one client": [RESP_LIMITS.replyBytesMax],
  "unread messages of a subscriber": [RESP_LIMITS.toldBytesMax],
  "LCS: product of both lengths": [PAIRS_MAX],
  request: [ETCD_LIMITS.requestBytesMax, HEADER_LIST_BYTES_MAX],
  "operations of a transaction": [ETCD_LIMITS.operationsMax, ETCD_LIMITS.nestedOperationsMax],
  "keys that a transaction's ranges cover": [ETCD_LIMITS.ownKeysReadMax, ETCD_LIMITS.keysPassedMax],
  "open calls per connection": [ETCD_LIMITS.callsMax],
  "time in which a client reads nothing": [ETCD_LIMITS.silenceMsMax],
  "watches per stream": [ETCD_LIMITS.watchesMax],
  "contenders for a lock or election": [CONTENDERS_MAX.limit],
};

const PAGE = readFileSync(join(ROOT, "docs", "limits.md"), "utf8");
const [BY_MEMORY = ""] = /^## Limits that depend on memory$.*?(?=^## |(?!.))/msu.exec(PAGE) ?? [];

/** Returns the rows of all tables, without markup, in bytes and milliseconds. */
function rowsOf(text: string): readonly Row[] {
  return Array.from(
    text.matchAll(/^\| (?!what \|)(.*?) \| (.*?) \|/gmu),
    ([, what = "", limit = ""]) => [
      what.replaceAll(/[`[]|\]\(.*?\)/gu, ""),
      Array.from(
        limit.matchAll(/(\d[\d,.]*)(?: (\w+))?/gu),
        ([, digits = "", unit = ""]) => Number(digits.replaceAll(",", "")) * (UNITS[unit] ?? 1),
      ),
    ],
  );
}

/** These limits are fixed when a process starts, so each size of memory needs its own process. */
function limitsWith(memoryMib: number): readonly (readonly [string, number | null])[] {
  const heap = [`--max-old-space-size=${memoryMib / 2}`, "--max-semi-space-size=16"];
  const args = [...heap, "--import", "tsx", "test/meta/print-memory-limits.ts"];
  const printed = execFileSync(process.execPath, args, { cwd: ROOT, encoding: "utf8" });
  return Object.entries(z.record(z.string(), z.number().nullable()).parse(JSON.parse(printed)));
}

test("docs/limits.md has the fixed limits of the code", () => {
  assert.deepEqual(rowsOf(PAGE.replace(BY_MEMORY, "")), Object.entries(FIXED));
});

for (const [column, memoryMib] of [512, 1024, 2048].entries()) {
  test(`docs/limits.md has the limits of a node with ${memoryMib} MiB`, () => {
    assert.deepEqual(
      rowsOf(BY_MEMORY).map(([what, numbers]) => [what, numbers[column] ?? null]),
      limitsWith(memoryMib).map(([what, bytes]) => [what, bytes && MIB * Math.floor(bytes / MIB)]),
    );
  });
}
