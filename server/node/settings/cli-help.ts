/**
 * The help texts. Options come from the same schemas that parse them (`options.ts`), so a text can
 * not promise a flag that does not exist, nor keep one secret.
 */

import { durationText } from "../../../clients/contract.ts";
import { devSchema } from "../dev/dev-options.ts";
import { serverSchema } from "./config.ts";
import { foundSchema } from "./found-options.ts";
import { type Option, type OptionSchema, optionsOf } from "./options.ts";

const WIDTH = 100;
/** A longer option gets a line of its own, so that it does not narrow all descriptions. */
const OPTION_WIDTH_MAX = 35;
const INDENT = "  ";

export interface CommandSummary {
  readonly usage: string;
  readonly summary: string;
}

const PROCESS_COMMANDS = [
  { usage: "dev", summary: "run three nodes on this machine, in one terminal" },
  { usage: "dev stop|start|kill|list", summary: "control these nodes from a second terminal" },
  { usage: "server --id N", summary: "one node" },
  { usage: "init DIR", summary: "create the secret files for the nodes of a new cluster" },
  {
    usage: "found --nodes N",
    summary: "bootstrap or restore a cluster of nodes with --discover, once",
  },
  {
    usage: "join LINE",
    summary: "run an additional node, with the line that `member add` printed",
  },
  {
    usage: "recover DIR FILE",
    summary: "make a backup from one disk when most nodes are lost",
  },
] as const satisfies readonly CommandSummary[];

/** `raft-kv --help`; `clientCommands` are those the caller has beside the processes. */
export function mainHelp(clientCommands: readonly CommandSummary[]): string {
  const commands = [...PROCESS_COMMANDS, ...clientCommands];
  const width = Math.max(...commands.map(({ usage }) => usage.length)) + 2;
  return [
    "raft-kv: a replicated key-value store (Raft), linearizable and durable.",
    "",
    "Usage: raft-kv COMMAND [options]",
    "",
    ...commands.map(({ usage, summary }) => `${INDENT}${usage.padEnd(width)}${summary}`),
    "",
    "`raft-kv COMMAND --help` describes a command and its exit codes. Those of dev, init, server,",
    "found, join and recover are 0 done, 1 failed, 2 invalid settings.",
    "",
  ].join("\n");
}

/** The same for completion, with all that may follow them. */
export function processCommands() {
  const flagsOf = (schema: OptionSchema) =>
    optionsOf(schema).map(({ flag, help }) => ({ word: flag, summary: help }));
  const words = ["start", "stop", "kill", "list"].map((word) => ({ word, summary: "" }));
  const [dev, , server, init, found, join, recover] = PROCESS_COMMANDS;
  return [
    { word: "dev", summary: dev.summary, options: [...words, ...flagsOf(devSchema)] },
    { word: "server", summary: server.summary, options: flagsOf(serverSchema) },
    { word: "init", summary: init.summary, options: [] },
    { word: "found", summary: found.summary, options: flagsOf(foundSchema) },
    { word: "recover", summary: recover.summary, options: [] },
    { word: "join", summary: join.summary, options: flagsOf(serverSchema) },
  ];
}

export function serverHelp(): string {
  return [
    "Usage: raft-kv server --id N [options]",
    "       raft-kv join LINE [options]",
    "",
    "Runs one node until SIGTERM or Ctrl-C. The node then transfers leadership, completes its requests",
    "and exits with 0. `join` takes the line that `raft-kv member add` printed; a new member also needs",
    "the cluster's --peer-secret-file and an empty --data.",
    "",
    ...optionLines(serverSchema),
    ...sourcesText(),
    "Example, one of three nodes on this machine:",
    `${INDENT}raft-kv server --id 1 --cluster \\`,
    `${INDENT}${INDENT}1=127.0.0.1:9001/127.0.0.1:8001,2=127.0.0.1:9002/127.0.0.1:8002,\\`,
    "3=127.0.0.1:9003/127.0.0.1:8003",
    "",
  ].join("\n");
}

