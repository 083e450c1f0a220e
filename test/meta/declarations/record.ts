/**
 * Records the published declarations of a release in its folder of test/releases/:
 *
 *     npx tsx test/meta/declarations/record.ts PACKAGE FOLDER
 *
 * PACKAGE is the built checkout of the release.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { readPackage } from "./read-package.ts";
import { DECLARATIONS_FILE, saveDeclarations } from "./shapes.ts";

const [built, folder] = process.argv.slice(2);
assert(built !== undefined && folder !== undefined, "give a built package and a folder");
saveDeclarations(join(folder, DECLARATIONS_FILE), readPackage(built));
