/**
 * Sessions for an application of Hono. They are known on all its servers, survive restarts, and end
 * half an hour after their last request.
 */
import { Hono } from "hono";
import { getCookie, setCookie } from "hono/cookie";
import { openKv } from "raft-kv/memory";

const kv = openKv(process.argv[2] ?? ":memory:");
const LIFE_MS = 30 * 60_000;

/**
 * `c.get("session")` is an object to change; it is stored when the request is answered. Requests of
 * one session run one after the other, so that none undoes what another has changed.
 */
async function sessions(c, next) {
  const known = getCookie(c, "session");
  const isKnown = known !== undefined && (await kv.get(`session/${known}`)) !== undefined;
  const id = isKnown ? known : crypto.randomUUID();
  const key = `session/${id}`;
  await kv.lock(key, async (lock) => {
    const session = (await kv.get(key))?.value ?? {};
    c.set("session", session);
    await next();
    await kv.putJson(key, session, { ttlMs: LIFE_MS, lock });
  });
  setCookie(c, "session", id, { httpOnly: true, sameSite: "Lax", maxAge: LIFE_MS / 1_000 });
}

const app = new Hono();
app.use(sessions);
app.get("/", (c) => {
  const session = c.get("session");
  session.visits = (session.visits ?? 0) + 1;
  return c.text(`visit ${session.visits}`);
});

const first = await app.request("/");
const cookie = first.headers.get("set-cookie").split(";")[0];
const others = await Promise.all([2, 3, 4].map(() => app.request("/", { headers: { cookie } })));
const said = await Promise.all([first, ...others].map((answer) => answer.text()));
console.log(said.toSorted().join(", "));
await kv.close();

/* Prints:
visit 1, visit 2, visit 3, visit 4
*/
