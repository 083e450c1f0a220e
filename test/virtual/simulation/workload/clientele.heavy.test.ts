/** The clients of a simulation detect faults between them and the replicas. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Session } from "../../../../clients/transport/session.ts";
import { DatabaseStore } from "../../../../server/kv/1-store/records/database-store.ts";
import { OpenIndex } from "../../../../server/kv/3-execution/indexes/open-index.ts";
import { PresentState } from "../../../../server/kv/5-machine/present-state.ts";
import type { ListQuery } from "../../../../server/kv/index.ts";
import type { Violation } from "../checks/violation.ts";
import type { FaultKind } from "../faults/faults.ts";
import { drawShape } from "../shape.ts";
import { simulate } from "../simulation.ts";
import { Tally } from "../tally.ts";
import { drawClientele } from "./clientele.ts";

/** One run in eight finds the rarer ones of the bugs below. */
const SEEDS_MAX = 90;
/** After these faults, a client does not know the outcome of its write, and retries it. */
const ANSWERS_GET_LOST: readonly FaultKind[] = ["kill", "partition", "drop"];

function usesLibrary(seed: number): boolean {
  return drawClientele(seed, drawShape(seed).clients).usesLibrary.includes(true);
}

async function firstViolation(
  seeds: readonly number[],
  faults?: readonly FaultKind[],
): Promise<Violation | undefined> {
  for (const seed of seeds) {
    const { violation } = await simulate({ seed, faults });
    if (violation !== undefined) return violation;
  }
  return undefined;
}

function seedsWith(isWanted: (seed: number) => boolean): readonly number[] {
  return Array.from({ length: SEEDS_MAX }, (_, at) => at + 1).filter(isWanted);
}

test("the client library takes part in some seeds, does everything, and is told the truth", async () => {
  const seeds = seedsWith(usesLibrary).slice(0, 3);
  const all = new Tally();
  for (const seed of seeds) {
    const { tally, violation } = await simulate({ seed });
    assert.equal(violation, undefined, `seed ${seed}`);
    all.add(tally);
  }
  for (const what of ["put", "delete", "linearizable get", "stale get", "linearizable list"]) {
    assert.ok(all.of(`library: ${what}`) > 0, `seeds ${seeds}: ${what}`);
  }
});

test("a list that leaves out its last key is found", async (t) => {
  plantShortLists(t);
  // Seeds with Redis clients are excluded, because those read single keys through lists, too.
  const isWithoutRedis = (seed: number): boolean =>
    drawClientele(seed, drawShape(seed).clients).redisClients === 0;
  const violation = await firstViolation(seedsWith(isWithoutRedis));
  assert.equal(violation?.kind, "not-linearizable");
  assert.match(violation.message, /a list .* shows/);
});

function plantShortLists(t: TestContext): void {
  const { list } = PresentState.prototype;
  t.mock.method(PresentState.prototype, "list", function (this: PresentState, query: ListQuery) {
    const page = list.call(this, query);
    return { ...page, items: page.items.slice(0, -1) };
  });
}

function hasIndexes(seed: number): boolean {
  return drawClientele(seed, drawShape(seed).clients).hasIndexClient === true;
}

test("an entry that an expiry leaves in an index is found", async (t) => {
  const { remove } = DatabaseStore.prototype;
  t.mock.method(
    DatabaseStore.prototype,
    "remove",
    function (this: DatabaseStore, ...asked: Parameters<typeof remove>) {
      const { indexes } = this;
      if (asked[2]?.cause === "expired") this.indexes = undefined;
      remove.apply(this, asked);
      this.indexes = indexes;
    },
  );
  const violation = await firstViolation(seedsWith(hasIndexes));
  assert.equal(violation?.kind, "state-mismatch", violation?.message);
  assert.match(violation.message, /has in by\w+ the keys/);
});

test("a unique index that admits a duplicate is found", async (t) => {
  t.mock.method(OpenIndex.prototype, "holderOf", () => undefined);
  const violation = await firstViolation(seedsWith(hasIndexes));
  assert.match(violation?.message ?? "", /right is .*(unique-violation|failed)/);
});

test("a library that gives each try of a write a sequence of its own is found", async (t) => {
  let sequence = 0;
  t.mock.method(Session.prototype, "header", function (this: Session) {
    sequence += 1;
    return `${this.id};${sequence};${sequence}`;
  });
  const violation = await firstViolation(seedsWith(usesLibrary), ANSWERS_GET_LOST);
  assert.equal(violation?.kind, "not-linearizable", violation?.message);
});
