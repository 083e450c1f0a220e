/**
 * Whatever a method accepts, the matching read returns, apart from JSON's own conversions.
 * `SEEDS=500` tries more values.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import * as devalue from "devalue";
import superjson from "superjson";
import * as z from "zod";
import type { Entry, KvClient } from "../../clients/index.ts";
import { RandomValues } from "./random-values.ts";

interface Trip {
  readonly kv: KvClient;
  /** A key that does not exist yet. */
  readonly key: string;
  readonly random: RandomValues;
}

const PROPERTIES: Readonly<Record<string, (trip: Trip) => Promise<void>>> = {
  "Text and bytes come back from each read, whichever method wrote them": textAndBytes,
  "JSON comes back from each read, whichever method wrote it": json,
  "A collection with a serializer returns what it was given": serialized,
  "A collection without a serializer warns or refuses just if a value would change": unserialized,
  "A counter continues from digits and from a JSON number": counters,
  "A key gets the ttl or the lease of its write": expiries,
  "Elements and jobs come back as they were added": elementsAndJobs,
};

export function roundTrips(client: () => KvClient, seeds: number): void {
  for (const [title, property] of Object.entries(PROPERTIES)) {
    test(title, async () => {
      for (let seed = 1; seed <= Number(process.env["SEEDS"] ?? seeds); seed += 1) {
        const random = new RandomValues(seed);
        const key = `${property.name}/${seed}/${random.text()}`;
        await property({ kv: client(), key, random }).catch((cause: unknown) => {
          throw new Error(`seed ${seed}: ${cause}`, { cause });
        });
      }
    });
  }
}

/** Compares all reads of the key with `expected`, and deletes the key. */
async function assertReads(
  { kv, key }: Trip,
  expected: Pick<Entry, "type" | "value">,
): Promise<void> {
  const { results } = await kv.txn().get(key).range({ prefix: key }).commit();
  const watch = kv.watch({ keys: [key], snapshot: true });
  const { value: event } = await watch.next();
  await watch.return();
  for (const entry of [
    await kv.get(key),
    (await kv.list({ prefix: key })).items[0],
    (await kv.history(key)).versions[0],
    results[0],
    results[1][0],
    event?.kind === "snapshot" ? event.entries[0] : undefined,
    (await kv.delete(key, { previous: true })).previous,
  ]) {
    assert.deepEqual(entry, { ...entry, key, ...expected });
  }
}

async function textAndBytes(trip: Trip): Promise<void> {
  const { kv, key, random } = trip;
  const value = random.value();
  const bytes = new Uint8Array(Buffer.from(value));
  const text = Buffer.from(value).toString();
  const own = typeof value === "string" ? "text" : "binary";
  const type = Buffer.from(text).equals(bytes) ? random.oneOf(["text", "binary"] as const) : own;
  for (const [stored, write] of [
    [type, () => kv.put(key, value, { type })],
    [type, () => kv.update(key, () => value, { type })],
    [type, () => kv.txn().put(key, value, { type }).commit()],
    [own, () => kv.batch([[key, value]])],
  ] as const) {
    await write();
    assert.deepEqual(await kv.getBytes(key), bytes);
    await assertReads(trip, { type: stored, value: stored === "text" ? text : bytes });
  }
  await kv.txn().append(key, value).commit();
  assert.deepEqual(await kv.getBytes(key), bytes);
}

async function json(trip: Trip): Promise<void> {
  const { kv, key, random } = trip;
  const converted = [new Date(0), { absent: undefined }, -0, "\ud800"];
  const given = random.oneOf([random.json(), [random.json(), random.oneOf(converted)]]);
  const text = JSON.stringify(given);
  const value: unknown = JSON.parse(text);
  for (const write of [
    () => kv.putJson(key, given),
    () => kv.updateJson(key, () => given),
    () => kv.txn().put(key, text, { type: "json" }).commit(),
  ]) {
    await write();
    assert.deepEqual(await kv.updateJson(key, (before) => before), value);
    await assertReads(trip, { type: "json", value });
  }
}

