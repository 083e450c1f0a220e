/**
 * A web service with sessions, a rate limit, watched configuration and a recurring job. All its
 * state is in the store, so any number of processes can run it. main.js starts one.
 */
import { Hono } from "hono";
import { deleteCookie, getCookie, setCookie } from "hono/cookie";

const LIMIT_KEY = "config/requests-per-minute";
const LIMIT_DEFAULT = 60;

/** `addressOf` returns the address of a request's client. `onError` gets background errors. */
export async function startService(kv, { addressOf, onError }) {
  const config = await watchConfig(kv, onError);
  const reports = await startReports(kv, onError);
  const app = new Hono();
  app.use(rateLimit(kv, config, addressOf));

  app.post("/login", async (c) => {
    // Anybody may take any name here. A real service checks a password first.
    const { user } = await c.req.parseBody();
    if (typeof user !== "string" || user === "") return c.text("user is required", 400);
    const id = crypto.randomUUID();
    await kv.txn().put(`session/${id}`, user, { ttl: "30m" }).add("logins", 1).commit();
    setCookie(c, "session", id, { httpOnly: true, secure: true, sameSite: "Lax" });
    return c.body(null, 204);
  });

  app.get("/me", requireSession(kv), (c) => c.json({ user: c.var.session.value }));

  app.post("/logout", requireSession(kv), async (c) => {
    await kv.delete(c.var.session.key);
    deleteCookie(c, "session");
    return c.body(null, 204);
  });

  return { app, stop: () => Promise.all([config.stop(), reports.stop()]) };
}

/** A session ends half an hour after its last request. */
function requireSession(kv) {
  return async (c, next) => {
    const id = getCookie(c, "session") ?? "";
    const session = /^[\da-f-]{36}$/u.test(id) ? await kv.get(`session/${id}`) : undefined;
    if (session === undefined) return c.text("log in first", 401);
    // Without the condition, this write could undo a logout in another process.
    await kv.put(session.key, session.value, { ttl: "30m", ifExists: true });
    c.set("session", session);
    return next();
  };
}

/** An address's first request creates a counter, which expires after a minute. */
function rateLimit(kv, config, addressOf) {
  return async (c, next) => {
    const key = `rate/${addressOf(c)}`;
    const txn = kv.txn().ifExists(key).add(key, 1).else().put(key, "1", { ttl: "1m" });
    const { succeeded, results } = await txn.commit();
    const count = succeeded ? Number(results[0].value) : 1;
    return count > config.limit() ? c.text("too many requests", 429) : next();
  };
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

function limitIn(entry) {
  const limit = Number(entry?.value);
  return limit > 0 ? limit : LIMIT_DEFAULT;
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
