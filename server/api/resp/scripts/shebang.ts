/** The first line of a script, which can say what it needs: `#!lua flags=no-writes`. */

import type { ByteString } from "../../../kv/index.ts";
import { TextSet } from "../../../platform/text-map.ts";

export interface Heading {
  readonly isReadOnly: boolean;
  readonly program: ByteString;
}

const FLAGS = [
  "no-writes",
  "allow-oom",
  "allow-stale",
  "no-cluster",
  "allow-cross-slot-keys",
  // Upstash's flag permits scripts to run side by side. Here they never do.
  "allow-key-locking",
];

/** Returns an error if the shebang has an unknown part. */
export function shebangOf(text: ByteString): Heading | string {
  if (!text.startsWith("#!")) return { isReadOnly: false, program: text };
  const end = text.indexOf("\n");
  if (end === -1) return "ERR Invalid script shebang";
  const [engine = "", ...options] = text.slice(0, end).trim().split(/\s+/u);
  if (engine !== "#!lua") return `ERR Unexpected engine in script shebang: ${engine}`;
  const flags = new TextSet();
  for (const option of options) {
    if (!option.startsWith("flags=")) return `ERR Unknown lua shebang option: ${option}`;
    for (const flag of option.slice("flags=".length).split(",")) flags.add(flag);
  }
  const unknown = [...flags].find((flag) => flag !== "" && !FLAGS.includes(flag));
  if (unknown !== undefined) return `ERR Unexpected flag in script shebang: ${unknown}`;
  // The line break stays, so that errors name the right line.
  return { isReadOnly: flags.has("no-writes"), program: text.slice(end) };
}
