/**
 * Compares the declarations that the package publishes with those of the last release, which may be
 * a prerelease. test/meta/declarations/compare.ts says what counts as a change.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { changesBetween } from "../meta/declarations/compare.ts";
import { readPackage } from "../meta/declarations/read-package.ts";
import { DECLARATIONS_FILE, loadDeclarations } from "../meta/declarations/shapes.ts";
import { ROOT, serverScript } from "../real/support/cluster-process.ts";
import { RELEASES_FOLDER } from "./stored-node.ts";

/**
 * The intended changes since the last release, as the test prints them. CHANGELOG.md has the step
 * for each one that can break a program. A new release empties the list.
 */
const ACCEPTED: readonly string[] = [
  // There are no editions. "2027b" stays accepted, and does nothing.
  "raft-kv Edition: the type is no longer exported",
  "raft-kv/client Edition: the type is no longer exported",
  'raft-kv AnyEdition: union became "2027b"',
  'raft-kv/client AnyEdition: union became "2027b"',
  "raft-kv KvClientSettings.edition: lost member 2027",
  "raft-kv KvClientOptions.edition: lost member 2027",
  // Each type of options has taken in its twin.
  'raft-kv KvClientOptions.edition: new member "2027b"',
  "raft-kv CollectionOptions.serializer: new member false",
  // A trace names its database.
  "raft-kv CallTrace: new required field database",
  // A schedule's function may return the SKIP of either package.
  "raft-kv Queue.schedule(job)(): lost member unique symbol",
  "raft-kv Queue.schedule(job)(): new member symbol",
  // The types list all values that a node sends.
  'raft-kv ClusterMember.lacks: new member "flushes"',
  'raft-kv MembersResponse.obstacle: new member "no-commit"',
  'raft-kv TokenRole.may: new member "add"',
  "raft-kv Admin.createToken().roles.may: object became ReadonlyArray",
  // A condition takes numbers, and the array of a range has `more`.
  "raft-kv Transaction.if(operand): new member number",
  "raft-kv Transaction.if(operand): new member bigint",
  "raft-kv Transaction.range(): ReadonlyArray became intersection",
  // A computed delay needs no text.
  "raft-kv DelayedError(delay): new member { delayMs }",
  // These fields are always there.
  "raft-kv ImportProgress.unit: unit became required",
  "raft-kv ImportProgress.form: form became required",
  // The setting `legacy-errors` is gone, and no node serves below feature level 12.
  "raft-kv Admin.changeSettings(changes): lost field legacyErrors",
  "raft-kv ClusterSettings: lost field legacyErrors",
  'raft-kv Finding.adviceKind: new member "old-cluster"',
  "raft-kv/raft RaftNode: lost field limitTime",
];

test("The published declarations have not changed since the last release", () => {
  const changelog = readFileSync(join(ROOT, "CHANGELOG.md"), "utf8");
  const [release] =
    /(?<=^## )\d+\.\d+\.\d+(?:-.+)?$/mu.exec(changelog) ?? assert.fail("no release is named");
  // This builds the package if it is older than the sources.
  serverScript();
  const released = loadDeclarations(join(RELEASES_FOLDER, release, DECLARATIONS_FILE));
  const changes = changesBetween(released, readPackage(ROOT));
  const unlisted = changes.filter((change) => !ACCEPTED.includes(change));
  const outdated = ACCEPTED.filter((change) => !changes.includes(change));
  assert.deepEqual({ unlisted, outdated }, { unlisted: [], outdated: [] });
});
