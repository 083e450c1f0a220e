/** Finds the files of the web pages that a node serves (http/pages.ts). */
import { readFileSync } from "node:fs";

/** They are next to the compiled command, and elsewhere for other bundles and the sources. */
const FOLDERS = ["./pages/", "../bin/pages/", "../../dist/bin/pages/", "../../../../bin/pages/"];

export function readPage(name: string): Uint8Array | undefined {
  for (const folder of FOLDERS) {
    try {
      return readFileSync(new URL(`${folder}${name}`, import.meta.url));
    } catch (error) {
      if (Object(error).code !== "ENOENT") throw error;
    }
  }
  return undefined;
}
