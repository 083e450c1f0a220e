/**
 * Command lines as a user typed them, each with its output and, unless it was 0, its exit code in
 * brackets. Standard error is for people, so its content may change.
 *
 *   $ raft-kv put color blue
 *   revision <first>
 *   $ raft-kv put - <<< 'typed into standard input'
 *   $ RAFT_KV_OUTPUT=json raft-kv get nothing
 *   [1]
 */
import { execFile } from "node:child_process";
import { type ClientIo, runClientCommand } from "../../clients/cli/cli.ts";
import { isClientCommand } from "../../clients/cli/commands.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { backupFiles } from "../../server/node/backup/backup-files.ts";
import { runProgram } from "../../server/node/program/run-program.ts";
import { serverScript } from "../real/support/cluster-process.ts";
import { Values } from "./pattern.ts";

export interface Typed {
  readonly env: Readonly<Record<string, string>>;
  /** The arguments after `raft-kv`. */
  readonly words: readonly string[];
  readonly stdin: string;
}

type Printed = readonly [code: number, output: string, errors: string];

/** Runs the commands in order. Returns the differences from the recorded results. */
export async function commandProblems(
  text: string,
  env: Readonly<Record<string, string>>,
): Promise<readonly string[]> {
  const values = new Values();
  const problems: string[] = [];
  for (const block of text.split(/^\$ /mu).slice(1)) {
    const [line = "", ...lines] = block.split("\n").filter((each) => !/^(?:#|$)/u.test(each));
    const [, code] = /^\[(\d+)\]$/u.exec(lines.at(-1) ?? "") ?? [];
    const expected = code === undefined ? lines : lines.slice(0, -1);
    const typed = typedLine(values.fill(line));
    const [exitCode, output] = await run({ ...typed, env: { ...env, ...typed.env } });
    const printed = output === "" ? [] : output.replace(/\n$/u, "").split("\n");
    const isSame =
      exitCode === Number(code ?? 0) &&
      printed.length === expected.length &&
      expected.every((each, index) => values.match(each, printed[index] ?? ""));
    if (!isSame) problems.push([`$ ${line}`, ...printed, `[${exitCode}]`].join("\n"));
  }
  return problems;
}

/** Runs a command that must succeed, and returns its output. */
export async function outputOf(words: readonly string[], stdin = ""): Promise<string> {
  const [code, output, errors] = await run({ env: {}, words, stdin });
  if (code !== 0) throw new Error(`raft-kv ${words.join(" ")} exits with ${code}: ${errors}`);
  return output;
}

/** Parses a line as a shell does, as far as these files need it. */
export function typedLine(line: string): Typed {
  const [command = "", input] = line.split(" <<< ");
  const all = wordsOf(command);
  const start = all.indexOf("raft-kv");
  if (start < 0) throw new Error(`no command of ours: ${line}`);
  const settings = all.slice(0, start).map((word) => {
    const [name = "", ...value] = word.split("=");
    return [name, value.join("=")];
  });
  const stdin = input === undefined ? "" : `${wordsOf(input).join(" ")}\n`;
  return { env: Object.fromEntries(settings), words: all.slice(start + 1), stdin };
}

export function wordsOf(text: string): readonly string[] {
  const words = text.match(/(?:'[^']*'|"[^"]*"|[^\s'"])+/gu) ?? [];
  return words.map((word) => word.replace(/'([^']*)'|"([^"]*)"/gu, "$1$2"));
}

/**
 * Runs commands of the client in this process, because starting a new one takes longer than the
 * command.
 */
async function run({ env, words, stdin }: Typed): Promise<Printed> {
  if (!isClientCommand(words[0] ?? "")) return await runProcess({ env, words, stdin });
  const stdout = new Collected();
  const stderr = new Collected();
  const io: ClientIo = {
    env,
    stdin: (async function* () {
      yield stdin;
    })(),
    stdout,
    stderr,
    devEndpoints: () => [],
    run: runProgram,
    backupFiles: async () => backupFiles,
  };
  return [await runClientCommand(words, io), stdout.text, stderr.text];
}

function runProcess({ env, words }: Typed): Promise<Printed> {
  return new Promise((resolve) => {
    const args = [serverScript(), ...words];
    const options = { env: { ...process.env, ...env } };
    execFile(process.execPath, args, options, (error, output, errors) => {
      resolve([error === null ? 0 : Number(error.code ?? -1), output, errors]);
    });
  });
}
