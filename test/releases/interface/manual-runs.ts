/** What the programs in manual.md leave to their reader, and how a test sees their effects. */

export const GIVEN_TYPES = `
  declare const KvClient: typeof import("raft-kv/client").KvClient;
  declare const ClientClosedError: typeof import("raft-kv/client").ClientClosedError;
  declare const kv: import("raft-kv/client").KvClient;
  declare const z: typeof import("zod").z;
  type ZodText = import("zod").ZodString;
  declare const person: import("zod").ZodObject<{ email: ZodText; team: ZodText }>;
  declare const withPlan: import("zod").ZodObject<{ plan: import("zod").ZodDefault<ZodText> }>;
  type Transaction = import("raft-kv/client").Transaction;
  declare const MyEngine: new () => import("raft-kv/engine").Engine;
  declare const test: typeof import("node:test").test;
  declare const endpoints: string[];
  declare const cert: string, key: string, ca: string;
  declare const id: number, cents: number, address: string, token: string, user: string;
  declare function render(page: number, signal: AbortSignal): Promise<string>;
  declare function makeDump(signal: AbortSignal): Promise<void>;
  declare function sleep(ms: number): Promise<void>;
  declare function scheduleOnce(term: { signal: AbortSignal }): Promise<void>;`;

/** Besides those names, the runs get `other`, a second client, and `until`, `show` and `stop`. */
export const GIVEN_VALUES = `
  import { setTimeout as sleep } from "node:timers/promises";
  import { ClientClosedError, KvClient } from "raft-kv/client";
  import { z } from "zod";
  const endpoints = ["127.0.0.1:8001"];
  const [kv, other] = [1, 2].map(() => new KvClient({ endpoints }));
  const person = z.object({ email: z.string(), team: z.string() });
  const withPlan = person.extend({ plan: z.string().default("free") });
  Object.assign(globalThis, {
    KvClient, ClientClosedError, kv, z, endpoints, sleep, other, person, withPlan,
    id: 17, cents: 25, address: "mail.example", token: "t", user: "ann",
    render: async (page) => "page " + page,
    until: async (holds) => { while (!(await holds())) await sleep(10); },
    show: async (key) => console.log(JSON.stringify((await other.get(key))?.value)),
    stop: () => process.emit("SIGTERM"),
  });`;

interface Run {
  /** The code before the program, and after it. */
  readonly before?: string;
  readonly after?: string;
  /** By default, a program prints what its page shows, or nothing. */
  readonly prints?: string;
}

const counts = (queue: string): string => `
  const { waiting, delayed } = await kv.queue("${queue}").counts();
  console.log(waiting, delayed);`;

/** Stops a program that never ends once it has printed these words, and prints only those. */
const untilPrinted = (words: string): string => `
  const { log } = console;
  console.log = (...all) => JSON.stringify(all).includes("${words}") && (log("${words}"), stop());`;

