// A deletion that needs several writes names the revision of each, so that all can be undone.
import { KvClient } from "raft-kv/client";

const kv = new KvClient({ endpoints: process.env["RAFT_KV_ENDPOINTS"] ?? "" });
for (let batch = 0; batch < 25; batch++) {
  const txn = kv.txn();
  for (let key = 0; key < 100; key++) txn.put(`revisions/${batch}/${key}`, "x");
  await txn.commit();
}
const { deleted, revision, revisions = [] } = await kv.deleteRange("revisions/");
console.log(deleted, revisions.length > 1, revisions.at(-1) === revision);
await kv.close();

/* Prints:
2500 true true
*/
