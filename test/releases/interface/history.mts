// The history of a key, watches, and the revisions of a large deletion.
import { CompactedError, type ErrorCode, KvClient, type Version } from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints });

await kv.put("past/a", "1");
await kv.delete("past/a");
const { versions } = await kv.history("past/a");
const causeOf = (version: Version) => (version.type === "deleted" ? version.cause : "put");
console.log(versions.map(causeOf).join(" "));

const texts: Partial<Record<ErrorCode, string>> = { COMPACTED: "too long ago" };
const oldest = (error: unknown) => (error instanceof CompactedError ? texts[error.code] : "none");
console.log(oldest(new CompactedError("gone", { outcome: "not_applied" }, {})));

for await (const event of kv.watch({ prefix: "past/", from: 1, snapshot: true })) {
  if (event.kind === "synced") break;
}

const ended: unknown = await kv
  .watch({ from: 999_999_999 })
  .next()
  .catch((error: unknown) => error);
console.log(ended instanceof CompactedError);

// A deletion that needs several writes names the revision of each, so that all can be undone.
for (let batch = 0; batch < 25; batch++) {
  const txn = kv.txn();
  for (let key = 0; key < 100; key++) txn.put(`revisions/${batch}/${key}`, "x");
  await txn.commit();
}
const { deleted, revision, revisions = [] } = await kv.deleteRange("revisions/");
console.log(deleted, revisions.length > 1, revisions.at(-1) === revision);
await kv.close();

/* Prints:
write put
too long ago
true
2500 true true
*/
