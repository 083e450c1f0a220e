/** How the options of the client commands are written. Their help texts are in commands.ts. */

export interface OptionSpelling {
  readonly type: "string" | "boolean";
  readonly short?: string;
  readonly multiple?: true;
  /** The placeholder for its value in a help text. */
  readonly value?: string;
  /** All allowed values. */
  readonly choices?: readonly string[];
}

/** An option means the same for every command. */
export const OPTIONS = {
  endpoint: { type: "string", short: "e", multiple: true, value: "ADDRESS" },
  output: { type: "string", short: "o", value: "FORMAT", choices: ["text", "json"] },
  timeout: { type: "string", value: "TIME" },
  "token-file": { type: "string", value: "FILE" },
  "tls-cert": { type: "string", value: "FILE" },
  "tls-key": { type: "string", value: "FILE" },
  "tls-ca": { type: "string", value: "FILE" },
  help: { type: "boolean", short: "h" },
  raw: { type: "boolean" },
  stale: { type: "boolean" },
  verify: { type: "boolean" },
  "min-revision": { type: "string", value: "N" },
  json: { type: "boolean" },
  ttl: { type: "string", value: "TIME" },
  lock: { type: "string", value: "NAME;TOKEN" },
  wait: { type: "string", value: "TIME" },
  "if-revision": { type: "string", value: "N" },
  "if-exists": { type: "boolean" },
  "if-absent": { type: "boolean" },
  prefix: { type: "boolean" },
  all: { type: "boolean" },
  revision: { type: "string", value: "N" },
  history: { type: "boolean" },
  keys: { type: "boolean" },
  count: { type: "boolean" },
  reverse: { type: "boolean" },
  limit: { type: "string", value: "N" },
  key: { type: "boolean" },
  from: { type: "string", value: "N" },
  snapshot: { type: "boolean" },
  after: { type: "string", value: "KEY" },
  to: { type: "string", value: "PLACE" },
  every: { type: "string", value: "TIME" },
  keep: { type: "string", value: "N" },
  journal: { type: "string", value: "TIME" },
  time: { type: "string", value: "TIME" },
  db: { type: "string", value: "N" },
  admin: { type: "boolean" },
  allow: { type: "string", multiple: true, value: "RIGHTS:PREFIX" },
  backup: { type: "boolean" },
  role: { type: "string", multiple: true, value: "NAME" },
  "max-bytes": { type: "string", value: "SIZE" },
  evict: { type: "string", value: "POLICY" },
  "max-keys": { type: "string", value: "N" },
  "warn-bytes": { type: "string", value: "SIZE" },
  "warn-keys": { type: "string", value: "N" },
  "max-requests": { type: "string", value: "N" },
  "max-watches": { type: "string", value: "N" },
  off: { type: "boolean" },
  redrive: { type: "boolean" },
  promote: { type: "boolean" },
  empty: { type: "boolean" },
  id: { type: "string", multiple: true, value: "ID" },
  jobs: { type: "string", value: "STATE", choices: ["waiting", "delayed", "claimed", "dead"] },
  "dead-letter": { type: "string", value: "NAME" },
  observer: { type: "boolean" },
  "dry-run": { type: "boolean" },
  existing: { type: "string", value: "HOW", choices: ["refuse", "skip", "overwrite"] },
  fast: { type: "boolean" },
  collections: { type: "boolean" },
  "strings-only": { type: "boolean" },
  database: { type: "string", value: "N" },
  "skip-unsupported": { type: "boolean" },
} as const satisfies Record<string, OptionSpelling>;
