/**
 * One zod schema as the table of a command's options. Each field is a flag, an environment variable
 * and a key of the config file, all derived from its name; its `meta` names the
 * value (`title`, none for a switch) and what it does (`description`). The help text reads the same
 * table, so the two cannot drift apart.
 *
 * - A flag beats the environment, which beats the file. An empty variable counts as unset.
 * - A name nobody knows is an error that names it, never ignored.
 * - All problems are reported at once.
 *
 * It knows two options by name: `config`, the file to read, and the variable of `token`.
 */
import * as z from "zod";
import { nearest } from "../../../clients/encoding/nearest.ts";

export type OptionSchema = z.ZodObject<Readonly<Record<string, z.ZodType>>>;

export interface Option {
  /** As it stands in the config file: `electionTimeoutMs`. */
  readonly key: string;
  /** `--election-timeout-ms`. */
  readonly flag: string;
  /** `RAFT_KV_ELECTION_TIMEOUT_MS`. */
  readonly variable: string;
  /** The word for the value in a help text; undefined for a switch. */
  readonly placeholder: string | undefined;
  readonly help: string;
  readonly schema: z.ZodType;
}

/** Where settings come from; handed in, so that a test needs no process and no file. */
export interface OptionSources {
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly readFile: (path: string) => string;
}

export interface OptionRules {
  readonly command: string;
  /** Short spellings of flags: `-n` for `--nodes`. */
  readonly short?: ReadonlyMap<string, string>;
  /** Other names for keys of the config file. */
  readonly fileAliases?: ReadonlyMap<string, string>;
  /** Keys of the config file and variables that belong to other commands: passed over. */
  readonly foreign?: OptionSchema;
  /** Where flags of `foreign` belong. */
  readonly foreignPlace?: (flag: string) => string;
}

/** The process was started with settings it cannot use. `message` is all a person needs. */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
  readonly code = "bad-config";
  readonly exitCode = 2;
  readonly problems: readonly string[];

  constructor(command: string, problems: readonly string[]) {
    const lines = problems.map((problem) => `  ${problem}`);
    super(
      [
        `raft-kv ${command}: cannot start with these settings:`,
        ...lines,
        `\`raft-kv ${command} --help\` lists all options.`,
      ].join("\n"),
    );
    this.problems = problems;
  }
}

const VARIABLE_PREFIX = "RAFT_KV_";
/**
 * Variables by which a container learns of its neighbours. Kubernetes sets them for each Service
 * and `docker --link` for each link, so that a Service named raft-kv brings RAFT_KV_SERVICE_HOST
 * and RAFT_KV_PORT=tcp://10.0.0.1:8001. They are no settings of ours.
 */
