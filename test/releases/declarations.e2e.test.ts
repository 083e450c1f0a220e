/**
 * Compares the declarations that the package publishes with those of the last release, which may be
 * a prerelease. test/meta/declarations/compare.ts says what counts as a change.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { changesBetween } from "../meta/declarations/compare.ts";
import { readPackage } from "../meta/declarations/read-package.ts";
import { DECLARATIONS_FILE, loadDeclarations } from "../meta/declarations/shapes.ts";
import { ROOT, serverScript } from "../real/support/cluster-process.ts";
import { RELEASE_LIST } from "./release-list.ts";
import { RELEASES_FOLDER } from "./stored-node.ts";

/**
 * The intended changes since the last release, as the test prints them. CHANGELOG.md has the step
 * for each one that can break a program. A new release empties the list.
 */
const ACCEPTED: readonly string[] = [
  'raft-kv ClientErrorCode: new member "OTHER_WINDOW"',
  'raft-kv ErrorCode: new member "OTHER_WINDOW"',
  'raft-kv ClientErrorCode: new member "SEND_ALONE"',
  'raft-kv ErrorCode: new member "SEND_ALONE"',
  "raft-kv Committed: conditional became union",
  "raft-kv/client Committed: conditional became union",
  "raft-kv Transaction.commit(): conditional became union",
  "raft-kv MissedDateError: new required field until",
  "raft-kv Transaction.enqueue: other overloads",
  "raft-kv/raft RaftNode: lost field keepTimeRunning",
  "raft-kv KvClientSettings: the type is no longer exported",
  "raft-kv CollectionSettings: the type is no longer exported",
  "raft-kv AnyEdition: the type is no longer exported",
  "raft-kv GrantedRole: the type is no longer exported",
  "raft-kv/client KvClientSettings: the type is no longer exported",
  "raft-kv/client CollectionSettings: the type is no longer exported",
  "raft-kv/client AnyEdition: the type is no longer exported",
  "raft-kv/client GrantedRole: the type is no longer exported",
  "raft-kv/node NodeSettings: the type is no longer exported",
  "raft-kv/memory MemorySettings: the type is no longer exported",
  "raft-kv KvClientOptions: lost field edition",
  "raft-kv/memory MemoryOptions: lost field edition",
  "raft-kv/node NodeOptions.client: lost field edition",
  "raft-kv/memory MemoryOptions.client: lost field edition",
  "raft-kv Collection.get(id): string became union",
  "raft-kv Collection.put(id): string became union",
  "raft-kv Collection.delete(id): string became union",
  "raft-kv Collection.update(id): string became union",
  "raft-kv Transaction.ifItem(id): string became union",
  "raft-kv Transaction.putItem(id): string became union",
  "raft-kv Transaction.deleteItem(id): string became union",
  "raft-kv KvClient.collection: other overloads",
  "raft-kv KvClient.queue(name): string became union",
  "raft-kv KvClient.lock(name): string became union",
  "raft-kv KvClient.elect(name): string became union",
  "raft-kv Collection.getMany(ids): string became union",
  "raft-kv Transaction.ifItem(collection).get(id): string became union",
  "raft-kv Transaction.ifItem(collection).put(id): string became union",
  "raft-kv Transaction.ifItem(collection).delete(id): string became union",
  "raft-kv Transaction.ifItem(collection).update(id): string became union",
  "raft-kv Transaction.ifItem(collection).getMany(ids): string became union",
  "raft-kv Queue: new required field get",
  'raft-kv ImportOptions.format: new member "consul"',
  'raft-kv ImportOptions.format: new member "etcd"',
  'raft-kv ImportOptions.format: new member "plain"',
  "raft-kv Admin: new required field indexes",
  "raft-kv Admin: new required field createIndex",
  "raft-kv Admin: new required field dropIndex",
  "raft-kv Admin: new required field queryIndex",
  "raft-kv Admin: new required field countIndex",
  "raft-kv Collection: new required field createIndexes",
  "raft-kv Collection: new required field getBy",
  "raft-kv Collection: new required field list",
  "raft-kv Collection: new required field count",
  'raft-kv ClientErrorCode: new member "INDEX_BUILDING"',
  'raft-kv ClientErrorCode: new member "INDEX_CONFLICT"',
  'raft-kv ClientErrorCode: new member "INDEX_FAILED"',
  'raft-kv ClientErrorCode: new member "NOT_INDEXABLE"',
  'raft-kv ClientErrorCode: new member "NO_SUCH_INDEX"',
  'raft-kv ClientErrorCode: new member "UNIQUE_VIOLATION"',
  'raft-kv ErrorCode: new member "INDEX_BUILDING"',
  'raft-kv ErrorCode: new member "INDEX_CONFLICT"',
  'raft-kv ErrorCode: new member "INDEX_FAILED"',
  'raft-kv ErrorCode: new member "NOT_INDEXABLE"',
  'raft-kv ErrorCode: new member "NO_SUCH_INDEX"',
  'raft-kv ErrorCode: new member "UNIQUE_VIOLATION"',
  "raft-kv Transaction.ifItem(collection): other type arguments",
  "raft-kv Transaction.putItem(collection): other type arguments",
  "raft-kv Transaction.deleteItem(collection): other type arguments",
];

test("The published declarations have not changed since the last release", () => {
  const [{ version }] = RELEASE_LIST;
  // This builds the package if it is older than the sources.
  serverScript();
  const released = loadDeclarations(join(RELEASES_FOLDER, version, DECLARATIONS_FILE));
  const changes = changesBetween(released, readPackage(ROOT));
  const unlisted = changes.filter((change) => !ACCEPTED.includes(change));
  const outdated = ACCEPTED.filter((change) => !changes.includes(change));
  assert.deepEqual({ unlisted, outdated }, { unlisted: [], outdated: [] });
});
