/**
 * Tells the node's activity (insight/activity.ts) of each command of a connection. The commands of
 * a run begin and end together, so the clock is read twice for all of them. Their replies are one
 * text, which is only divided if it may contain an error.
 */

import { type ByteString, type Keys, keyIn } from "../../../kv/index.ts";
import { TextSet } from "../../../platform/text-map.ts";
import type { Activity, Client, Failure, Finished, Meter } from "../../insight/index.ts";
import type { Action } from "../action.ts";
import type { CommandTable } from "../command-table.ts";
import type { Command } from "../commands/command.ts";
import { keysAmong } from "../commands/description.ts";
import type { WrittenKeys } from "../scripts/call-leader.ts";
import { skipReplies } from "../wire/skip-replies.ts";
import { writtenKeys } from "./accounts.ts";
import { Traffic } from "./traffic.ts";

/** A command as it was sent, and what it was compiled to. */
export interface Sent {
  readonly words: readonly ByteString[];
  readonly action: Action;
  readonly database: number;
}

interface Metered {
  readonly meter: Meter;
  /** Undefined for all unknown ones. */
  readonly command: Command | undefined;
}

/** By the beginning of an error. */
const FAILURES: readonly (readonly [RegExp, Failure])[] = [
  [/^(?:NOAUTH|WRONGPASS|TRYAGAIN too many wrong)/u, "unauthenticated"],
  [/^NOPERM/u, "forbidden"],
  [
    /^(?:TRYAGAIN this token|(?:ERR|UNAVAILABLE) (?:this token has the max|All \d+ watches))/u,
    "limited",
  ],
  [/^(?:OOM|MISCONF)/u, "full"],
  [
    /^(?:TRYAGAIN|CLUSTERDOWN|LOADING|READONLY|UNAVAILABLE|UNCERTAIN|ERR outcome unknown)/u,
    "unavailable",
  ],
];
const ENDS_TRANSACTION: ReadonlySet<string> = new Set(["exec", "discard", "reset"]);

/** The meters of a port, by the names in lower and in upper case. */
export class CommandMeters {
  readonly activity: Activity;
  readonly traffic = new Traffic();
  /** Undefined without an audit log. */
  readonly written: WrittenKeys | undefined;
  readonly #table: Pick<CommandTable, "named">;
  readonly #byName = new Map<string, Metered>();

  constructor(activity: Activity, table: Pick<CommandTable, "named">) {
    this.activity = activity;
    this.written = activity.isAudited ? new WeakMap() : undefined;
    this.#table = table;
  }

  of(name = ""): Metered {
    return this.#byName.get(name) ?? this.#find(name.toLowerCase());
  }

  #find(name: string): Metered {
    const { meters } = this.activity;
    const command = this.#table.named(name);
    if (command === undefined) return { meter: meters.named("redis", "unknown", "none"), command };
    const { flags, group } = command;
    const isWrite =
      flags.includes("write") || (group === "scripting" && name !== "script") || name === "exec";
    const effect = flags.includes("readonly") ? "read" : isWrite ? "write" : "none";
    const metered = { meter: meters.named("redis", name, effect), command };
    this.#byName.set(name, metered).set(name.toUpperCase(), metered);
    return metered;
  }
}

/**
 * It is its own record of the command that has just finished, so that a command allocates nothing.
 */
export class Observer implements Finished {
  meter: Meter;
  startedMs: number | undefined;
  isWrite = false;
  token: string | undefined;
  failure: Failure | undefined;
  readonly forwardedFor: string | undefined;
  readonly #meters: CommandMeters;
  readonly #client: Client;
  #sent: Sent | undefined;
  /** The beginning of the run's replies. The rest of a long one has no errors of other commands. */
  #replies = "";
  /** The writes of an open transaction, which EXEC stands for. */
  #queued: Sent[] | undefined;

  constructor(meters: CommandMeters, client: Client, forwardedFor?: string) {
    this.forwardedFor = forwardedFor;
    this.#meters = meters;
    this.#client = client;
    this.meter = meters.of("ping").meter;
  }