const NEIGHBOUR_VARIABLES: readonly { readonly name: RegExp; readonly value: RegExp }[] = [
  { name: /_SERVICE_(?:HOST|PORT(?:_\w+)?)$/u, value: /./u },
  { name: /_PORT$/u, value: /^(?:tcp|udp|sctp):\/\//u },
  { name: /_PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?$/u, value: /./u },
  { name: /_NAME$/u, value: /^\//u },
  { name: /^RAFT_KV(?:_\w+)?_ENV_/u, value: /./u },
];
/** What the client commands read or set (see their help); it is no mistake here. */
const CLIENT_VARIABLES = [
  "RAFT_KV_ENDPOINTS",
  "RAFT_KV_OUTPUT",
  "RAFT_KV_TIMEOUT_MS",
  "RAFT_KV_LOCK",
  "RAFT_KV_HISTORY",
  "RAFT_KV_CLIENT_CERT",
  "RAFT_KV_CLIENT_KEY",
  "RAFT_KV_CLIENT_CA",
];
/**
 * Stray characters from an env file, such as a line break. They are refused rather than removed: a
 * node that was started so has its data in a directory of that name, and would start empty in
 * another one.
 */
const LEFTOVERS: readonly (readonly [RegExp, string])[] = [
  [/[\r\n]$/u, "ends with a line break; its file may have Windows line endings"],
  [
    /^(["']).*\1$/su,
    "must not be in quotes, which `docker --env-file` and others do not take away",
  ],
  [/\p{Cc}/u, "has an invisible character; in JSON, write each backslash twice"],
];

/**
 * It names the cluster here, and is a client's token for the client commands. Who has exported his
 * token and starts a node in the same shell would else begin, or look for, another cluster.
 */
const CLIENT_TOKEN_VARIABLE = "RAFT_KV_TOKEN";
const CLIENT_TOKEN = /^rkv_[\w-]{43}$/u;

export function optionsOf(schema: OptionSchema): readonly Option[] {
  return Object.entries(schema.shape).map(([key, field]) => {
    const words = key.replace(/[A-Z]/gu, (letter) => `-${letter.toLowerCase()}`);
    const meta = field.meta();
    return {
      key,
      flag: `--${words}`,
      variable: VARIABLE_PREFIX + words.replaceAll("-", "_").toUpperCase(),
      placeholder: meta?.title,
      help: meta?.description ?? "",
      schema: field,
    };
  });
}

export function asksForHelp(args: readonly string[]): boolean {
  return args.includes("--help") || args.includes("-h");
}

export interface Parsed<Options> {
  readonly options: Options;
  /** What was given and has no effect. */
  readonly warnings: readonly string[];
  /** The settings that a flag or a variable took precedence over. Their values are unchecked. */
  readonly overridden: readonly OverriddenSetting[];
  /** The keys of the options that were given as flags. */
  readonly flagged: readonly string[];
}

/** Gathers, merges and checks; throws a `ConfigError` with everything that is wrong. */
export function parseOptions<Schema extends OptionSchema>(
  schema: Schema,
  sources: OptionSources,
  rules: OptionRules,
): Parsed<z.output<Schema>> {
  const gathering = new Gathering(optionsOf(schema), rules);
  gathering.takeFlags(sources.args);
  const flagged = Object.keys(gathering.values());
  gathering.takeEnvironment(sources.environment);
  gathering.takeFile(sources.readFile);
  gathering.refuseLeftovers();
  const parsed = schema.safeParse(gathering.values());
  // A set: two checks of one value may complain in the same words.
  const problems = new Set(gathering.problems);
  for (const issue of parsed.error?.issues ?? []) {
    const problem = gathering.describe(issue);
    if (problem !== undefined) problems.add(problem);
  }
  if (!parsed.success || problems.size > 0) throw new ConfigError(rules.command, [...problems]);
  const { warnings, overridden } = gathering;
  return { options: parsed.data, warnings, overridden, flagged };
}

interface Setting {
  readonly value: unknown;
  /** Where it was found, as a person would look for it. */
  readonly origin: string;
}

export interface OverriddenSetting extends Setting {
  readonly key: string;
  /** The origin of the setting that counts instead. */
  readonly overriddenBy: string;
}

class Gathering {
  readonly overridden: OverriddenSetting[] = [];
  readonly problems: string[] = [];
  readonly warnings: string[] = [];
  readonly #options: readonly Option[];
  readonly #rules: OptionRules;
  readonly #settings = new Map<string, Setting>();
  readonly #refused = new Set<string>();
  /** What seems to be missing may stand in a file that could not be read. */
  #isFileUnread = false;

  constructor(options: readonly Option[], rules: OptionRules) {
    this.#options = options;
    this.#rules = rules;
  }

  takeFlags(args: readonly string[]): void {
    let position = 0;
    while (position < args.length) {
      const arg = args[position] ?? "";
      position += 1;
      const [typed = "", inline] = splitOnce(arg, "=");
      const option = this.#optionOfFlag(this.#rules.short?.get(typed) ?? typed);
      if (option === undefined) {
        this.problems.push(
          arg.startsWith("-") ? this.#unknownFlag(typed) : `unexpected argument "${arg}"`,
        );
        // What follows an unknown flag is most likely its value; one complaint is enough.
        if (inline === undefined && !(args[position] ?? "-").startsWith("-")) position += 1;
        continue;
      }
      const isSwitch = option.placeholder === undefined;
      const value = inline ?? (isSwitch ? "true" : args[position]);
      if (inline === undefined && !isSwitch) position += 1;
      if (value === undefined) this.problems.push(`${option.flag} needs a value`);
      else if (this.#settings.has(option.key)) this.problems.push(`${option.flag} is given twice`);
      else this.#settings.set(option.key, { value, origin: option.flag });
    }
  }

  takeEnvironment(environment: OptionSources["environment"]): void {
    const own = new Map(this.#options.map(({ variable, key }) => [variable, key]));
    const foreign = new Set(CLIENT_VARIABLES);
    for (const { variable } of this.#foreignOptions()) foreign.add(variable);
    for (const [name, value] of Object.entries(environment)) {
      if (!name.startsWith(VARIABLE_PREFIX) || value === undefined || value === "") continue;
      if (name === CLIENT_TOKEN_VARIABLE && CLIENT_TOKEN.test(value)) continue;
      const key = own.get(name);
      if (key !== undefined) this.#setUnlessSet(key, { value, origin: name });
      else if (!foreign.has(name) && !describesNeighbour(name, value)) {
        // It may be for another version, or for a program that this one is started by.
        const guess = suggestion(name, [...own.keys()]);
        this.warnings.push(`unknown environment variable ${name}${guess}`);
      }
    }
  }

  takeFile(readFile: OptionSources["readFile"]): void {
    const path = this.#settings.get("config")?.value;
    if (typeof path !== "string") return;
    const content = this.#readObject(path, readFile);
    const own = new Set(this.#options.map(({ key }) => key).filter((key) => key !== "config"));
    const foreign = new Set(this.#foreignOptions().map(({ key }) => key));
    const taken = new Set<string>();
    for (const [name, value] of content) {
      const key = this.#rules.fileAliases?.get(name) ?? name;
      const origin = `"${name}" in ${path}`;
      if (!own.has(key)) {
        if (foreign.has(key)) continue;
        const names = [...own, ...(this.#rules.fileAliases?.keys() ?? [])];
        this.problems.push(`unknown key ${origin}${suggestion(name, names)}`);
      } else if (taken.has(key)) {
        this.problems.push(`${origin} sets the same option as another key`);
      } else {
        taken.add(key);
        this.#setUnlessSet(key, { value, origin });
      }
    }
  }

  refuseLeftovers(): void {
    for (const [key, { value, origin }] of this.#settings) {
      const text = typeof value === "string" ? value : "";
      const [, why] = LEFTOVERS.find(([pattern]) => pattern.test(text)) ?? [];
      if (why === undefined) continue;
      this.problems.push(`${origin} (given ${JSON.stringify(text)}) ${why}`);
      this.#refused.add(key);
    }
  }

  values(): Readonly<Record<string, unknown>> {
    return Object.fromEntries([...this.#settings].map(([key, { value }]) => [key, value]));
  }

  /** One issue of the schema in terms of what was typed; undefined when it may not be one. */
  describe(issue: z.core.$ZodIssue): string | undefined {
    const option = this.#options.find(({ key }) => key === issue.path[0]);
    if (option === undefined) return issue.message;
    if (this.#refused.has(option.key)) return undefined;
    const setting = this.#settings.get(option.key);
    if (setting === undefined) {
      if (this.#isFileUnread) return undefined;
      return `${option.flag} ${option.placeholder ?? ""} is missing (or ${option.variable})`;
    }
    const inside = issue.path.slice(1).map((part) => `[${String(part)}]`);
    const given = typeof setting.value === "string" ? ` (given "${setting.value}")` : "";
    return `${setting.origin}${inside.join("")}${given}: ${issue.message}`;
  }

  #unknownFlag(typed: string): string {
    const { foreignPlace } = this.#rules;
    const isForeign = this.#foreignOptions().some(({ flag }) => flag === typed);
    if (isForeign && foreignPlace !== undefined) return foreignPlace(typed);
    const flags = this.#options.map(({ flag }) => flag);
    return `unknown flag ${typed}${suggestion(typed, flags)}`;
  }

  #optionOfFlag(flag: string): Option | undefined {
    return this.#options.find((option) => option.flag === flag);
  }

  #foreignOptions(): readonly Option[] {
    return this.#rules.foreign === undefined ? [] : optionsOf(this.#rules.foreign);
  }

  #setUnlessSet(key: string, setting: Setting): void {
    const earlier = this.#settings.get(key);
    if (earlier === undefined) this.#settings.set(key, setting);
    else this.overridden.push({ ...setting, key, overriddenBy: earlier.origin });
  }

  #readObject(path: string, readFile: OptionSources["readFile"]): readonly [string, unknown][] {
    try {
      // Editors on Windows put a mark in front, which is no part of JSON.
      const text = readFile(path).replace(/^\uFEFF/u, "");
      // Two bytes for each letter, as Windows PowerShell writes files.
      if (text.includes("\0")) throw new Error("it is UTF-16 and must be UTF-8");
      const content = z.record(z.string(), z.unknown()).safeParse(JSON.parse(text));
      if (content.success) return Object.entries(content.data);
      this.problems.push(`${path}: must contain one JSON object`);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      const advice = reason.includes("escape") ? "; write each backslash twice" : "";
      this.problems.push(`cannot read ${path}: ${reason}${advice}`);
    }
    this.#isFileUnread = true;
    return [];
  }
}

function describesNeighbour(name: string, value: string): boolean {
  return NEIGHBOUR_VARIABLES.some((known) => known.name.test(name) && known.value.test(value));
}

/** What etcd, Consul and others call so. The first that a command has is meant. */
const ELSEWHERE: Readonly<Record<string, readonly string[]>> = {
  "--port": ["--listen", "--base-port"],
  "--bind": ["--listen"],
  "--name": ["--id"],
  "--initial-cluster": ["--cluster"],
  "--listen-peer-urls": ["--peer-listen"],
  "--heartbeat-interval": ["--heartbeat-ms"],
};

function suggestion(typed: string, known: readonly string[]): string {
  const meant = Object.hasOwn(ELSEWHERE, typed) ? ELSEWHERE[typed] : undefined;
  const guess = meant?.find((name) => known.includes(name)) ?? nearest(typed, known);
  return guess === undefined ? "" : `; did you mean ${guess}?`;
}

function splitOnce(text: string, separator: string): readonly [string, string | undefined] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
}
