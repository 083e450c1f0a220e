// Indexes of a collection, and pages by id.
import { KvClient, RefusedError } from "raft-kv/client";

const kv = new KvClient({ endpoints: process.env["RAFT_KV_ENDPOINTS"] ?? "" });
type Person = { email: string; team: string; joined: number };
const person = {
  "~standard": {
    version: 1,
    vendor: "own",
    validate: (value: unknown) => ({ value: value as Person }),
    types: undefined as { input: Person; output: Person } | undefined,
  },
} as const;
const users = kv.collection("members", person, {
  indexes: { byMail: { on: ["email"], unique: true }, byTeam: { on: ["team", "joined"] } },
});
await users.createIndexes();
await users.put("ann", { email: "ann@example.com", team: "red", joined: 2024 });
await users.put("bob", { email: "bob@example.com", team: "red", joined: 2021 });
console.log((await users.getBy("byMail", "ann@example.com"))?.id);

const first = await users.list("byTeam", ["red"], { start: 2020, limit: 1 });
const second = await users.list("byTeam", ["red"], { start: 2020, cursor: first.cursor });
console.log(first.items[0]?.id, second.items[0]?.id, second.cursor);
console.log(await users.count("byTeam", ["red"], { end: 2024 }));
console.log((await users.list({ reverse: true, limit: 1 })).items[0]?.id);
try {
  await users.put("eve", { email: "ann@example.com", team: "blue", joined: 2025 });
} catch (error) {
  if (error instanceof RefusedError) console.log(error.code, error.index);
}
await kv.admin.dropIndex("members.byMail");
await kv.close();

/* Prints:
ann
bob ann undefined
1
bob
UNIQUE_VIOLATION byMail
*/