  begin(first: Sent | undefined): void {
    const waits =
      first !== undefined && "waitMs" in first.action && first.action.waitMs !== undefined;
    this.startedMs = waits ? undefined : this.#meters.activity.clock.now();
    if (waits) this.#client.meter = this.#meters.of(first.words[0]).meter;
  }

  replied(text: ByteString): void {
    if (this.#replies === "") this.#replies = text;
  }

  /** The first `count` commands were answered. */
  finished(commands: readonly Sent[], count: number, token: string | undefined): void {
    const { activity } = this.#meters;
    const text = this.#replies;
    const startedMs = this.startedMs;
    const replies = mayHaveError(text) ? new Replies(text) : undefined;
    const nowMs = activity.clock.now();
    this.#meters.traffic.finished(count, nowMs);
    this.#replies = "";
    this.token = token;
    for (let at = 0; at < count; at += 1) {
      this.#sent = commands[at];
      if (this.#sent === undefined) break;
      const { meter } = this.#meters.of(this.#sent.words[0]);
      this.meter = meter;
      // A command that is answered without the store has only waited for the others of its run.
      this.startedMs = count > 1 && this.#sent.action.kind === "now" ? nowMs : startedMs;
      this.failure = replies?.failureOf(meter.command, this.#sent.words);
      this.isWrite = meter.effect === "write";
      if (this.#queued !== undefined) this.#inTransaction(this.#sent, this.#queued);
      activity.finished(this.#client, this, nowMs);
      if (meter.command === "multi") this.#queued ??= this.failure === undefined ? [] : undefined;
      else if (this.#queued !== undefined && ENDS_TRANSACTION.has(meter.command))
        this.#queued = undefined;
    }
    this.#sent = undefined;
  }

  #inTransaction(sent: Sent, queued: Sent[]): void {
    const isExec = this.meter.command === "exec";
    if (!isExec && this.isWrite && this.failure === undefined) queued.push(sent);
    this.isWrite = isExec && queued.length > 0;
  }

  get database(): number | undefined {
    return (this.meter.command === "exec" ? (this.#queued?.[0] ?? this.#sent) : this.#sent)
      ?.database;
  }

  keys(): readonly Keys<ByteString>[] {
    const all = this.meter.command === "exec" ? this.#queued : this.#sent && [this.#sent];
    const keys = [
      ...(all ?? []).flatMap((sent) => keysOf(sent, this.#meters.of(sent.words[0]))),
      ...((this.#sent && this.#meters.written?.get(this.#sent.action)) ?? []),
    ];
    const seen = new TextSet();
    return keys.filter((each) => {
      if (!("key" in each)) return true;
      const isNew = !seen.has(each.key);
      seen.add(each.key);
      return isNew;
    });
  }
}

/** Most replies have no "-", which is found far sooner than one behind any of their line ends. */
function mayHaveError(replies: ByteString): boolean {
  const first = replies.indexOf("-");
  return first === 0 || (first > 0 && replies.includes("\n-", first - 1));
}

/** The words do not show all that is written, such as the database of a MOVE. */
function keysOf(
  { words, action, database }: Sent,
  { command }: Metered,
): readonly Keys<ByteString>[] {
  if (action.kind === "follow") return action.keys.map((key) => ({ key }));
  if (command === undefined) return [];
  const named = keysAmong(words, command).map((name) => ({ key: keyIn(database, name) }));
  return action.kind === "write" ? [...named, ...writtenKeys(action.step)] : named;
}

/** Reads the replies of a run one after the other. They may be cut off. */
class Replies {
  readonly #text: ByteString;
  #at = 0;

  constructor(text: ByteString) {
    this.#text = text;
  }

  /** Passes the reply of the next command. Of a transaction, its first error counts. */
  failureOf(name: string, words: readonly ByteString[]): Failure | undefined {
    const text = this.#text;
    const isForEach = name.endsWith("subscribe") && text[this.#at] !== "-";
    const count = isForEach ? Math.max(1, words.length - 1) : 1;
    const { end, error } = skipReplies(text, this.#at, count);
    this.#at = end;
    return error === undefined ? undefined : kindOf(error);
  }
}

function kindOf(error: string): Failure {
  return FAILURES.find(([beginning]) => beginning.test(error))?.[1] ?? "invalid";
}
