/**
 * The commands that change the members and the leader of the cluster. Each can be repeated after an
 * interruption, and continues from the current state.
 */

import type { NewMember } from "../calls/members.ts";
import type { ClientClock } from "../clock.ts";
import type {
  ClusterMember,
  MembersChangedResponse,
  MembersResponse,
  Quorum,
} from "../contract/member-contract.ts";
import { shellWord } from "../contract.ts";
import { UsageError, type Values, wholeNumber } from "./arguments.ts";
import { type Context, complain, EXIT, say } from "./context.ts";
import { timeMs } from "./durations.ts";
import { jsonLine, tableOf } from "./format.ts";
import { write } from "./output.ts";

const LOOK_MS = 300;

type Place = Pick<ClusterMember, "id" | "peerAddress" | "clientAddress">;
type Action = (context: Context, words: readonly string[], values: Values) => Promise<number>;

const ACTIONS: ReadonlyMap<string, { readonly usage: string; readonly run: Action }> = new Map([
  ["list", { usage: "", run: list }],
  ["add", { usage: "ID=PEER/CLIENT", run: add }],
  ["promote", { usage: "ID", run: promote }],
  ["remove", { usage: "ID", run: remove }],
  ["replace", { usage: "ID NEW=PEER/CLIENT", run: replace }],
  ["move", { usage: "ID=PEER/CLIENT", run: move }],
]);

export const MEMBER_ACTIONS: readonly string[] = [...ACTIONS.keys()];

export async function member(
  context: Context,
  [name = "", ...words]: readonly string[],
  values: Values,
): Promise<number> {
  const action = ACTIONS.get(name);
  if (action === undefined)
    throw new UsageError(`ACTION must be one of ${MEMBER_ACTIONS.join(", ")}`);
  const { usage, run } = action;
  const count = usage === "" ? 0 : usage.split(" ").length;
  if (words.length !== count) {
    throw new UsageError(`usage: raft-kv member ${`${name} ${usage}`.trimEnd()}`);
  }
  return await run(context, words, values);
}

export async function transfer(
  context: Context,
  [typed]: readonly string[],
  values: Values,
): Promise<number> {
  const to = typed === undefined ? undefined : idOf(typed);
  const done = await context.client.members.transfer(to, optionsOf(context, values));
  const who = `member ${done.leaderId}`;
  return await tell(context, values, done, done.changed ? `${who} leads` : `${who} leads already`);
}

async function list({ client, io, isJson, signal }: Context): Promise<number> {
  const found = await client.members.list({ signal });
  await write(io.stdout, isJson ? `${jsonLine(found)}\n` : memberTable(found));
  return EXIT.ok;
}

function memberTable({ leaderId, members, quorum, obstacle }: MembersResponse): string {
  const head = ["ID", "ROLE", "PEER", "CLIENT", "STATE"];
  const rows = members.map((each) => {
    const { id, role, peerAddress, clientAddress, lacks } = each;
    const state = id === leaderId ? "leads" : stateOf(each);
    return [id, role, peerAddress, clientAddress, lacks ? `${state}, lacks ${lacks}` : state];
  });
  const stop = obstacle === undefined ? "" : `writes fail (${obstacle}); see raft-kv doctor\n`;
  return `${tableOf([head, ...rows])}${quorumText(quorum)}\n${stop}`;
}

function stateOf({ reachable, behind }: ClusterMember): string {
  if (!reachable) return "down";
  return behind === 0 ? "up" : `up, ${behind} entries behind`;
}

function quorumText({ voters, majority, reachable, mayFail }: Quorum): string {
  const count = voters === 1 ? "1 voter" : `${voters} voters`;
  const up = reachable === voters ? "all up" : `${reachable} up`;
  return `${count}, ${up}; ${majority} needed, so ${mayFail === 0 ? "none" : mayFail} may fail`;
}

async function add(context: Context, [typed = ""]: readonly string[], values: Values) {
  const role = values.observer ? "observer" : "learner";
  const wanted: NewMember = { ...placeOf(typed), role };
  const done = await context.client.members.add(wanted, optionsOf(context, values));
  const what = done.changed ? "is added" : "is a member already";
  const until = role === "learner" ? ", and votes once it has all data" : "";
  return await tell(context, values, done, `member ${wanted.id} ${what}${until}`);
}

async function promote(context: Context, [typed = ""]: readonly string[], values: Values) {
  const id = idOf(typed);
  const done = await context.client.members.promote(id, optionsOf(context, values));
  return await tell(context, values, done, `member ${id} votes`);
}

async function remove(context: Context, [typed = ""]: readonly string[], values: Values) {
  const id = idOf(typed);
  const done = await context.client.members.remove(id, optionsOf(context, values));
  const what = done.changed ? "is removed" : "is not a member";
  return await tell(context, values, done, `member ${id} ${what}`);
}

async function move(context: Context, [typed = ""]: readonly string[], values: Values) {
  const { id, ...to } = placeOf(typed);
  const done = await context.client.members.move(id, to, optionsOf(context, values));
  const what = done.changed ? "has a new address" : "has this address already";
  return await tell(context, values, done, `member ${id} ${what}`);
}

