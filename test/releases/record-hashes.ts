/**
 * Writes `hashes.json` of a release: the state of each of its data directories and backups, as the
 * build of that release reads it with `recover` and `verify`.
 *
 *     npx tsx test/releases/record-hashes.ts RELEASE BUILD
 *
 * RELEASE is the name of its folder. The first build of 0.1.0 has neither command, so the second
 * build reads its directory.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Moment, momentSchema } from "./reported.ts";
import { backupOf, RELEASES_FOLDER, storedFilesOf } from "./stored-node.ts";

const [release, build] = process.argv.slice(2);
assert(release !== undefined && build !== undefined, "give a release and a build");
const command = async (words: readonly string[]): Promise<string> =>
  execFileSync(process.execPath, [build, ...words], { encoding: "utf8" });

const hashes: Record<string, Moment> = {};
for (const file of storedFilesOf(release)) {
  const home = mkdtempSync(join(tmpdir(), "raft-kv-record-"));
  const backup = await backupOf(`${release}/${file}`, home, (directory, to) => {
    return command(["recover", directory, to]);
  });
  hashes[file] = momentSchema.parse(JSON.parse(await command(["verify", backup, "-o", "json"])));
  rmSync(home, { recursive: true });
}
const path = join(RELEASES_FOLDER, release, "hashes.json");
writeFileSync(path, `${JSON.stringify(hashes, undefined, 2)}\n`);