export function foundHelp(): string {
  return [
    "Usage: raft-kv found --nodes N [--restore FILE] [options]",
    "",
    "Bootstraps a cluster of nodes that run with --discover, which never do so themselves. It waits",
    "until all of them answer and are empty, and ends when they have a leader. If it is interrupted,",
    "repeat it. While the cluster or any of its disks is there, it changes nothing. After the loss of",
    "all disks it would bootstrap an empty cluster, so keep it out of start scripts.",
    "",
    ...optionLines(foundSchema),
    ...sourcesText(),
    "Example:",
    `${INDENT}raft-kv found --nodes 3 --discover raft-kv-members:9001 --peer-secret-file peer-secret`,
    "",
  ].join("\n");
}

export function recoverHelp(): string {
  return [
    "Usage: raft-kv recover DIR FILE",
    "",
    "Makes a backup FILE from the data directory DIR of one node, for the case that most nodes are lost",
    "for good, and reports what may be missing. `raft-kv server --restore FILE` creates a new cluster",
    "from it. DIR is only read; its node must not run. If a majority of the nodes can come back, start",
    "them instead: then nothing is lost.",
    "",
    "Example:",
    `${INDENT}raft-kv recover /var/lib/raft-kv rescued.backup`,
    "",
  ].join("\n");
}

export function devHelp(): string {
  return [
    "Usage: raft-kv dev [options] [-- options of `raft-kv server`, for every node]",
    `       raft-kv dev list | start NODE | stop NODE | kill NODE [--data DIR]`,
    "",
    "Starts a cluster on this machine. Ctrl-C stops all nodes; a second Ctrl-C kills them. The next",
    "start finds their data. The second form, from another terminal, starts or stops one node of the",
    "running cluster, such as node2; kill is kill -9.",
    "",
    ...optionLines(devSchema),
    ...sourcesText(),
    "Examples:",
    `${INDENT}raft-kv dev -n 5 --data /tmp/five`,
    `${INDENT}raft-kv dev --config cluster.json -- --log-level debug`,
    `${INDENT}raft-kv dev stop node2`,
    "",
  ].join("\n");
}

function sourcesText(): readonly string[] {
  return [
    "Every option is also an environment variable (--peer-listen is RAFT_KV_PEER_LISTEN) and, except",
    "--config, a key of the config file (peerListen). A flag takes precedence over the environment, and",
    "the environment over the file. Unknown names are errors.",
    "",
  ];
}

function optionLines(schema: OptionSchema): readonly string[] {
  const options = describedOptions(schema);
  const width = Math.min(OPTION_WIDTH_MAX, Math.max(...options.map(({ typed }) => typed.length)));
  const lines = options.flatMap(({ typed, text }) => {
    const wrapped = wrap(text, WIDTH - INDENT.length - width - 2);
    return (typed.length > width ? ["", ...wrapped] : wrapped).map((line, index) =>
      (INDENT + (index === 0 ? typed : "").padEnd(width + 2) + line).trimEnd(),
    );
  });
  return ["Options:", ...lines, ""];
}

interface DescribedOption {
  /** With the word for its value: `--id N`. */
  readonly typed: string;
  readonly text: string;
}

export function describedOptions(schema: OptionSchema): readonly DescribedOption[] {
  return optionsOf(schema).map((option) => {
    return { typed: spelling(option), text: `${option.help}${defaultText(option)}` };
  });
}

function spelling({ flag, placeholder }: Option): string {
  return placeholder === undefined ? flag : `${flag} ${placeholder}`;
}

/** What the schema gives where nothing was said; other defaults stand in the help in words. */
function defaultText({ schema, placeholder }: Option): string {
  const parsed = schema.safeParse(undefined);
  if (!parsed.success) return " Required.";
  const value = parsed.data;
  if (typeof value === "number" && placeholder === "BYTES") return ` Default: ${inMiB(value)}.`;
  if (typeof value === "number" && placeholder === "TIME") {
    return ` Default: ${durationText(value)}.`;
  }
  if (typeof value === "number" || typeof value === "string") return ` Default: ${value}.`;
  return "";
}

function inMiB(bytes: number): string {
  return `${bytes / 1024 ** 2}MiB`;
}

function wrap(text: string, width: number): readonly string[] {
  const lines: string[] = [];
  let line = "";
  for (const word of text.split(" ")) {
    if (line !== "" && line.length + 1 + word.length > width) {
      lines.push(line);
      line = word;
    } else {
      line = line === "" ? word : `${line} ${word}`;
    }
  }
  return [...lines, line];
}
