/** What it costs to report requests to the node's activity (server/api/insight/activity.ts). */
import { Socket } from "node:net";
import type { Clock } from "../../raft/index.ts";
import { openInnerPort } from "../../server/api/etcd/testing/inner-port.ts";
import { MESSAGE_HEAD_BYTES, PROTOBUF } from "../../server/api/etcd/wire/form.ts";
import { PUT_REQUEST } from "../../server/api/etcd/wire/kv-messages.ts";
import { PATHS } from "../../server/api/http/app.ts";
import { RequestRecord, RequestRecords } from "../../server/api/http/request/request-record.ts";
import { AuditLog } from "../../server/api/insight/audit-log.ts";
import { Activity } from "../../server/api/insight/index.ts";
import { CommandTable } from "../../server/api/resp/command-table.ts";
import { CommandMeters, Observer, type Sent } from "../../server/api/resp/connection/observer.ts";
import { FEATURE_LEVEL_MAX } from "../../server/kv/index.ts";
import { SystemClock } from "../../server/platform/clock.ts";

/** Reports `times` GETs in runs of `length`. */
export function redisActivity(times: number, length: number): () => void {
  const activity = new Activity(new SystemClock());
  const meters = new CommandMeters(activity, new CommandTable(() => FEATURE_LEVEL_MAX));
  const observer = new Observer(meters, activity.clientOf("redis", new Socket()));
  const action = { kind: "read", keys: ["a"], answer: () => undefined } as const;
  const run: readonly Sent[] = Array.from({ length }, () => ({
    words: ["GET", "a"],
    action,
    database: 0,
  }));
  const replies = "$24\r\na value of 24 characters\r\n".repeat(length);
  return () => {
    for (let left = times; left > 0; left -= length) {
      observer.begin(run[0]);
      observer.replied(replies);
      observer.finished(run, length, undefined);
    }
  };
}

export function httpActivity(times: number): () => void {
  const records = new RequestRecords(new Activity(new SystemClock()), PATHS);
  const client = records.clientOf(new Socket());
  return () => {
    for (let left = times; left > 0; left -= 1) {
      const nowMs = records.activity.clock.now();
      new RequestRecord(records, client, "GET", "/v1/kv/a", nowMs).answered(200);
    }
  };
}

/** Reports `times` puts as server/api/etcd/call.ts does; with `auditFile`, also to that file. */
export function etcdActivity(times: number, auditFile?: string): () => Promise<void> {
  const clock: Clock = new SystemClock();
  const warn = (_fields: object, message: string): never => {
    throw new Error(message);
  };
  const audit = auditFile === undefined ? undefined : new AuditLog(auditFile, clock, { warn });
  const activity = new Activity(clock, { audit });
  const sender = activity.clientOf("etcd", new Socket());
  const { method, meter } = openInnerPort().methods.find("/etcdserverpb.KV/Put");
  const keysIn = method?.kind === "unary" ? method.keysIn : undefined;
  if (keysIn === undefined) throw new Error("a put names no keys");
  const put = { key: "key:000000000001", value: "a value of 24 characters" };
  const body = PROTOBUF.encode(PUT_REQUEST, put).subarray(MESSAGE_HEAD_BYTES);
  return async () => {
    for (let left = times; left > 0; left -= 1) {
      const keys = () => keysIn(PROTOBUF, body);
      const startedMs = clock.now();
      const request = { meter, startedMs, isWrite: true, token: "shop", failure: undefined, keys };
      activity.finished(sender, request, clock.now());
    }
    await audit?.flush();
  };
}
