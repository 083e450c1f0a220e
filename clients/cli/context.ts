/**
 * What every client command needs: access to the process, and a way to report failures. A Node.js
 * `process` can be used directly.
 */
import type { Outcome } from "../contract.ts";
import { asText, joined } from "../encoding/bytes.ts";
import { shownInLines } from "../encoding/escapes.ts";
import { AbortedError } from "../errors.ts";
import type { KvClient } from "../kv-client.ts";
import type { KvClientOptions } from "../options.ts";
import { UsageError } from "./arguments.ts";
import type { BackupFiles } from "./backup-port.ts";
import type { DiagnosisPorts } from "./diagnosis.ts";
import { jsonLine } from "./format.ts";
import { type OutputStream, write } from "./output.ts";

export interface Terminal {
  readonly input: NodeJS.ReadStream;
  readonly output: NodeJS.WriteStream;
}

export interface ClientIo {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly stdin: AsyncIterable<Uint8Array | string>;
  /**
   * If standard input is a file, returns its bytes a second time, to be read after `stdin` has
   * ended.
   */
  readonly stdinAgain?: () => AsyncIterable<Uint8Array | string> | undefined;
  readonly stdout: OutputStream;
  readonly stderr: OutputStream;
  /**
   * The endpoints of the cluster that `raft-kv dev` runs in this directory; empty if there is none.
   */
  readonly devEndpoints: () => readonly string[];
  /** The open ports of this container, if it runs a node. */
  readonly containerPorts?: () => readonly number[];
  /** Runs a program on the same terminal until it ends or `signal` fires. Returns its exit code. */
  readonly run: (
    words: readonly string[],
    env: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ) => Promise<number>;
  /** Opens the terminal; undefined if input or output is not a terminal. */
  readonly terminal?: () => Terminal | undefined;
  /** The other commands of the program, for completion. */
  readonly otherCommands?: () => Promise<readonly OtherCommand[]>;
  /** Access to backup files, whose format only the surrounding program knows. */
  readonly backupFiles?: () => Promise<BackupFiles>;
  /**
   * Returns a signal that fires when this process is asked to end. The process must then end
   * itself. With `endsBySignal`, its parent sees that signal in place of the exit code, so that a
   * shell also ends the script around the command.
   */
  readonly interrupted?: (options?: { readonly endsBySignal: boolean }) => AbortSignal;
  /** Replaces the global functions in tests. */
  readonly ports?: Pick<KvClientOptions, "fetch" | "clock" | "random">;
}

/** The exit codes, which each help text explains. */
export const EXIT = { ok: 0, absent: 1, usage: 2, notApplied: 3, unknown: 4, output: 5 } as const;

export interface Context {
  readonly client: KvClient;
  /** The endpoints as they were given, since a token in a shell may need their schemes. */
  readonly named: readonly string[];
  /** Another client with the same options, which may find another cluster there. */
  readonly connect: (endpoints: readonly string[]) => KvClient;
  readonly ports: DiagnosisPorts;
  readonly io: ClientIo;
  readonly isJson: boolean;
  readonly timeoutMs: number | undefined;
  /** Fires when the user stops the command. */
  readonly signal: AbortSignal | undefined;
}

export interface Complaint {
  /** Usually an error code of the client. */
  readonly code: string;
  readonly message: string;
  readonly outcome: Outcome;
  readonly advice?: readonly string[];
}

/** No node accepts a larger value in any configuration. */
const STDIN_BYTES_MAX = 64 * 1024 * 1024;

/** Reports a failure on standard error, as text or in the JSON format of the HTTP API. */
export async function complain(
  { io, isJson }: Pick<Context, "io" | "isJson">,
  complaint: Complaint,
): Promise<void> {
  const { message, advice = [] } = complaint;
  await say(io, isJson ? jsonLine({ error: complaint }) : [message, ...advice].join("\n"));
}

/** If this cannot be written either, the exit code still shows the failure. */
export async function say({ stderr }: ClientIo, text: string): Promise<void> {
  await write(stderr, `${shownInLines(text.trimEnd())}\n`).catch(() => undefined);
}

/**
 * Checks the value and returns it unchanged, so that large numbers keep all digits. Only a byte
 * order mark, which some editors on Windows write, is removed.
 */
export function checkedJson(value: string | Uint8Array, advice = ""): string {
  if (typeof value !== "string") throw new UsageError("this is not JSON, which must be UTF-8");
  const json = value.replace(/^\uFEFF/u, "");
  try {
    JSON.parse(json);
  } catch {
    throw new UsageError(`this is not JSON${advice}`);
  }
  return json;
}

/** Reads all of standard input, as a string if it is text. */
export async function readAll({ stdin }: ClientIo): Promise<string | Uint8Array> {
  const encoder = new TextEncoder();
  const chunks: Uint8Array[] = [];
  let length = 0;
  try {
    for await (const chunk of stdin) {
      const bytes = typeof chunk === "string" ? encoder.encode(chunk) : chunk;
      chunks.push(bytes);
      length += bytes.length;
      if (length > STDIN_BYTES_MAX) break;
    }
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new UsageError(`cannot read standard input: ${why}`);
  }
  if (length > STDIN_BYTES_MAX)
    throw new UsageError("standard input is larger than the largest possible value");
  const bytes = joined(chunks);
  return asText(bytes) ?? bytes;
}

/** A word that can complete a command line. */
export interface Offer {
  readonly word: string;
  readonly summary: string;
}

/** A command outside the client, such as `server`. */
export interface OtherCommand extends Offer {
  readonly options: readonly Offer[];
}

/** A backup or an export that has begun ignores its signal, so its loop must look. */
export function endIfInterrupted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw new AbortedError("interrupted", { outcome: "not_applied" });
}
