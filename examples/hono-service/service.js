/**
 * A web service with sessions, a rate limit, watched configuration and a recurring job. All its
 * state is in the store, so any number of processes can run it. main.js starts one.
 */
import { createApp, LIMIT_KEY, limitIn } from "./app.js";

/** `addressOf` returns the address of a request's client. `onError` gets background errors. */
export async function startService(kv, { addressOf, onError }) {
  const config = await watchConfig(kv, onError);
  const reports = await startReports(kv, onError);
  const app = createApp(kv, { addressOf, limit: config.limit });
  return { app, stop: () => Promise.all([config.stop(), reports.stop()]) };
}

/** Keeps the configuration in memory, and resolves when it is loaded. */
async function watchConfig(kv, onError) {
  const stopping = new AbortController();
  const { signal } = stopping;
  let limit = limitIn(await kv.get(LIMIT_KEY));
  const follow = async () => {
    // The snapshot covers a change since the read. The watch reconnects by itself.
    let found;
    for await (const event of kv.watch({ keys: [LIMIT_KEY], snapshot: true, signal })) {
      if (event.kind === "reset") found = undefined;
      if (event.kind === "snapshot") [found] = event.entries;
      if (event.kind === "synced") limit = limitIn(found);
      if (event.kind === "change") limit = limitIn(event.changes[0].entry);
    }
  };
  const ended = follow().catch((error) => signal.aborted || onError(error));
  return {
    limit: () => limit,
    stop: () => {
      stopping.abort();
      return ended;
    },
  };
}

/** Every hour, one of the processes records the number of logins so far. */
async function startReports(kv, onError) {
  const reports = kv.queue("reports", { maxDeliveries: 5 });
  const jobOf = (date) => ({ hour: date.toISOString() });
  const schedule = await reports.schedule("hourly", jobOf, { every: "1h", onError });
  const report = async (job, signal, txn) => {
    const logins = await kv.get("logins", { signal });
    txn.put(`report/${job.value.hour}`, logins?.value ?? "0", { ttl: "30d" });
  };
  const worker = await reports.work(report, { onError });
  return { stop: () => Promise.all([schedule.stop(), worker.stop()]) };
}
