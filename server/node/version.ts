/** The version of this software, as package.json has it. */
import { readFileSync } from "node:fs";
import * as z from "zod";

const schema = z.object({ version: z.string() });

/** The build defines this for the entries that programs embed, and may bundle again. */
declare const PACKAGE_VERSION: string | undefined;

export function readVersion(): string {
  if (typeof PACKAGE_VERSION === "string") return PACKAGE_VERSION;
  try {
    // The path is the same from the sources and from the compiled command.
    const text = readFileSync(new URL("../../package.json", import.meta.url), "utf8");
    return schema.parse(JSON.parse(text)).version;
  } catch (error) {
    if (Object(error).code !== "ENOENT") throw error;
    return "unknown";
  }
}
