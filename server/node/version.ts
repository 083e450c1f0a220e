/** The version of this software, as package.json has it. */
import { readFileSync } from "node:fs";
import * as z from "zod";

const schema = z.object({ version: z.string() });

/** Seen from the sources, from the compiled command, and from what others build into programs. */
const PLACES = ["../../package.json", "../../../../../package.json"];

export function readVersion(): string {
  for (const path of PLACES) {
    try {
      const text = readFileSync(new URL(path, import.meta.url), "utf8");
      return schema.parse(JSON.parse(text)).version;
    } catch (error) {
      if (Object(error).code !== "ENOENT") throw error;
    }
  }
  return "unknown";
}
