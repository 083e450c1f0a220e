/**
 * What the entries of feature level 8 do. Members with different releases apply the same log, so no
 * digest here may change. The digests leave out what a build is free to choose: its use of
 * memory, the bytes of its snapshots, and the victims and revisions that its leader proposes.
 * Only a new `HASH_VERSION` may change the digests of the states.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { sampleWith } from "../2-commands/command/testing/sample-commands.ts";
import {
  sampleKey,
  sampleOnValue,
  sampleOperation,
} from "../2-commands/command/testing/sample-operations.ts";
import { encodeDropValues, encodeEviction } from "../2-commands/command/wide-command.ts";
import { QueueDraws } from "../3-execution/queues/testing/queue-draws.ts";
import {
  encodeNested,
  encodeOperation,
  encodePut,
  encodeTransaction,
  type KvResult,
  type Operation,
  packFields,
  withRequestFingerprint,
} from "../index.ts";
import { LEVEL_7, LEVEL_8 } from "../testing/levels.ts";
import { CLAIM, type Digests, PUT, RecordedLog, STORES } from "../testing/recorded-log.ts";
import { Samples } from "../testing/samples.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
/** The longest value that is not large. A literal, so that the entries never follow the code. */
const SMALL_MAX = 64 * KIB;

function drawPut(s: Samples, key: string): Operation<string> {
  const length = s.of(SMALL_MAX - 1, SMALL_MAX, SMALL_MAX + 1, 70_000);
  // In UTF-8, the last filling is "é€", which an edit or the end of the value can cut.
  const value = "".padEnd(length, s.of("abc", "abc", "\xc3\xa9\xe2\x82\xac"));
  return { ...PUT, key, value };
}

function drawEdit(s: Samples, key: string): Operation<string> {
  const offset = s.of(s.below(70_000), SMALL_MAX - s.below(3), 70_000 + s.below(9_000));
  const value = s.text();
  const onlyLength = s.below(4) > 0;
  return s.of<Operation<string>[]>(
    { kind: "append", key, value, onlyLength },
    { kind: "set-range", key, offset, value, onlyLength },
    { kind: "set-bit", key, offset: 8 * offset + s.below(8), bit: s.of(0, 1) },
    { kind: "get", key, part: s.of("length", { first: offset - 9, last: s.of(offset, -1) }) },
  );
}

function editLargeValues(log: RecordedLog, s: Samples): void {
  const draw = (): Operation<string> => {
    const key = s.of("a", "b");
    const dice = s.below(8);
    if (dice === 0) return drawPut(s, key);
    return dice === 1 ? sampleOnValue(s) : drawEdit(s, key);
  };
  let editedLarge = 0;
  for (let step = 0; step < 50; step += 1) {
    log.apply(sampleWith(s, draw, { valueBytesMax: s.maybe(66_000) }));
    const result = log.do({ kind: "append", key: s.of("a", "b"), value: "x", onlyLength: true });
    if (result.kind === "number" && result.value > SMALL_MAX) editedLarge += 1;
    log.wait(1);
  }
  assert.ok(editedLarge > 25, `${editedLarge} edits of large values`);
  log.assertSeen(/"too-large"/u);
}

function dropOldVersions(log: RecordedLog, s: Samples): void {
  for (let step = 1; step <= 36; step += 1) {
    const key = s.of("a", "b");
    log.do(s.of(drawPut, drawPut, drawEdit)(s, key));
    const past = (most: number): number => Math.max(1, log.machine.revision - s.below(most));
    if (step % 4 === 0) log.apply(encodeDropValues(past(3)));
    if (step % 8 === 0) log.machine.tidy();
    const wants = s.of("records", "records", "keys");
    const read = { kind: "read", keys: { key }, revision: past(12), limit: 0, wants } as const;
    log.apply(encodeNested({ compares: [], whenMet: [read], otherwise: [] }, {}));
  }
  assert.equal(log.machine.reader.compactedRevision, 0, "only a drop makes a read fail");
  log.assertSeen(/"compacted"/u, /abcabc/u);
}

function useLongKeys(log: RecordedLog, s: Samples): void {
  const lengthened = (key: string): string => key.padStart(s.of(1_025, 2_049, 16_384), "k");
  const draw = (): Operation<string> => {
    const operation = sampleOperation(s);
    return "key" in operation ? { ...operation, key: lengthened(operation.key) } : operation;
  };
  for (let step = 0; step < 30; step += 1) {
    log.apply(sampleWith(s, draw, {}));
    log.wait(1);
  }
  assert.equal(log.do({ ...PUT, key: "k".repeat(16_385), value: "v" }).kind, "malformed");
  // Long keys weigh more in the portions in which keys expire.
  const expiry = { kind: "ttl", ttlMs: 50 } as const;
  for (let n = 0; n < 40; n += 1) {
    log.do({ ...PUT, key: `z${n}`.padEnd(16_384 - (n % 2) * 1_023, "k"), value: "v", expiry });
  }
  log.wait(50);
  const left = [1, 2].map(() => {
    log.do({ kind: "get", key: "absent" });
    return log.machine.reader.countKeys("z", "{");
  });
  assert.deepEqual(left.map(Math.sign), [1, 0]);
}

