/**
 * `raft-kv dev`: runs a whole cluster in one terminal, and accepts commands from a second one. The
 * nodes are ordinary servers, and requests do not pass through this process.
 */

import { accessSync, constants, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import { shellWord } from "../../../clients/contract.ts";
import { loadPeerSecrets } from "../../replica/peer/security/peer-secret.ts";
import { devHelp } from "../settings/cli-help.ts";
import { asksForHelp, ConfigError, type OptionSources } from "../settings/options.ts";
import { onStopSignal } from "../stop-signal.ts";
import { askSupervisor, CONTROL_ACTIONS, type ControlRequest } from "./control.ts";
import { dataProblems, restoreProblems } from "./data-problems.ts";
import { devSchema } from "./dev-options.ts";
import { MEMBERS_FILE, parseDevOptions, planDevCluster } from "./plan.ts";
import { portProblems, withFreeSentinels } from "./ports.ts";
import { openScreen, type Screen } from "./screen.ts";
import { Supervisor } from "./supervisor.ts";

const DATA_DEFAULT = devSchema.shape.data.parse(undefined);

/**
 * `argv` contains the arguments after `dev`, and `script` is the program of the nodes. Resolves
 * with the exit code once everything has stopped.
 */
export async function runDev(argv: readonly string[], script: string): Promise<number> {
  const own = argv.includes("--") ? argv.slice(0, argv.indexOf("--")) : argv;
  if (asksForHelp(own)) {
    process.stdout.write(devHelp());
    return 0;
  }
  const sources: OptionSources = {
    args: argv,
    environment: process.env,
    readFile: (path) => readFileSync(path, "utf8"),
  };
  try {
    const { words, flags } = splitWords(own);
    const action = CONTROL_ACTIONS.find((name) => name === words[0]);
    if (action === undefined) return await runCluster(sources, script);
    if (own.length < argv.length) {
      const problem = `${action} has no options for nodes: they have those of the cluster's start`;
      throw new ConfigError("dev", [problem]);
    }
    if (words.length > 2) throw new ConfigError("dev", [`unexpected argument "${words[2]}"`]);
    const request = { action, node: words[1] };
    return await runControl(request, { ...sources, args: flags });
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    process.stderr.write(`${error.message}\n`);
    return error.exitCode;
  }
}

/** Separates commands such as `stop node2` from options and their values, in any order. */
function splitWords(args: readonly string[]): {
  readonly words: readonly string[];
  readonly flags: readonly string[];
} {
  const words: string[] = [];
  const flags: string[] = [];
  let isValue = false;
  for (const arg of args) {
    if (isValue || arg.startsWith("-")) flags.push(arg);
    else words.push(arg);
    // Every option of dev has a value.
    isValue = !isValue && arg.startsWith("-") && !arg.includes("=");
  }
  return { words, flags };
}

async function runControl(request: ControlRequest, sources: OptionSources): Promise<number> {
  const { data } = parseDevOptions(sources);
  const answer = await askSupervisor(data, request);
  if (answer === undefined) {
    process.stderr.write(`raft-kv dev: no development cluster is running on ${data}\n`);
    return 1;
  }
  (answer.ok ? process.stdout : process.stderr).write(`${answer.text}\n`);
  return answer.ok ? 0 : 1;
}

async function runCluster(sources: OptionSources, script: string): Promise<number> {
  const plan = planDevCluster(sources);
  const program = `${spellCommand(script)} dev`;
  const where =
    plan.dataDirectory === DATA_DEFAULT ? "" : ` --data ${pathWord(plan.dataDirectory)}`;
  const spell = (words: string) => `${program} ${words}${where}`;
  const running = await askSupervisor(plan.dataDirectory, { action: "list", node: undefined });
  if (running !== undefined) {
    const problem = `a development cluster is already running on ${plan.dataDirectory}`;
    const stopped = [...running.text.matchAll(/^(\S+) +stopped/gmu)].map(([, name = ""]) => name);
    const advice = stopped.map(
      (name) => `${name} is stopped; start it with: ${spell(`start ${name}`)}`,
    );
    throw new ConfigError("dev", [problem, ...advice]);
  }
  const busy = await portProblems(plan);
  const advice = busy.length > 0 ? ["--base-port 7000 would use ports from 7001 on"] : [];
  const problems = [...dataProblems(plan), ...(await restoreProblems(plan)), ...busy, ...advice];
  if (problems.length > 0) throw new ConfigError("dev", problems);
  prepareDirectory(plan.dataDirectory);
  writeFileSync(join(plan.dataDirectory, MEMBERS_FILE), plan.members);
  loadPeerSecrets({ peerSecretFile: plan.peerSecretFile, makesPeerSecret: true });

  const screen = openScreen(
    plan.nodes.map(({ name }) => name),
    sources.environment,
  );
  const supervisor = new Supervisor({
    plan: await withFreeSentinels(plan, screen.say),
    script,
    environment: nodeEnvironment(sources.environment, screen),
    screen,
    spell,
  });
  const forget = onStopSignal(() => supervisor.stop());
  try {
    return await supervisor.run();
  } finally {
    forget();
  }
}

/** Returns the command for this installation: the script of a checkout, or npx. */
function spellCommand(script: string): string {
  if (script.includes(`${sep}node_modules${sep}`)) return "npx raft-kv";
  const launcher = join(dirname(script), "..", "..", "raft-kv");
  // The launcher is a shell script, which Windows cannot run.
  const hasLauncher = process.platform !== "win32" && existsSync(launcher);
  if (!hasLauncher) return `node ${pathWord(relative(process.cwd(), script))}`;
  const path = relative(process.cwd(), launcher);
  return pathWord(path.startsWith(".") ? path : `./${path}`);
}

/** The shells of Windows agree only on double quotes, which no path there can contain. */
function pathWord(path: string): string {
  if (process.platform !== "win32") return shellWord(path);
  return /^[\w.:\\/-]+$/u.test(path) ? path : `"${path}"`;
}

function prepareDirectory(path: string): void {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    accessSync(path, constants.W_OK);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new ConfigError("dev", [`cannot write to --data ${path}: ${reason}`]);
  }
}

/** A node writes to a pipe, so this terminal decides about colours. */
function nodeEnvironment(
  environment: OptionSources["environment"],
  screen: Screen,
): Readonly<Record<string, string | undefined>> {
  // Node.js warns if both variables are set.
  if ((environment["NO_COLOR"] ?? "") !== "") return environment;
  return { ...environment, FORCE_COLOR: screen.hasColour ? "1" : "0" };
}
