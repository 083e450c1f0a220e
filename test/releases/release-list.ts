/** Reads releases.json, the only list of the releases. .ci/stages/releases.sh reads it, too. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import * as z from "zod";

const releaseSchema = z.strictObject({
  version: z.string(),
  /** The highest feature level of its clusters. */
  level: z.int(),
  /** A commit cannot name itself, so a release lacks this until the next version begins. */
  commit: z.string().optional(),
});
export type Release = Readonly<z.output<typeof releaseSchema>>;

/** The newest release is the first. */
export type ReleaseList = readonly [Release, ...Release[]];

export function parseReleases(text: string): ReleaseList {
  return z.tuple([releaseSchema], releaseSchema).parse(JSON.parse(text));
}

export const RELEASE_LIST = parseReleases(
  readFileSync(new URL("releases.json", import.meta.url), "utf8"),
);

/** The commit of the release that this build upgrades from. */
export const LAST_COMMIT =
  RELEASE_LIST.find(({ commit }) => commit !== undefined)?.commit ??
  assert.fail("no release has a commit");
