/** What it costs to report requests to the node's activity (server/api/insight/activity.ts). */
import { Socket } from "node:net";
import { RequestRecord, RequestRecords } from "../../server/api/http/request/request-record.ts";
import { Activity } from "../../server/api/insight/index.ts";
import { CommandTable } from "../../server/api/resp/command-table.ts";
import { CommandMeters, Observer, type Sent } from "../../server/api/resp/observer.ts";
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
  const records = new RequestRecords(new Activity(new SystemClock()), [{ path: "/v1/kv/" }]);
  const client = records.clientOf(new Socket());
  return () => {
    for (let left = times; left > 0; left -= 1) {
      const nowMs = records.activity.clock.now();
      new RequestRecord(records, client, "GET", "/v1/kv/a", nowMs).answered(200);
    }
  };
}
