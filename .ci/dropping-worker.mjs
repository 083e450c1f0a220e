/**
 * A Cloudflare Worker whose requests share a client, and some of which end without waiting for
 * their calls. Each scene has its own client, and needs these requests at once:
 *
 * - /SCENE/drop begins its calls first, and ends when all others have begun theirs. The client gets
 *   no answer until then, so the runtime drops every call of this request.
 * - /SCENE/keep, three times, waits for its calls, and checks their results.
 *
 * /SCENE/leave and /SCENE/write wait for no other request, and can be sent in any number and order.
 */
import { KvClient } from "raft-kv/client";

const KEEPERS = 3;
/** The calls of the dropped request. With `waits`, the client must have held some of them back. */
const SCENES = {
  opening: { ticks: 1, calls: 5, waits: true, isNew: true },
  sent: { ticks: 1, calls: 5, waits: false },
  "all-requests": { ticks: 50, calls: 2, waits: true },
  "all-calls": { ticks: 1, calls: 1_200, waits: true },
};

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const times = (length, call) => Array.from({ length }, (_, at) => call(at));

async function until(holds) {
  while (!holds()) await sleep(2);
}

/** Begins a new tick for the client, without letting an answer in. */
async function nextTick() {
  for (let microtask = 0; microtask < 100; microtask += 1) await undefined;
}

class Scene {
  #kv;
  #name;
  #isHeld = false;
  #isDropping = false;
  #keepers = 0;
  #sentCalls = 0;
  /** The keys that have been in a batch. */
  #batched = new Set();

  constructor(name, endpoints) {
    this.#name = name;
    this.#kv = new KvClient({ endpoints, fetch: (url, init) => this.#fetch(url, init) });
  }

  async #fetch(url, init) {
    const calls = url.endsWith("/v1/batch") ? JSON.parse(init.body).calls : [];
    for (const { path } of calls) this.#batched.add(decodeURIComponent(path).split(/kv\/|\?/u)[1]);
    if (url.includes("/v1/kv/") || calls.length > 0) this.#sentCalls += calls.length || 1;
    const response = await fetch(url, init);
    await until(() => !this.#isHeld);
    return response;
  }

  #beginDropped(calls) {
    times(calls, () => void this.#kv.counter(`${this.#name}-dropped`).add(1));
    times(calls, () => void this.#kv.get(`${this.#name}-dropped`));
  }

  async drop() {
    const { ticks, calls, waits, isNew } = SCENES[this.#name];
    if (!isNew) await this.#kv.put(`${this.#name}-first`, "opens the session");
    this.#isHeld = true;
    this.#sentCalls = 0;
    for (let tick = 0; tick < ticks; tick += 1) {
      this.#beginDropped(calls);
      await nextTick();
    }
    await sleep(20);
    const unsent = 2 * ticks * calls - this.#sentCalls;
    this.#isDropping = true;
    await until(() => this.#keepers === KEEPERS);
    this.#isHeld = false;
    return unsent > 0 === waits ? "ok" : `the scene is wrong: ${unsent} calls were not sent`;
  }

  async keep() {
    await until(() => this.#isDropping);
    const prefix = `${this.#name}-${crypto.randomUUID()}`;
    const counted = this.#count(prefix, 10);
    await sleep(20);
    this.#keepers += 1;
    return await counted;
  }

  /** Ends at some point between the beginning of its calls and their answers. */
  async leave(number) {
    // These are more calls than the client has slots.
    this.#beginDropped(number === 0 ? 400 : 5);
    if (number > 0) await sleep(number);
    return "ok";
  }

  /** These are more writes than a session's window holds behind a dropped one. */
  async write(number) {
    const prefix = `${this.#name}-${crypto.randomUUID()}`;
    const said = await this.#count(prefix, number === 0 ? 600 : 10);
    return await this.#kv.lock(prefix, () => said);
  }

  /** Each key gets its own number, so a call that is lost, repeated or mixed up shows. */
  async #count(prefix, keys) {
    const kv = this.#kv;
    const key = (at) => `${prefix}-${at}`;
    const [added, absent] = await Promise.all([
      Promise.all(times(keys, (at) => kv.counter(key(at)).add(at + 1))),
      Promise.all(times(keys, (at) => kv.get(key(keys + at)))),
    ]);
    const read = await Promise.all(times(keys, (at) => kv.get(key(at))));
    const isRight = (at) => added[at] === at + 1 && read[at]?.value === `${at + 1}` && !absent[at];
    if (!times(keys, isRight).every(Boolean)) return "wrong results";
    return times(keys, key).some((each) => this.#batched.has(each)) ? "ok" : "no batch";
  }
}

const scenes = new Map();

// biome-ignore lint/style/noDefaultExport: a Worker is the default export of its module.
export default {
  async fetch({ url }, env) {
    const [, name, step, number = "0"] = new URL(url).pathname.split("/");
    if (!scenes.has(name)) scenes.set(name, new Scene(name, env.KV_ENDPOINTS));
    return new Response(`${await scenes.get(name)[step](Number(number)).catch(String)}\n`);
  },
};