async function serialized({ kv, key, random }: Trip): Promise<void> {
  const value = random.rich();
  // No item can be put under an empty id.
  const id = random.text() || "empty";
  for (const serializer of [superjson, devalue]) {
    const options = { serializer, storeParsed: random.below(2) === 0 };
    const items = kv.collection(key, random.oneOf([undefined, z.unknown()]), options);
    await items.put(id, value);
    assert.deepEqual((await items.get(id))?.value, value);
    await items.update(id, (before) => [before]);
    const { value: item } = await items.items().next();
    assert.deepEqual([item?.id, item?.value], [id, [value]]);
  }
}

const LARGE = 2n ** 70n;

function viaJson(value: unknown): unknown {
  try {
    // The only bigint among the random values is beyond 2^53, so the client writes its digits.
    const json = JSON.stringify(value, (_, part) => (part === LARGE ? "(large)" : part));
    return JSON.parse(json, (_, part) => (part === "(large)" ? LARGE : part));
  } catch {
    // JSON refuses a cycle.
    return undefined;
  }
}

async function unserialized({ kv, key, random }: Trip): Promise<void> {
  const value = { field: random.rich() };
  const isAccepted = (storeParsed: boolean): Promise<boolean> =>
    kv
      .collection(key, undefined, { storeParsed })
      .put("a", value)
      .then(
        () => true,
        (error) => {
          assert.equal(error.code, "INVALID_ARGUMENT");
          return false;
        },
      );
  const isKept = isDeepStrictEqual(viaJson(value), value);
  for (const storeParsed of [false, true]) assert.equal(await isAccepted(storeParsed), isKept);
  assert.deepEqual((await kv.collection(key).get("a"))?.value, isKept ? value : undefined);
}

async function counters({ kv, key, random }: Trip): Promise<void> {
  const start = random.oneOf([0, -5, random.below(2 ** 50)]);
  const by = random.below(200) - 100;
  for (const type of ["text", "json"] as const) {
    await kv.put(key, String(start), { type });
    assert.equal(await kv.counter(key).get(), start);
    assert.equal(await kv.counter(key).add(by), start + by);
    assert.equal(await kv.counter(key).get(), start + by);
  }
}

async function expiries({ kv, key, random }: Trip): Promise<void> {
  const lease = await kv.lease({ ttl: "1h" });
  const options = random.oneOf([{ lease }, { ttl: "1h" }, { ttlMs: 3_600_000 }] as const);
  const items = kv.collection(key, undefined, { serializer: devalue });
  await kv.putJson(`${key}/1`, 1, options);
  await kv.updateJson(`${key}/1`, () => 2, { keepExpiry: true });
  await kv.txn().put(`${key}/2`, "1", options).commit();
  await items.put("3", 1, options);
  await items.update("3", () => 2, { keepExpiry: true });
  assert.equal(await kv.count(key), 3);
  await lease.revoke();
  const hours = (await kv.list({ prefix: key })).items.map(({ ttlMs = 0 }) =>
    Math.round(ttlMs / 3_600_000),
  );
  assert.deepEqual(hours, "lease" in options ? [] : [1, 1, 1]);
}

async function elementsAndJobs({ kv, key, random }: Trip): Promise<void> {
  const name = random.value();
  const value = random.value();
  await kv.changeElements(key, { type: "hash", add: [{ name, value }] });
  const page = await kv.elements(key);
  assert.ok(page?.type === "hash");
  assert.deepEqual(
    page.elements.map((field) => [Buffer.from(field.name), Buffer.from(field.value)]),
    [[Buffer.from(name), Buffer.from(value)]],
  );
  const queue = kv.queue(`jobs-${random.below(2 ** 32)}`);
  const jobs = [random.json(), random.text(), Uint8Array.of(random.below(256))];
  for (const job of jobs) await queue.add(job);
  await queue.addMany(jobs);
  const received = await queue.receive({ limit: 6 });
  assert.deepEqual(
    received.map((job) => job.value),
    [...jobs, ...jobs],
  );
}
