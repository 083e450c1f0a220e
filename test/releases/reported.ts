/** What the build of a release has reported about its own data, and the files that keep this. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod";
import { FEATURE_LEVEL_MAX } from "../../server/kv/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../server/platform/features.ts";
import { outputOf } from "./commands.ts";
import { type AskRedis, withRedis } from "./protocols.ts";
import { foldersWith, RELEASES_FOLDER } from "./stored-node.ts";

/** A state after the entry with this index. */
export const momentSchema = z.object({
  index: z.int(),
  revision: z.int(),
  featureLevel: z.int(),
  hash: z.object({ version: z.int(), value: z.string() }),
});
export type Moment = z.output<typeof momentSchema>;

/** The file `hashes.json` has the states of a release's directories and backups, by their paths. */
export function hashesOf(release: string): Readonly<Record<string, Moment>> {
  return z.record(z.string(), momentSchema).parse(jsonIn(`${release}/hashes.json`));
}

export function directoryHashOf(folder: string): Moment | undefined {
  const [release = "", name] = folder.split("/");
  return hashesOf(release)[`${name}/node1.tar.gz`];
}

/** A start raises this directory's level to the lowest that is served, and not to the newest. */
export function leavesUpgradeUnfinished(folder: string): boolean {
  const level = directoryHashOf(folder)?.featureLevel ?? 0;
  return Math.max(level, LOWEST_SERVED_LEVEL) < FEATURE_LEVEL_MAX;
}

/** Reads a whole backup with the current sources. */
export async function verified(backup: string): Promise<Moment> {
  return momentSchema.parse(JSON.parse(await outputOf(["verify", backup, "-o", "json"])));
}

const contentsSchema = z.object({
  /** The type, value and kind of expiry of each plain key. An export has all that lack a lease. */
  values: z.record(z.string(), z.string()),
  /** The revision, first revision and version of each plain key. */
  versions: z.record(z.string(), z.string()),
  /** The replies to the reads of the collections. */
  collections: z.record(z.string(), z.string()),
});
export type Contents = z.output<typeof contentsSchema>;

const reportedSchema = z.object({
  /** The states that the running node had on its way, the last one at its end. */
  moments: z.array(momentSchema),
  contents: contentsSchema,
});
export type Reported = z.output<typeof reportedSchema>;

/** The folders that record-data.ts wrote. */
export const RECORDED = foldersWith("reported.json");

/** The directories for which the disk engine fills a new file, with the event that a start logs. */
export const WITHOUT_USABLE_ENGINE: Readonly<Record<string, string>> = {
  // This build had no engines.
  "754346d/formats": '"leading"',
  // The file of this build has no checksums, so every later release passes it over.
  "8e742f3/formats": '"engine-refilled"',
};

export function reportedIn(folder: string): Reported {
  return reportedSchema.parse(jsonIn(`${folder}/reported.json`));
}

function jsonIn(path: string): unknown {
  return JSON.parse(readFileSync(join(RELEASES_FOLDER, path), "utf8"));
}

const pageSchema = z.object({
  items: z.array(
    z.object({
      key: z.string(),
      type: z.string(),
      value: z.unknown(),
      revision: z.int(),
      createRevision: z.int(),
      version: z.int(),
      ttlMs: z.number().optional(),
      lease: z.unknown().optional(),
    }),
  ),
});

/** Release 0.2.0 had collections, but could not export them. */
export const LEVEL_WITHOUT_EXPORTED_COLLECTIONS = 5;

/** Marks the values that no export has. */
export const LEASED = " with a lease";

/** Lists the plain keys of these databases. `query` is added to each request. */
export async function plainContents(
  url: string,
  databases: readonly number[],
  query = "",
): Promise<Omit<Contents, "collections">> {
  const values: Record<string, string> = {};
  const versions: Record<string, string> = {};
  for (const database of databases) {
    const target = `/v1/kv?limit=10000${database === 0 ? "" : `&db=${database}`}${query}`;
    const { items } = pageSchema.parse(await (await fetch(url + target)).json());
    for (const { key, type, value, ttlMs, lease, ...numbers } of items) {
      const name = `${database} ${shortened(key)}`;
      const expiry = ttlMs === undefined ? "" : " that expires";
      const end = lease === undefined ? expiry : LEASED;
      values[name] = `${type} ${shortened(JSON.stringify(value))}${end}`;
      versions[name] = `${numbers.revision} ${numbers.createRevision} ${numbers.version}`;
    }
  }
  return { values, versions };
}

/**
 * Returns the replies to these reads. A read is a Redis command after the number of its database,
 * or a path with the fields of its response that count.
 */
export function repliesTo(
  url: string,
  redis: string,
  reads: readonly string[],
): Promise<Contents["collections"]> {
  return withRedis(redis, async (ask) => {
    const replies: Record<string, string> = {};
    for (const read of reads) {
      replies[read] = await (read.startsWith("/") ? fieldsAt(url, read) : replyTo(ask, read));
    }
    return replies;
  });
}

async function fieldsAt(url: string, read: string): Promise<string> {
  const [path, ...names] = read.split(" ");
  const fields = Object(await (await fetch(`${url}${path}`)).json());
  return JSON.stringify(names.map((name) => fields[name]));
}

async function replyTo(ask: AskRedis, command: string): Promise<string> {
  const [database, name, ...words] = command.split(" ");
  await ask(`SELECT ${database}`);
  const reply = await ask([name, ...words].join(" "));
  // The remaining time differs between runs.
  return shortened(name === "TTL" || name === "HTTL" ? reply.replace(/:\d+/gu, ":left") : reply);
}

const SHOWN_MAX = 100;

function shortened(text: string): string {
  if (text.length <= SHOWN_MAX) return text;
  const digest = createHash("sha256").update(text).digest("hex").slice(0, 16);
  return `${text.slice(0, 30)}… ${digest}`;
}