function evictKeys(log: RecordedLog, s: Samples): void {
  const { reader } = log.machine;
  for (let step = 0; step < 200; step += 1) {
    if (step % 50 === 0) {
      log.quota("", { ...s.of({ keysMax: 3 }, { bytesMax: 1_500 }), evict: "allkeys" });
      log.quota(s.of("a", "s"), s.of({ keysMax: 1 }, { keysMax: 1, evict: "volatile" }));
    }
    log.do(sampleOperation(s));
    if (step % 3 > 0) continue;
    const expiry = s.of(PUT.expiry, { kind: "ttl", ttlMs: 60_000 });
    log.do({ ...PUT, key: s.of("a", "b"), value: s.text(), expiry });
    const victims = s
      .some(() => sampleKey(s))
      .map((key) => {
        const revision = reader.withCollections.get(key)?.revision ?? 1;
        return { key, revision: s.of(revision, revision, revision, revision + 1) };
      });
    log.apply(encodeEviction(victims));
  }
  assert.ok(reader.cache.evictions > 10, `${reader.cache.evictions} evictions`);
  log.assertSeen(/quota/u);
}

function workOnQueues(log: RecordedLog, s: Samples): void {
  const draws = new QueueDraws(s);
  for (let step = 0; step < 360; step += 1) {
    const operation = draws.draw(LEVEL_8);
    draws.learn(operation, log.do(operation));
    log.wait(30);
    if (step % 4 === 0) log.apply(encodeTransaction(draws.drawTransaction(), {}));
  }
  log.assertSeen(
    /^\{"kind":"transaction".*"added"/u,
    /^\{"kind":"transaction".*"held"/u,
    /failure:error.*error \d/u,
    // Only a job that has moved to the dead letters gets this error.
    /the claim expired/u,
  );
  const job = { key: "dated", value: packFields(["value", "job"]), delayMs: 0 };
  log.do({ kind: "add-job", ...job, atMs: log.wallMs + 100 });
  const claimed = [99, 1].map((durationMs) => {
    log.wait(durationMs);
    const result = log.do({ kind: "change-queue", key: job.key, change: CLAIM });
    return result.kind === "elements" && result.items.length;
  });
  assert.deepEqual(claimed, [0, 1], "a job is due exactly at its date");
}

function retryRequests(log: RecordedLog, s: Samples): void {
  const id = log.openSession();
  let recognized = 0;
  for (let sequence = 1; sequence <= 60; sequence += 1) {
    const session = { id, sequence, lowestUnanswered: Math.max(1, sequence - 2) };
    const requestKey = { name: `request ${sequence}`, source: 0, keepMs: 60_000 };
    const encode = s.of(
      (value: string) => encodePut({ ...PUT, key: "k", value, session }),
      (value: string) => encodeOperation({ ...PUT, key: "k", value }, { session }),
      (value: string) => encodeOperation({ ...PUT, key: "k", value }, { requestKey }),
    );
    const isConflict = (value: string): boolean => {
      const request = s.of(undefined, 0, 77, 77, 77, 2 ** 52 - 1);
      const plain = encode(value);
      const command = request === undefined ? plain : withRequestFingerprint(plain, request);
      return log.apply(command).kind.endsWith("-conflict");
    };
    assert.equal(isConflict("first"), false);
    assert.equal(isConflict("first"), false);
    if (!isConflict("compiled by another release")) recognized += 1;
    assert.equal(log.machine.revision, sequence);
  }
  assert.ok(recognized > 5, `${recognized} retries were recognized by their request alone`);
  log.assertSeen(/"session-conflict"/u, /"request-conflict"/u);
}

interface Topic extends Digests {
  readonly write: (log: RecordedLog, samples: Samples) => void;
}

const TOPICS: Readonly<Record<string, Topic>> = {
  "edits of large values": {
    write: editLargeValues,
    results: "1b73171f0bf0a123",
    states: "4579316b9966d2b4",
  },
  "drops of old versions": {
    write: dropOldVersions,
    results: "8c06d816bb72f533",
    states: "15ba95d82608dd5f",
  },
  "long keys": { write: useLongKeys, results: "f54eecb7e196340e", states: "577ce73d7a1e3835" },
  evictions: { write: evictKeys, results: "918eeffc04168cc1", states: "25c1aff679921021" },
  queues: { write: workOnQueues, results: "a535e5768956189e", states: "06299485c1764de0" },
  "fingerprints of requests": {
    write: retryRequests,
    results: "f2e10c631dc6a6cb",
    states: "f70291e1fe93d70d",
  },
};

for (const [store, openStore] of Object.entries(STORES)) {
  for (const [topic, { write, ...digests }] of Object.entries(TOPICS)) {
    test(`${topic} keep their results and states at level 8 (${store}, seed 1)`, () => {
      const log = new RecordedLog(openStore, LEVEL_8);
      write(log, new Samples(1));
      assert.deepEqual(log.digests(), digests);
    });
  }

  test(`from level 8 on, an entry defers commands after more than 8 MiB (${store})`, () => {
    const get = (key: string): Buffer => encodeOperation({ kind: "get", key }, {});
    const write = encodeOperation({ ...PUT, key: "next", value: "v" }, {});
    const writeAfter = (level: number, lastBytes: number): KvResult | undefined => {
      const log = new RecordedLog(openStore, level);
      log.do({ ...PUT, key: "part", value: "v".repeat(MIB / 4) });
      log.do({ ...PUT, key: "last", value: "v".repeat(lastBytes) });
      const reads = Array.from({ length: 32 }, () => get("part"));
      return log.applyTogether([...reads, get("last"), write]).at(-1);
    };
    assert.equal(writeAfter(LEVEL_8, 0)?.kind, "put");
    assert.deepEqual(writeAfter(LEVEL_8, 1), { kind: "deferred", isLong: false });
    assert.equal(writeAfter(LEVEL_7, 1)?.kind, "put");
  });
}
