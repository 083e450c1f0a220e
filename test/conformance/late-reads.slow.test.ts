/**
 * A caller may reuse its objects as soon as a call has returned, so no method reads an argument
 * after that: not after an `await`, at a retry, or for a later page. Signals, functions, schemas,
 * serializers and streams are meant to be used later.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Fetch, KvClient, RefusedError } from "../../clients/index.ts";
import { connectionError } from "../../clients/testing/fake-cluster.ts";
import { fill, finished, membersOf, OWNERS, ROWS, type Row } from "./every-call.ts";
import { ObservedClient } from "./observed-client.ts";

/** Bytes cannot stand behind a proxy, so they are overwritten with "Z" and sought in requests. */
const OVERWRITTEN = /ZZZ|Wlpa/u;

/** Hands out the arguments of one call, and notes what is read of them after `close`. */
class Loan {
  readonly lateReads = new Set<string>();
  readonly #bytes: Uint8Array[] = [];
  #isClosed = false;

  lend(value: unknown, path: string): unknown {
    if (value instanceof Uint8Array) {
      const bytes = Buffer.from(value);
      this.#bytes.push(bytes);
      return bytes;
    }
    if (value instanceof Date) return this.#watched(value, path);
    if (Array.isArray(value)) {
      const items = value.map((item) => this.lend(item, `${path}[]`));
      return this.#watched(items, path);
    }
    if (Object(value).constructor !== Object || value === undefined) return value;
    const fields = Object.entries(Object(value)).map(([name, field]) => [
      name,
      this.lend(field, `${path}.${name}`),
    ]);
    return this.#watched(Object.fromEntries(fields), path);
  }

  close(): void {
    this.#isClosed = true;
    for (const bytes of this.#bytes) bytes.fill("Z".charCodeAt(0));
  }

  #watched(target: object, path: string): object {
    const note = <Result>(result: Result): Result => {
      if (this.#isClosed) this.lateReads.add(path);
      return result;
    };
    return new Proxy(target, {
      get: (_, name) => {
        const field = note(Reflect.get(target, name));
        return target instanceof Date && typeof field === "function" ? field.bind(target) : field;
      },
      has: (_, name) => note(Reflect.has(target, name)),
      ownKeys: () => note(Reflect.ownKeys(target)),
    });
  }
}

function methodsOf(value: object): readonly string[] {
  const methods = [...membersOf(value)].filter(([, key]) => isFunction(Reflect.get(value, key)));
  return methods.map(([name]) => name);
}

function isFunction(value: unknown): boolean {
  return typeof value === "function";
}

const BUILT_IN = [Uint8Array, Date, AbortSignal, Promise];

/** Adds the methods of each object that can be reached from `value` to `kinds`. */
function collectKinds(value: unknown, kinds: Set<string>): void {
  if (typeof value !== "object" || value === null) return;
  if (BUILT_IN.some((type) => value instanceof type)) return;
  const keys = Array.isArray(value) ? value.keys() : membersOf(value).values();
  for (const key of keys) collectKinds(Reflect.get(value, key), kinds);
  if (!Array.isArray(value) && methodsOf(value).length > 0) kinds.add(methodsOf(value).join());
}

/** A client whose every request fails once, so that each call is retried. */
async function retryingClient(sent: string[]): Promise<ObservedClient> {
  const wrap =
    (fetch: Fetch): Fetch =>
    async (url, init) => {
      const { body } = init;
      const request = `${url} ${body instanceof Uint8Array ? Buffer.from(body) : body}`;
      const isRetry = sent.includes(request);
      sent.push(request);
      if (isRetry) return fetch(url, init);
      throw connectionError("ECONNREFUSED", "connect");
    };
  const client = new ObservedClient({}, wrap);
  await fill(client.store);
  return client;
}

/** Makes one call, and returns the arguments that it has read late. */
async function lateReadsOf(name: string, given: Row, kinds: Set<string>): Promise<string[]> {
  const [, ownerName = "", method = ""] = /^(\w+)\.(.*)$/u.exec(name) ?? [];
  const sent: string[] = [];
  const client = await retryingClient(sent);
  await given.before?.(client.store);
  const { owner: ownerOf = OWNERS[ownerName] } = given;
  const owner = Object(await client.settleLoading(Promise.resolve(ownerOf?.(client.kv))));
  const loan = new Loan();
  const args = given.args.map((arg, at) => loan.lend(arg, `argument ${at + 1}`));
  const returned: unknown = owner[membersOf(owner).get(method) ?? assert.fail(name)](...args);
  loan.close();
  const use = async (): Promise<void> => {
    const result = await finished(await returned, method === "watch");
    collectKinds(result, kinds);
    await given.after?.(result as never, client);
  };
  const used = client.settleLoading(use());
  try {
    await (given.isRefused ? assert.rejects(used, RefusedError) : used);
  } catch (error) {
    loan.lateReads.add(`its row fails: ${error}`);
  }
  await client.clock.settle(client.kv.close());
  if (sent.some((request) => OVERWRITTEN.test(request))) loan.lateReads.add("bytes");
  return [...loan.lateReads];
}

test("No method of the client reads an argument after it has returned", async () => {
  const client = await retryingClient([]);
  const methods: string[] = [];
  const ownerKinds = new Set<string>();
  const kinds = new Set<string>();
  for (const [name, ownerOf] of Object.entries(OWNERS)) {
    const owner = Object(await client.settleLoading(Promise.resolve(ownerOf(client.kv))));
    methods.push(...methodsOf(owner).map((method) => `${name}.${method}`));
    ownerKinds.add(methodsOf(owner).join());
    collectKinds(owner, kinds);
  }
  await client.clock.settle(client.kv.close());
  assert.deepEqual(new Set(Object.keys(ROWS)), new Set(methods), "each method needs a row");

  const late: string[] = [];
  for (const [name, rows] of Object.entries(ROWS)) {
    for (const each of [rows].flat()) {
      const reads = await lateReadsOf(name, each, kinds);
      if (reads.length > 0) late.push(`${name}: ${reads.join(", ")}`);
    }
  }
  assert.equal(late.length, 0, late.join("\n"));
  assert.deepEqual(kinds, ownerKinds, "each kind of object with methods needs an owner");
});

test("The client of another database has the options with which the first was made", async () => {
  const store = new ObservedClient().store;
  const loan = new Loan();
  const options = { endpoints: store.endpoints, fetch: store.fetch, retry: { delayMsMax: 1 } };
  const kv = new KvClient(loan.lend(options, "options") as typeof options);
  loan.close();
  await kv.database(1).put("a", "b");
  await kv.close();
  assert.deepEqual([...loan.lateReads], []);
});
