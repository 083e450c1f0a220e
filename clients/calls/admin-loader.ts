/** Loads the requests behind `kv.admin`, `kv.members` and backups on demand. */

import { UNGUARDED } from "../encoding/arguments.ts";
import type { CallOptions } from "../options.ts";

let loaded: typeof import("./admin-calls.ts") | undefined;

/** Few pages need these calls. Once they are loaded, no call waits for the event loop. */
export async function adminCalls(): Promise<typeof import("./admin-calls.ts")> {
  loaded ??= await import("./admin-calls.ts");
  return loaded;
}

/** Returns a checked copy, since the caller may change its object while the calls load. */
export function copyOf(options: CallOptions, method: string): CallOptions {
  const { signal, timeoutMs, timeout } = UNGUARDED.check(options, method);
  return { signal, timeoutMs, timeout };
}
