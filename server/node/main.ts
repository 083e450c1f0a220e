#!/usr/bin/env node
/**
 * The `raft-kv` command. Decides which part of the program a process is, and its exit code:
 * 0 done, 1 failed, 2 wrong settings; the client commands say more in their help. Each part is
 * loaded when it is wanted: a node that was killed has to be back within a second.
 */
import { readFileSync } from "node:fs";
import { isatty } from "node:tty";
import { fileURLToPath } from "node:url";
import type { ClientIo } from "../../clients/cli/cli.ts";
import { actualLimits, declareBytes, usableBytes } from "../platform/memory-limits.ts";
import { webAssemblyProblem } from "../platform/web-assembly-problem.ts";
import type { LoadedBundle } from "./code-cache/load-bundle.ts";
import { containerPorts } from "./container-ports.ts";
import { readControlFile } from "./dev/control-file.ts";
import { nodeVersionProblem } from "./node-version.ts";
import type { OptionSources } from "./settings/options.ts";
import { standardInput, standardInputAgain } from "./standard-input.ts";
import { exitAsProcessOne, onStopSignal } from "./stop-signal.ts";

type Cli = typeof import("../../clients/cli/cli.ts");
type ServerProcess = typeof import("./server-process.ts");

const OWN_OPTIONS: ReadonlySet<string> = new Set(["-h", "--help", "-v", "--version"]);

async function main(typed: readonly string[]): Promise<number> {
  const problem = nodeVersionProblem(process.versions.node);
  if (problem !== undefined) {
    process.stderr.write(`${problem}\n`);
    return 1;
  }
  const [first = ""] = typed;
  const argv =
    first.startsWith("-") && !OWN_OPTIONS.has(first)
      ? (await loadCli()).commandFirst(typed)
      : typed;
  const [command, ...rest] = argv;
  switch (command) {
    case "join":
    case "server":
      return await serve(command, sourcesOf(rest));
    case "init": {
      const { runInit } = await import("./init.ts");
      return runInit(rest, (text) => process.stdout.write(text));
    }
    case "found": {
      const { runFound } = await import("./found.ts");
      return await runFound(sourcesOf(rest));
    }
    case "recover": {
      const { runRecover } = await import("./backup/run-recover.ts");
      return await runRecover(rest);
    }
    case "dev": {
      const { runDev } = await import("./dev/dev.ts");
      return await runDev(rest, fileURLToPath(import.meta.url));
    }
    case undefined:
    case "help":
    case "--help":
    case "-h": {
      const [topic = ""] = rest;
      if (command === "help" && topic !== "") return await main([topic, "--help"]);
      const { clientCommands } = await loadCli();
      const { mainHelp } = await import("./settings/cli-help.ts");
      process.stdout.write(mainHelp(clientCommands()));
      return command === undefined ? 2 : 0;
    }
    case "-v":
    case "version":
    case "--version": {
      const { readVersion } = await import("./version.ts");
      process.stdout.write(`${readVersion()}\n`);
      return 0;
    }
    default: {
      const cli = await loadCli();
      if (cli.isClientCommand(command)) return await cli.runClientCommand(argv, clientIo());
      const others = ["dev", "init", "server", "found", "join", "recover"];
      process.stderr.write(`raft-kv: ${cli.noSuchCommand(argv, others)}\n`);
      return 2;
    }
  }
}

/**
 * The limits that follow from the memory are constants of the server's modules, but only those
 * modules can read the settings. If the settings lead to another figure, they are evaluated again.
 */
async function serve(command: "join" | "server", sources: OptionSources): Promise<number> {
  declareBytes(usableBytes(actualLimits()));
  const { exports, outcome, evaluate } = await loadCached<ServerProcess>("server-process.cjs");
  const run = (server: ServerProcess) =>
    (command === "join" ? server.runJoin : server.runServer)(sources, outcome);
  let ending = await run(exports);
  while (typeof ending !== "number") {
    declareBytes(ending.memoryBytes);
    ending = await run(evaluate());
  }
  return ending;
}

let loadedCli: Cli | undefined;

async function loadCli(): Promise<Cli> {
  loadedCli ??= (await loadCached<Cli>("cli.cjs")).exports;
  return loadedCli;
}

async function loadCached<Exports>(part: string): Promise<LoadedBundle<Exports>> {
  const { loadBundle } = await import("./code-cache/load-bundle.ts");
  return loadBundle<Exports>(fileURLToPath(new URL(part, import.meta.url)), process.env);
}

function sourcesOf(args: readonly string[]): OptionSources {
  // A server may read its settings twice, and the file may be a pipe.
  const texts = new Map<string, string>();
  const readFile = (path: string): string => {
    const text = texts.get(path) ?? readFileSync(path, "utf8");
    texts.set(path, text);
    return text;
  };
  return { args, environment: process.env, readFile };
}

/** What the client commands have of this process and of the cluster on this machine. */
function clientIo(): ClientIo {
  const { env, stdout, stderr } = process;
  // Whoever writes is told of each failure; an event that nobody hears would end the process.
  for (const stream of [stdout, stderr]) stream.on("error", () => undefined);
  const devEndpoints = () => readControlFile(env["RAFT_KV_DATA"] || "data")?.endpoints ?? [];
  const isTerminal = isatty(0) && stdout.isTTY;
  const terminal = () => (isTerminal ? { input: process.stdin, output: stdout } : undefined);
  const otherCommands = async () => (await import("./settings/cli-help.ts")).processCommands();
  const backupFiles = async () => (await import("./backup/backup-files.ts")).backupFiles;
  const streams = {
    stdin: standardInput(),
    stdinAgain: standardInputAgain,
    stdout,
    stderr,
    terminal,
  };
  const run: ClientIo["run"] = async (...given) =>
    (await import("./program/run-program.ts")).runProgram(...given);
  const ports = { run, otherCommands, backupFiles, interrupted };
  return { env, ...streams, devEndpoints, containerPorts: () => containerPorts(env), ...ports };
}

function interrupted({ endsBySignal } = { endsBySignal: false }): AbortSignal {
  const controller = new AbortController();
  const ignore = onStopSignal((signal) => {
    // The next one ends it at once.
    ignore();
    if (endsBySignal) process.once("exit", () => process.kill(process.pid, signal));
    controller.abort();
  }, endsBySignal);
  return controller.signal;
}

/** Node's own code for a program that waits for what never comes. */
const NEVER_ENDED = 13;

exitAsProcessOne();
// Node.js loads the WebAssembly of `fetch` in the background, where nothing can catch a failure.
process.on("uncaughtExceptionMonitor", (error) => {
  const problem = webAssemblyProblem(error);
  if (problem === undefined) return;
  process.stderr.write(`${problem}\n`);
  process.exit(1);
});

// Whatever else is thrown here ends the process with its stack, as it should.
process.exitCode = NEVER_ENDED;
void main(process.argv.slice(2)).then((code) => {
  process.exitCode = code;
});
