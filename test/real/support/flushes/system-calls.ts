/**
 * Records with strace what a process asks of the kernel, and reads that record.
 *
 * strace stops a thread until it has printed the thread's call. So if one call waits for another,
 * even in another thread, the later call begins after the last line of the earlier one.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { canRun } from "../programs.ts";

export interface Call {
  /** `rename` includes `link`, since both give a file a new name. */
  readonly kind: "write" | "flush" | "rename" | "unlink" | "mkdir";
  /** The file, the socket or the pipe. After a rename, this is the new name. */
  readonly path: string;
  /** The old name of a rename, and otherwise empty. */
  readonly from: string;
  /** The first bytes of a write, and otherwise empty. */
  readonly bytes: Buffer;
  /** Whether this is a write that returns only when it is durable, because of O_DSYNC. */
  readonly isSynchronous: boolean;
  /** The numbers of the lines of the record in which the call began and ended. */
  readonly began: number;
  readonly ended: number;
}

const KINDS: readonly (readonly [RegExp, Call["kind"] | "open"])[] = [
  [/^open(at)?$/u, "open"],
  [/^p?write(64|v|v2)?$/u, "write"],
  [/^f(data)?sync$/u, "flush"],
  [/^(rename|link)(at2?)?$/u, "rename"],
  [/^unlink(at)?$/u, "unlink"],
  [/^mkdir(at)?$/u, "mkdir"],
];
/** This reaches beyond the page of a segment's header, into the first batch. */
const BYTES_SHOWN = 8_192;
/** A quick disk would let a process that does not wait for its flush win the race by luck. */
const DISK_DELAY = "5ms";
const UNFINISHED = " <unfinished ...>";

/** For the option `skip` of a test. */
export function skipWithoutStrace(): string | false {
  return canRun("strace", "--output=/dev/null", "true") ? false : "needs strace, and may trace";
}

/** Returns the command that runs another command, and writes the record to `file`. */
export function traced(file: string): readonly [string, ...string[]] {
  return [
    "strace",
    // The traced program keeps the id of the started process, and so gets its signals.
    "--daemonize",
    "--follow-forks",
    "--seccomp-bpf",
    `--trace=${KINDS.map(([names]) => `/${names.source}`).join()}`,
    `--inject=fsync,fdatasync,pwrite64:delay_enter=${DISK_DELAY}`,
    // With io_uring, libuv would write and flush without these calls.
    "--env=UV_USE_IO_URING=0",
    "--decode-fds=path",
    "--strings-in-hex=all",
    `--string-limit=${BYTES_SHOWN}`,
    `--output=${file}`,
  ];
}

/** Returns the calls that succeeded, in the order of their ends. */
export function readCalls(file: string): readonly Call[] {
  const calls: Call[] = [];
  const synchronous = new Set<string>();
  for (const { text, began, ended } of wholeLinesOf(file)) {
    const [, name = "", given = "", result = ""] = /^(\w+)\((.*)\) += (\d\S*)/u.exec(text) ?? [];
    const kind = KINDS.find(([names]) => names.test(name))?.[1];
    if (kind === undefined) continue;
    if (kind !== "open") calls.push({ ...callOf(kind, given, synchronous), began, ended });
    else if (/\bO_D?SYNC\b/u.test(given)) synchronous.add(result);
    else synchronous.delete(result);
  }
  return calls;
}

/** `synchronous` has descriptors as strace prints them, each with its path. */
function callOf(
  kind: Call["kind"],
  given: string,
  synchronous: ReadonlySet<string>,
): Omit<Call, "began" | "ended"> {
  const strings = Array.from(given.matchAll(/"([^"]*)"/gu), ([, hex = ""]) => bytesOf(hex));
  const plain = { kind, from: "", bytes: Buffer.alloc(0), isSynchronous: false };
  if (kind === "write" || kind === "flush") {
    const [descriptor = "", hex = ""] = /^\d+<([^>]*)>/u.exec(given) ?? [];
    const isSynchronous = kind === "write" && synchronous.has(descriptor);
    return { ...plain, path: String(bytesOf(hex)), bytes: Buffer.concat(strings), isSynchronous };
  }
  const [first = "", second = ""] = strings.map(String);
  return kind === "rename" ? { ...plain, from: first, path: second } : { ...plain, path: first };
}

function bytesOf(hex: string): Buffer {
  return Buffer.from(hex.replaceAll("\\x", ""), "hex");
}

interface Line {
  readonly text: string;
  readonly began: number;
  readonly ended: number;
}

/** strace prints a call in two lines if a call of another thread comes between them. */
function* wholeLinesOf(file: string): Iterable<Line> {
  const unfinished = new Map<string, Omit<Line, "ended">>();
  for (const [at, line] of readFileSync(file, "latin1").split("\n").entries()) {
    const [, thread = "", resumed, text = ""] =
      /^(\d+) +(<\.\.\. \w+ resumed>)?(.*)/u.exec(line) ?? [];
    if (text.endsWith(UNFINISHED)) {
      unfinished.set(thread, { text: text.slice(0, -UNFINISHED.length), began: at + 1 });
      continue;
    }
    const start = resumed === undefined ? { text: "", began: at + 1 } : unfinished.get(thread);
    assert.ok(start !== undefined, `line ${at + 1} of ${file} resumes a call that never began`);
    yield { text: start.text + text, began: start.began, ended: at + 1 };
  }
}
