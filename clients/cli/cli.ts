/**
 * The client on a command line: `raft-kv get`, `put` and the others. It runs commands and reports
 * their errors.
 */
import { systemClock } from "../clock.ts";
import { InvalidArgumentError, KvClientError } from "../errors.ts";
import { KvClient } from "../kv-client.ts";
import { parseEndpoints } from "../transport/endpoint.ts";
import { checkUsage, parse, UsageError, type Values, wholeNumber } from "./arguments.ts";
import { backup, rewind, verify } from "./backup.ts";
import { exportKeys, importKeys } from "./bulk.ts";
import { fetchWithCertificates } from "./certificates.ts";
import { clients, slowlog } from "./clients.ts";
import { COMMANDS, type CommandName, commandFirst, isClientCommand, usageOf } from "./commands.ts";
import { completion } from "./completion.ts";
import { type ClientIo, type Complaint, type Context, complain, EXIT, say } from "./context.ts";
import { type DiagnosisPorts, diagnose } from "./diagnosis.ts";
import { doctor, whyStalled } from "./doctor.ts";
import { timeMs } from "./durations.ts";
import { globalFetch, ownFetch } from "./fetches.ts";
import { commandMeant, optionMeant } from "./habits.ts";
import { helpText } from "./help.ts";
import { index } from "./indexes.ts";
import { member, transfer } from "./members.ts";
import { OutputError, write } from "./output.ts";
import { diff, undo } from "./past.ts";
import { starsIn } from "./patterns.ts";
import { queue } from "./queue.ts";
import { get, list, status, watch } from "./reading.ts";
import { tellingOfRefusals } from "./refusals.ts";
import { quota, settings } from "./settings.ts";
import { shell } from "./shell/shell.ts";
import { role, token, tokenOf } from "./tokens.ts";
import { upgrade } from "./upgrade.ts";
import { del, lock, put, txn } from "./writing.ts";

export { commandFirst, isClientCommand } from "./commands.ts";
export type { ClientIo } from "./context.ts";

type Run = (context: Context, positionals: readonly string[], values: Values) => Promise<number>;

const RUNS: Readonly<Record<CommandName, Run>> = {
  get,
  put,
  del,
  list,
  txn,
  watch,
  lock,
  status,
  doctor,
  completion,
  diff,
  undo,
  backup,
  rewind,
  verify,
  token,
  role,
  queue,
  index,
  quota,
  settings,
  member,
  transfer,
  upgrade,
  clients,
  slowlog,
  export: exportKeys,
  import: importKeys,
  shell: (context) =>
    shell(context, (words, io, signal) => execute(words, io, { ...context, signal })),
};

/** With one of these, a command in the shell needs its own client. */
const CONNECTING = ["endpoint", "timeout", "token-file", "tls-cert", "tls-key", "tls-ca"] as const;
const TIMEOUT_MS = 5_000;
/** Commands that report the state of each address, or that must print nothing else. */
const TELLING: ReadonlySet<string> = new Set(["status", "doctor", "shell", "completion"]);
/** Errors that occur if the endpoint is not a node. */
const MISUNDERSTANDINGS: ReadonlySet<string> = new Set(["UNEXPECTED_RESPONSE", "TIMEOUT"]);
const DEFAULT_ENDPOINTS = ["127.0.0.1:8001", "127.0.0.1:8002", "127.0.0.1:8003"];
const NOT_KNOWN = "It is not known whether this was done. Check before you repeat it.";

/** The client commands, for the main help text. */
export function clientCommands(): { readonly usage: string; readonly summary: string }[] {
  return Object.keys(COMMANDS)
    .filter(isClientCommand)
    .map((name) => ({ usage: usageOf(name), summary: COMMANDS[name].summary }));
}

/** `argv` begins with the command's name. Resolves with the exit code and never rejects. */
export function runClientCommand(argv: readonly string[], io: ClientIo): Promise<number> {
  return execute(argv, io, undefined);
}

/**
 * `words` begin with the unknown command, and `others` are commands of the program around this one.
 */
export function noSuchCommand(words: readonly string[], others: readonly string[] = []): string {
  const [typed = ""] = words;
  if (typed.startsWith("-")) {
    const option = optionMeant(words.find(isClientCommand) ?? "status", typed);
    return `there is no option ${typed}; ${option === undefined ? "see raft-kv --help" : `use ${option}`}`;
  }
  const meant = commandMeant(words, others);
  const advice = meant === undefined ? "see raft-kv --help" : `use raft-kv ${meant}`;
  return `there is no command "${typed}"; ${advice}`;
}

/** `shell` is the context of the shell in which the command was typed. */
async function execute(
  argv: readonly string[],
  io: ClientIo,
  shell: Context | undefined,
): Promise<number> {
  let context: Context | undefined;
  try {
    const [name = "", ...args] = commandFirst(argv);
    if (!isClientCommand(name)) throw new UsageError(noSuchCommand([name, ...args]));
    if (name === "shell" && shell !== undefined)
      throw new UsageError("the shell is already running");
    const { values, positionals } = parse(name, args);
    if (values.help) {
      await write(io.stdout, helpText(name));
      return EXIT.ok;
    }
    checkUsage(name, positionals, values);
    context = await openContext(name, values, io, shell);
    const stars = context.isJson ? [] : starsIn(name, positionals, values);
    for (const sentence of stars) await say(io, sentence);
    return await RUNS[name](context, positionals, values);
  } catch (error) {
    return await explain(error, io, context ?? shell);
  } finally {
    if (context?.client !== shell?.client) await context?.client.close();
  }
}