/** Adds the new member, waits until it votes, and removes the old one. */
async function replace(context: Context, typed: readonly string[], values: Values) {
  if (values["dry-run"])
    throw new UsageError("--dry-run works with `member add` and `member remove`");
  const { client, isJson, signal } = context;
  const old = idOf(typed[0] ?? "");
  const wanted = placeOf(typed[1] ?? "");
  const { members, leaderId } = await client.members.list({ signal });
  const present = members.find(({ id }) => id === old);
  const isBegun = old === wanted.id || members.some(({ id }) => id === wanted.id);
  if (present === undefined && !isBegun) {
    const message = `${old} is not a member, so nothing was replaced; \`member add\` only adds one`;
    await complain(context, { code: "NOT_FOUND", message, outcome: "not_applied" });
    return EXIT.absent;
  }
  // A wiped disk is refused under its old id, so the member must be removed before it is added
  // again.
  const isWiped =
    old === wanted.id &&
    present?.role === "voter" &&
    old !== leaderId &&
    !(await storesEntries(context, present));
  if (isWiped) await client.members.remove(old, { signal });
  const { join } = await client.members.add(wanted, { signal });
  const isThere = members.some((each) => each.id === wanted.id && each.reachable) && !isWiped;
  // A running node whose disk was wiped comes back by itself.
  const unless = isWiped ? "if it is not running, " : "";
  if (!isThere && !isJson) await say(context.io, `${unless}${startText(join)}`);
  if (!(await untilItVotes(context, wanted.id, values))) return EXIT.notApplied;
  if (old === wanted.id) {
    const now = await client.members.list({ signal });
    const changed = isWiped || present?.role !== "voter";
    const done = { changed, after: now.quorum, members: now.members };
    const how = changed ? "" : " and has its data, so nothing was replaced";
    return await tell(context, values, done, `member ${old} votes${how}`);
  }
  const done = await client.members.remove(old, { signal });
  const what =
    present === undefined ? `votes, and ${old} is not a member` : `has replaced member ${old}`;
  return await tell(context, values, done, `member ${wanted.id} ${what}`);
}

/**
 * A member that has just failed still counts as reachable. The preview of a change counts only the
 * voters that store an entry now.
 */
async function storesEntries({ client, signal }: Context, voter: ClusterMember): Promise<boolean> {
  if (!voter.reachable) return false;
  const { before, after } = await client.members.remove(voter.id, { dryRun: true, signal });
  return before?.reachable !== after?.reachable;
}

async function untilItVotes(context: Context, id: number, values: Values): Promise<boolean> {
  const { client, ports, signal } = context;
  const waitMs = timeMs("wait", values.wait) ?? Number.POSITIVE_INFINITY;
  const untilMs = ports.clock.now() + waitMs;
  for (let told = ""; ; ) {
    const { members } = await client.members.list({ signal });
    const found = members.find((each) => each.id === id);
    if (found?.role === "voter") return true;
    const state = found === undefined ? "was removed meanwhile" : `is ${stateOf(found)}`;
    if (found === undefined || ports.clock.now() >= untilMs) {
      const message = `member ${id} ${state}; no member was removed. Repeat the command to continue.`;
      await complain(context, { code: "NOT_CAUGHT_UP", message, outcome: "not_applied" });
      return false;
    }
    if (state !== told) await say(context.io, `waiting until member ${id} votes: it ${state}`);
    told = state;
    await pause(ports.clock, signal);
  }
}

function pause(clock: ClientClock, signal: AbortSignal | undefined): Promise<void> {
  signal?.throwIfAborted();
  return new Promise((resolve) => {
    clock.after(LOOK_MS, resolve);
  });
}

function optionsOf({ signal }: Context, values: Values) {
  return { signal, dryRun: values["dry-run"] };
}

async function tell(
  { io, isJson }: Context,
  values: Values,
  done: MembersChangedResponse,
  text: string,
): Promise<number> {
  const lines = values["dry-run"] ? dryLines(done) : doneLines(done, text);
  await write(io.stdout, `${isJson ? jsonLine(done) : lines.join("\n")}\n`);
  return EXIT.ok;
}

function dryLines({ leaderId, before, after }: MembersChangedResponse): readonly string[] {
  if (before === undefined || after === undefined) return [];
  return [
    "dry run, nothing changed:",
    `now:  ${quorumText(before)}`,
    `then: ${quorumText(after)}; member ${leaderId} leads`,
  ];
}

function doneLines(
  { before, after, join }: MembersChangedResponse,
  text: string,
): readonly string[] {
  const isResized = after !== undefined && after.voters !== before?.voters;
  return [
    text,
    ...(isResized ? [`then: ${quorumText(after)}`] : []),
    ...(join === undefined ? [] : [startText(join)]),
  ];
}

/** The line has no options, since only the new machine knows its files and ports. */
function startText(join: string | undefined): string {
  return (
    `start it on its machine: raft-kv join ${shellWord(String(join))}\n` +
    "it takes --peer-secret-file, --data, TLS and ports like any node: as flags, or from RAFT_KV_CONFIG"
  );
}

function idOf(typed: string): number {
  const id = wholeNumber("an id", typed) ?? 0;
  if (id === 0) throw new UsageError("ids begin at 1");
  return id;
}

/** Parses `4=10.0.0.4:9004/10.0.0.4:8004`, as in `raft-kv server --cluster`. */
function placeOf(typed: string): Place {
  const [, id = "", peerAddress = "", clientAddress = ""] =
    /^(\d+)=([^/]+)\/([^/]+)$/u.exec(typed) ?? [];
  if (id === "") throw new UsageError(`a member must be ID=PEER/CLIENT, not ${typed}`);
  return { id: idOf(id), peerAddress, clientAddress };
}
