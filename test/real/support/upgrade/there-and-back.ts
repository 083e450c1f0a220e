/**
 * Follows an operator who tries a new version on one node after another, goes back with all of
 * them, upgrades again and finishes the upgrade. Then the older version must refuse to start.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Journey } from "../../runs/grow/journey.ts";
import { PATIENCE_MS, until } from "../cluster-process.ts";
import { complains } from "../troubles/causes.ts";
import { buildNextVersion, NEXT_LEVEL, NEXT_VERSION } from "./next-version.ts";

const REFUSAL = new RegExp(
  `the cluster is at feature level ${NEXT_LEVEL}, this build understands ${NEXT_LEVEL - 1}`,
  "u",
);

export async function thereAndBack(journey: Journey, directory: string): Promise<void> {
  const { machines, kv } = journey;
  const next = await buildNextVersion(directory);
  while (journey.ids.length < 3) await journey.add();
  const [first = 0, ...others] = journey.ids;

  await journey.exchange(first, next);
  const begun = { level: NEXT_LEVEL - 1, next: NEXT_LEVEL };
  await waits(journey, { ...begun, waitsFor: others });
  await assert.rejects(kv.members.finishUpgrade(), { code: "UNSAFE_CHANGE" });
  await complains(machines.endpoints, "versions");
  for (const id of others) await journey.exchange(id, next);
  await complains(machines.endpoints, "upgrade");
  await waits(journey, { ...begun, waitsFor: [] });
  assert.deepEqual(await versions(journey), [NEXT_VERSION]);

  for (const id of journey.ids) await journey.exchange(id, machines.script);
  await waits(journey, undefined);
  for (const id of journey.ids) await journey.exchange(id, next);

  const dry = await kv.members.finishUpgrade({ dryRun: true });
  assert.equal(dry.changed, true);
  await waits(journey, { ...begun, waitsFor: [] });
  assert.equal((await kv.members.finishUpgrade()).changed, true);
  assert.equal((await kv.members.finishUpgrade()).changed, false);
  await waits(journey, undefined);
  // The older version is stopped by an entry in the log, and later by a snapshot.
  await refusesOlder(journey, first);
  await journey.exchange(first, next);
  await hasNewSnapshot(journey, first);
  await refusesOlder(journey, first);
  await journey.exchange(first, next);
  await refusesBackup(journey, next, directory);
}

/** Waits until every node reports this state of the upgrade. */
async function waits(journey: Journey, wanted: object | undefined): Promise<void> {
  const what = `all nodes say of the upgrade: ${JSON.stringify(wanted)}`;
  await until({ what, limitMs: PATIENCE_MS }, async () => {
    const texts = new Set((await journey.statuses()).map(({ upgrade }) => JSON.stringify(upgrade)));
    return (texts.size === 1 && texts.has(JSON.stringify(wanted))) || undefined;
  });
}

async function versions(journey: Journey): Promise<readonly string[]> {
  return [...new Set((await journey.statuses()).map(({ version }) => version))];
}

/** Waits for a snapshot that contains all current data. */
async function hasNewSnapshot(journey: Journey, id: number): Promise<void> {
  const { lastApplied } = await journey.machines.status(journey.placeOf(id));
  // The clients must first write hundreds of entries.
  await until({ what: `node ${id} takes a snapshot`, limitMs: 6 * PATIENCE_MS }, async () => {
    const { snapshotIndex } = await journey.machines.status(journey.placeOf(id));
    return snapshotIndex >= lastApplied || undefined;
  });
}

/** An older cluster must refuse to start from a backup of the newer version. */
async function refusesBackup(journey: Journey, next: string, directory: string): Promise<void> {
  const file = join(directory, "backup");
  const run = (script: string, ...args: readonly string[]) =>
    promisify(execFile)(process.execPath, [script, ...args]);
  await run(next, "backup", file, "-e", journey.machines.endpoints.join());
  await run(next, "verify", file);
  await assert.rejects(run(journey.machines.script, "verify", file), { stderr: REFUSAL });
}

async function refusesOlder(journey: Journey, id: number): Promise<void> {
  const { machines } = journey;
  const { code, lastWords } = await journey.endsWith(id, machines.script);
  assert.equal(code, 1, lastWords);
  assert.match(lastWords, REFUSAL);
}