/** The runs by words of their program. The other programs run as they are. */
export const RUNS: Readonly<Record<string, Run>> = {
  tlsFetch: { before: "const cert = undefined, key = undefined, ca = undefined;" },
  "const traced": {
    after: 'await traced.put("a", "1"); await show("a"); await traced.close();',
    prints: '"1"\n',
  },
  "const exact": {
    before: `await kv.put("chat", '{"id":106242075399214372653}', { type: "json" });`,
    after: 'console.log((await exact.get("chat")).version, chat.value); await exact.close();',
    prints: '2 {"id":106242075399214372653}\n',
  },
  importLines: {
    before: `(await import("node:fs")).writeFileSync("users.csv", "key,value\\nana,31\\n");`,
    after: 'await show("ana");',
    prints: '1\n"31"\n',
  },
  '"hello", { ttl': { prints: "hello\n" },
  updateJson: {
    after: 'console.log(cart, items.length, (await kv.get("cart/ann")).ttlMs > 0);',
    prints: "[ 'lamp', 'desk' ] 2 true\n",
  },
  getMany: {
    before: 'await kv.put("prices/desk", "90");',
    after: "console.log(lamp, desk.value);",
    prints: "undefined 90\n",
  },
  'users.get("ann")': {
    after: "console.log(ann.value.roles, ann.value.joined instanceof Date);",
    prints: "Set(1) { 'admin' } true\n",
  },
  '.ifAbsent("seat/7")': { before: 'await kv.put("seat/7", "bob");', prints: "taken by bob\n" },
  'kv.watch("config/")': {
    before: `${untilPrinted("blue")}
      process.once("SIGTERM", () => process.exit());
      setInterval(() => other.put("config/color", "blue"), 20);`,
    prints: "blue\n",
  },
  "kv.counter(": { before: "await kv.close();", prints: "not counted: CLIENT_CLOSED\n" },
  "users.createIndexes": {
    after: "console.log(ann.id, page.items.length, size);",
    prints: "ann 1 1\n",
  },
  "all.items()": {
    before: 'await kv.putJson("users/ann", { email: "a", team: "red" });',
    after: 'await show("users/ann");',
    prints: '{"email":"a","team":"red","plan":"free"}\n',
  },
  byPlan: {
    before: 'await kv.putJson("users/ann", { email: "a", team: "red", plan: "pro" });',
    after: 'console.log(await planned.count("byPlan", ["pro"]));',
    prints: "1\n",
  },
  checkEngine: {
    before: `import { SkipListEngine as MyEngine } from "raft-kv/engine";
      const test = (_name, check) => check();`,
  },
  "since: new Date()": { after: counts("mails"), prints: "1 0\n" },
  "mails.work(": {
    after: `await until(async () => (await other.elements("mails")).length === 0);
      await worker.stop();`,
  },
  "mails.addMany(": { after: counts("mails"), prints: "2 1\n" },
  UnrecoverableError: {
    before: `const fetch = async (status) => new Response(null, { status });
      await kv.queue("hooks").addMany([{ url: 429 }, { url: 410 }]);
      console.warn = console.error = () => {};`,
    after: `await until(async () => (await kv.queue("hooks").counts()).dead === 1);
      await relay.stop();${counts("hooks")}`,
    prints: "0 1\n",
  },
  "pages.setLimits(": {
    // A page that answered at once would let the acknowledgement race with the cancellation.
    before: `const fetch = (url, { signal }) =>
      new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));`,
    after: `await crawler.stop();
      console.log((await pages.limits()).rate, (await pages.counts()).waiting);`,
    prints:
      "20 0\nraft-kv: job <id> of the queue pages: RefusedError: the claim of job <id> has ended\n",
  },
  addOnce: { after: "console.log(added);", prints: "true\n" },
  '.enqueue("billing"': { after: counts("billing"), prints: "1 0\n" },
  '("billing").work(': {
    before: 'await kv.queue("billing").add({ id, cents });',
    after: 'await until(() => kv.get("revenue")); await show("order/17");',
    prints: '"billed"\n',
  },
  '.schedule("hourly"': {
    after: 'console.log((await kv.queue("reports").schedules())[0].name);',
    prints: "hourly\n",
  },
  '.schedule("sales"': {
    after: 'console.log((await kv.queue("reports").schedules())[0].name);',
    prints: "sales\n",
  },
  '{ ttl: "30m" }': { after: 'await show("session/t");', prints: '"ann"\n' },
  rateLimit: {
    after: 'console.log((await app.request("/")).headers.get("RateLimit-Remaining"));',
    prints: "99\n",
  },
  holdSeat: {
    after: `console.log(await holdSeat("7", user), await confirmSeat("7", user));
      console.log((await kv.get("seats/7")).ttlMs);`,
    prints: "true true\nundefined\n",
  },
  exportPages: {
    before: "const { log } = console; console.log = () => {};",
    after: 'log(await exportPages("a", 2));',
    prints: "{ file: 'a.pdf' }\n",
  },
  "function split(": {
    after: `await split("a", 3);
      await until(async () => (await kv.queue("merges").counts()).waiting === 1);
      await show("results/a/2");`,
    prints: '"page 2"\n',
  },
  'kv.lock("backup"': {
    before: "const makeDump = async () => {};",
    after: 'await show("backup/last");',
    prints: '"<any>Z"\n',
  },
  scheduleOnce: {
    before: `const scheduleOnce = async ({ signal }) => {
      console.log("leading");
      stop();
      await until(() => signal.aborted);
    };`,
    prints: "leading\n",
  },
  "kv.lease(": {
    before: `const registered = () => other.get("services/mail/17");
      until(registered).then(() => show("services/mail/17")).then(stop);`,
    prints: '{"address":"mail.example"}\n',
  },
  'prefix: "services/mail/"': {
    before: `await kv.put("services/mail/1", "there");${untilPrinted("there")}`,
    prints: "there\n",
  },
  "@opentelemetry/api": { after: 'await kv.get("traced");' },
};
