#!/usr/bin/env node
/**
 * The `raft-kv` command. Decides which part of the program a process is, and its exit code:
 * 0 done, 1 failed, 2 wrong settings; the client commands say more in their help. Each part is
 * loaded when it is wanted: a node that was killed has to be back within a second.
 */
import { readFileSync } from "node:fs";
import { isatty } from "node:tty";
import { fileURLToPath } from "node:url";
import { setFlagsFromString } from "node:v8";
import type { ClientIo } from "../../clients/cli/cli.ts";
import { actualLimits, declareBytes, usableBytes } from "../platform/memory-limits.ts";
import { webAssemblyProblem } from "../platform/web-assembly-problem.ts";
import { containerPorts } from "./container-ports.ts";
import { readControlFile } from "./dev/control-file.ts";
import { nodeVersionProblem } from "./node-version.ts";
import { runProgram } from "./program/run-program.ts";
import type { OptionSources } from "./settings/options.ts";
import { standardInput, standardInputAgain } from "./standard-input.ts";
import { exitAsProcessOne, onStopSignal } from "./stop-signal.ts";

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
      ? (await import("../../clients/cli/cli.ts")).commandFirst(typed)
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
      const { CLIENT_COMMANDS } = await import("../../clients/cli/cli.ts");
      const { mainHelp } = await import("./settings/cli-help.ts");
      process.stdout.write(mainHelp(CLIENT_COMMANDS));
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
      const cli = await import("../../clients/cli/cli.ts");
      if (cli.isClientCommand(command)) {
        optimizeFetchLate();
        return await cli.runClientCommand(argv, clientIo());
      }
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
  const { loadBundle } = await import("./code-cache/load-bundle.ts");
  const path = fileURLToPath(new URL("server-process.cjs", import.meta.url));
  declareBytes(usableBytes(actualLimits()));
  const { exports, outcome, evaluate } = loadBundle<ServerProcess>(path, process.env);
  const run = (server: ServerProcess) =>
    (command === "join" ? server.runJoin : server.runServer)(sources, outcome);
  let ending = await run(exports);
  while (typeof ending !== "number") {
    declareBytes(ending.memoryBytes);
    ending = await run(evaluate());
  }
  return ending;
}

/**
 * The HTTP parser of `fetch` is WebAssembly. V8 would optimize it after the first answer, and the
 * process would wait for that at its exit, which doubles the time of a short command.
 */
function optimizeFetchLate(): void {
  // Loads `fetch` first, since Node.js cannot use its precompiled modules after a change of flags.
  void Response;
  setFlagsFromString("--wasm-tiering-budget=2000000000");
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
  const ports = { run: runProgram, otherCommands, backupFiles, interrupted };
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
