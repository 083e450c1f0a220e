/**
 * The process that begins all calls of a burst at once, which blocks its event loop. It uses the
 * compiled client of the nodes' build, and answers each message when its burst has ended.
 */
import { pathToFileURL } from "node:url";
import * as z from "zod";
import type * as Client from "../../../../clients/index.ts";

/** So many values of 4 KiB fit into the state of a small node. */
const KEYS = 10_000;

const burstSchema = z.object({ call: z.enum(["put", "get"]), calls: z.int(), bytes: z.int() });
export type Burst = Readonly<z.infer<typeof burstSchema>>;

export interface Outcome {
  /** How long it took to begin all calls. Their time limits run meanwhile. */
  readonly beginMs: number;
  readonly failures: readonly string[];
}

const [script = "", endpoints = ""] = process.argv.slice(2);
const { KvClient }: typeof Client = await import(
  new URL("../clients/index.js", pathToFileURL(script)).href
);
const kv = new KvClient({ endpoints });

async function run({ call, calls, bytes }: Burst): Promise<Outcome> {
  const values = Array.from({ length: KEYS }, (_, key) => `${key}`.padEnd(bytes, "."));
  const one = async (_: unknown, at: number): Promise<void> => {
    const key = `burst/${at % KEYS}`;
    const value = values[at % KEYS] ?? "";
    if (call === "put") await kv.put(key, value);
    else if ((await kv.get(key))?.value !== value) throw new Error(`${key} has a wrong value`);
  };
  const fromMs = performance.now();
  const begun = Promise.allSettled(Array.from({ length: calls }, one));
  const beginMs = performance.now() - fromMs;
  const failures = (await begun).flatMap((result) =>
    result.status === "rejected" ? `${result.reason}` : [],
  );
  return { beginMs, failures };
}

process.on("message", async (burst) => process.send?.(await run(burstSchema.parse(burst))));
process.on("disconnect", () => process.exit());
process.send?.("ready");