async function openContext(
  name: CommandName,
  values: Values,
  io: ClientIo,
  shell: Context | undefined,
): Promise<Context> {
  const output = values.output ?? (io.env["RAFT_KV_OUTPUT"] || "text");
  if (output !== "text" && output !== "json") {
    throw new UsageError(`--output must be text or json, not ${output}`);
  }
  const isJson = values.output === undefined && shell ? shell.isJson : output === "json";
  const db = wholeNumber("db", values.db);
  const inDatabase = (client: KvClient) => (db === undefined ? client : client.database(db));
  const isSame = CONNECTING.every((option) => values[option] === undefined);
  if (shell !== undefined && isSame) {
    return { ...shell, client: inDatabase(shell.client), io, isJson };
  }
  const timeout = values.timeout ?? (io.env["RAFT_KV_TIMEOUT_MS"] || undefined);
  const timeoutMs = timeMs("timeout", timeout);
  const secure = (await fetchWithCertificates(values, io.env)) ?? shell?.ports.fetch;
  const ports: DiagnosisPorts = {
    fetch: io.ports?.fetch ?? secure ?? globalFetch,
    clock: io.ports?.clock ?? systemClock,
    devEndpoints: io.devEndpoints(),
  };
  const options = {
    ...io.ports,
    token: tokenOf(values, io.env),
    timeoutMs: timeoutMs ?? TIMEOUT_MS,
  };
  // A diagnosis keeps the global `fetch`, whose errors tell more about a strange server.
  const fetch = (ports.fetch === globalFetch && ownFetch(io.env)) || ports.fetch;
  const connect = (given: readonly string[]) => {
    const endpoints = parseEndpoints(given.join(), options.token !== undefined);
    const tell = () => {
      if (isJson || TELLING.has(name)) return;
      void say(io, `no node listens at ${endpoints.join(", ")}; trying again`);
    };
    const ask = tellingOfRefusals(fetch, endpoints, tell);
    return new KvClient({ ...options, endpoints, fetch: ask, json: "text" });
  };
  const named = shell && !values.endpoint ? shell.named : endpointsOf(values, io);
  return {
    client: inDatabase(connect(named)),
    named,
    connect,
    ports,
    io,
    isJson,
    timeoutMs,
    signal: shell?.signal,
  };
}

/** Returns the named endpoints, else the cluster that runs here, else the default ports. */
function endpointsOf({ endpoint }: Values, io: ClientIo): readonly string[] {
  const { env, devEndpoints, containerPorts } = io;
  if (endpoint !== undefined) return endpoint;
  const named = env["RAFT_KV_ENDPOINTS"];
  if (named) return [named];
  const running = devEndpoints();
  if (running.length > 0) return running;
  const open = containerPorts?.() ?? [];
  const own = DEFAULT_ENDPOINTS.filter((each) => open.some((port) => each.endsWith(`:${port}`)));
  return own.length > 0 ? own : DEFAULT_ENDPOINTS;
}

/**
 * The user has stopped the command, so it needs no message unless a write may have been applied.
 */
function wasStopped(error: unknown, context: Context | undefined): boolean {
  const isStopped = context?.signal?.aborted === true && error instanceof KvClientError;
  return isStopped && error.code === "ABORTED" && error.outcome === "not_applied";
}

/** Reports an error and the outcome of the command, and returns its exit code. */
async function explain(error: unknown, io: ClientIo, context: Context | undefined) {
  if (error instanceof OutputError && error.isReaderGone) return EXIT.ok;
  if (wasStopped(error, context)) return EXIT.ok;
  const isJson = context?.isJson ?? io.env["RAFT_KV_OUTPUT"] === "json";
  const message = `raft-kv: ${error instanceof Error ? error.message : String(error)}`;
  const fail = async (code: number, complaint: Omit<Complaint, "message">) => {
    await complain({ io, isJson }, { message, ...complaint });
    return code;
  };
  if (error instanceof OutputError) {
    return await fail(EXIT.output, { code: "OUTPUT_FAILED", outcome: "unknown" });
  }
  if (error instanceof UsageError || error instanceof InvalidArgumentError) {
    return await fail(EXIT.usage, { code: "INVALID_ARGUMENT", outcome: "not_applied" });
  }
  if (!(error instanceof KvClientError)) {
    return await fail(EXIT.unknown, { code: "INTERNAL", outcome: "unknown", advice: [NOT_KNOWN] });
  }
  const { code, outcome } = error;
  const found =
    context !== undefined && MISUNDERSTANDINGS.has(code)
      ? await diagnose(context.client.endpoints, context.ports)
      : [];
  const isStalled = context !== undefined && code === "TIMEOUT" && found.length === 0;
  const causes = isStalled ? await whyStalled(context) : found;
  const advice = outcome === "unknown" ? [NOT_KNOWN, ...causes] : causes;
  return await fail(outcome === "not_applied" ? EXIT.notApplied : EXIT.unknown, {
    code,
    outcome,
    ...(advice.length > 0 ? { advice } : {}),
  });
}
