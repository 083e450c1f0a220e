/** The guarantees of indexes, for each store that suite.ts tests. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as z from "zod";
import type { KvClient } from "../../clients/index.ts";

const person = z.object({ email: z.string(), age: z.number() });
const peopleOf = (kv: KvClient) =>
  kv.collection("indexed", person, {
    indexes: { byMail: { on: ["email"], unique: true }, byAge: { on: ["age"] } },
  });

export function indexes(subject: () => { readonly kv: KvClient; readonly other: KvClient }): void {
  test("indexes cover existing items, and one of two clients gets a unique value", async () => {
    const { kv, other } = subject();
    const existing = kv.txn();
    for (let age = 0; age < 900; age += 1)
      existing.putJson(`indexed/${age}`, { email: `${age}@x`, age });
    await existing.commit();
    const mine = peopleOf(kv);
    const theirs = peopleOf(other);
    await Promise.all([mine.createIndexes(), theirs.createIndexes()]);
    const ann = { email: "ann@x", age: 1_000 };
    const ends = await Promise.allSettled([mine.put("a", ann), theirs.put("b", ann)]);
    const refusals = ends.flatMap((end) => (end.status === "rejected" ? end.reason : []));
    assert.deepEqual(
      refusals.map(({ code, index }) => [code, index]),
      [["UNIQUE_VIOLATION", "byMail"]],
    );
    const found = await Promise.all(["ann@x", "7@x"].map((mail) => theirs.getBy("byMail", mail)));
    assert.deepEqual(
      found.map((item) => item?.value.age),
      [1_000, 7],
    );
    assert.equal(await mine.count("byAge", [], { start: 890 }), 11);
    const { items } = await mine.list("byAge", [], { end: 900, reverse: true, limit: 1 });
    assert.equal(items[0]?.id, "899");
    await kv.deleteRange("indexed/");
    for (const name of ["indexed.byMail", "indexed.byAge"]) await kv.admin.dropIndex(name);
  });
}
