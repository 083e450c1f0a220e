/** The subcommands of CLIENT for caches in clients. */
import { LIMITS } from "../../../../clients/contract.ts";
import type { ByteString } from "../../../kv/index.ts";
import { type Action, fail, NOT_AN_INTEGER, now, SYNTAX_ERROR } from "../action.ts";
import { isOfSameNode } from "../connection/client-ids.ts";
import type { Session } from "../connection/session.ts";
import { safeInteger } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import type { Tracking, TrackingMode, TrackingOptions } from "./tracking.ts";

const FLAGS: ReadonlySet<string> = new Set(["BCAST", "NOLOOP", "OPTIN", "OPTOUT"]);
const PREFIXES_MAX = 1_000;

const IN_TRANSACTION = fail("ERR CLIENT TRACKING cannot be part of a transaction");
const TWO_REDIRECTS = fail("ERR A client can only redirect to a single other client");
/** Frappe goes on without its local cache only after these words of Redis. */
const NO_TARGET_TEXT = "ERR The client ID you want redirect to does not exist";
const NO_TARGET = fail(NO_TARGET_TEXT);
const OTHER_NODE = fail(
  `${NO_TARGET_TEXT}: it is not one of this node; open both connections at the same node`,
);
const OTHER_TOKEN = fail("NOPERM the client ID you want redirect to has another token");
const NEEDS_BCAST = fail("ERR PREFIX option requires BCAST mode to be enabled");
const OPT_WITH_BCAST = fail("ERR OPTIN and OPTOUT are not compatible with BCAST");
const BOTH_OPTS = fail("ERR You can't specify both OPTIN mode and OPTOUT mode");
const SWITCH =
  "before disabling tracking for this client, and then re-enabling it with a different mode.";
const BCAST_SWITCH = fail(`ERR You can't switch BCAST mode on/off ${SWITCH}`);
const OPT_SWITCH = fail(`ERR You can't switch OPTIN/OPTOUT mode ${SWITCH}`);
const MANY_PREFIXES = fail(
  `ERR a connection has at most ${PREFIXES_MAX} prefixes of ${LIMITS.nameBytesMax} bytes`,
);
const NO_ROOM = "UNAVAILABLE this node has the maximum number of prefixes for tracking";
const NO_EXCEPTIONS = fail(
  "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or " +
    "OPTOUT mode enabled",
);

interface Asked {
  readonly flags: Set<string>;
  readonly prefixes: ByteString[];
  redirect: TrackingOptions["redirect"];
}

function parse(words: readonly ByteString[], session: Session): Asked | Action {
  const asked: Asked = { flags: new Set(), prefixes: [], redirect: undefined };
  for (let at = 0; at < words.length; at += 1) {
    const name = words[at]?.toUpperCase() ?? "";
    if (FLAGS.has(name)) {
      asked.flags.add(name);
      continue;
    }
    at += 1;
    const value = words[at];
    if (value === undefined || (name !== "PREFIX" && name !== "REDIRECT")) return SYNTAX_ERROR;
    if (name === "PREFIX") {
      asked.prefixes.push(value);
      continue;
    }
    const redirect = asked.redirect === undefined ? redirectTo(value, session) : TWO_REDIRECTS;
    if ("kind" in redirect) return redirect;
    asked.redirect = redirect;
  }
  return asked;
}

function redirectTo(
  word: ByteString,
  { client, node, inbox: own }: Session,
): NonNullable<TrackingOptions["redirect"]> | Action {
  const id = safeInteger(word);
  if (id === undefined) return NOT_AN_INTEGER;
  const inbox = node.clients.find((other) => other.id === id)?.session?.inbox;
  if (inbox === undefined) return id <= 0 || isOfSameNode(id, client.id) ? NO_TARGET : OTHER_NODE;
  return inbox.accepts(own) ? { id, inbox } : OTHER_TOKEN;
}

function modeOf({ flags, prefixes }: Asked, old: TrackingMode | undefined): TrackingMode | Action {
  const isBroadcast = flags.has("BCAST");
  if (!isBroadcast && prefixes.length > 0) return NEEDS_BCAST;
  if (old !== undefined && isBroadcast !== (old === "bcast")) return BCAST_SWITCH;
  if (isBroadcast) return flags.has("OPTIN") || flags.has("OPTOUT") ? OPT_WITH_BCAST : "bcast";
  if (flags.has("OPTIN") && flags.has("OPTOUT")) return BOTH_OPTS;
  if (flags.has("OPTIN")) return old === "optout" ? OPT_SWITCH : "optin";
  if (flags.has("OPTOUT")) return old === "optin" ? OPT_SWITCH : "optout";
  return "all";
}

function refusalOfPrefixes(
  added: readonly ByteString[],
  existing: readonly ByteString[],
): Action | undefined {
  const isLong = added.some(({ length }) => length > LIMITS.nameBytesMax);
  if (isLong || added.length + existing.length > PREFIXES_MAX) return MANY_PREFIXES;
  // In sorted order, a prefix comes right before all that begin with it.
  const sorted = [...added, ...existing]
    .map((text, at) => ({ text, at }))
    .sort((a, b) => (a.text < b.text ? -1 : 1));
  let stem: (typeof sorted)[number] | undefined;
  for (const next of sorted) {
    if (stem === undefined || !next.text.startsWith(stem.text)) {
      stem = next;
      continue;
    }
    const [first, second] = stem.at < next.at ? [stem, next] : [next, stem];
    if (first.at >= added.length) continue;
    const which = second.at < added.length ? "another provided" : "an existing";
    return fail(
      `ERR Prefix '${first.text}' overlaps with ${which} prefix '${second.text}'. ` +
        "Prefixes for a single client must not overlap.",
    );
  }
  return undefined;
}

function optionsOf(asked: Asked, tracking: Tracking | undefined): TrackingOptions | Action {
  const mode = modeOf(asked, tracking?.options.mode);
  if (typeof mode !== "string") return mode;
  const { flags, redirect } = asked;
  const prefixes = mode === "bcast" && asked.prefixes.length === 0 ? [""] : asked.prefixes;
  const options = { mode, skipsOwn: flags.has("NOLOOP"), redirect, prefixes };
  return refusalOfPrefixes(asked.prefixes, tracking?.prefixes ?? []) ?? options;
}

export function setTracking([word = "", ...rest]: readonly ByteString[], session: Session): Action {
  const state = word.toUpperCase();
  const asked = parse(rest, session);
  if ("kind" in asked) return asked;
  if (state !== "ON" && state !== "OFF") return SYNTAX_ERROR;
  if (session.transaction.isOpen) return session.transaction.refuse(IN_TRANSACTION);
  const options = state === "ON" ? optionsOf(asked, session.tracking) : undefined;
  if (options !== undefined && "kind" in options) return options;
  const answer = (reply: Reply): void => {
    if (session.setTracking(options)) reply.ok();
    else reply.error(NO_ROOM);
  };
  return { kind: "now", isLast: true, answer };
}

export function setCaching([word = ""]: readonly ByteString[], { tracking }: Session): Action {
  if (tracking === undefined) return NO_EXCEPTIONS;
  const choice = word.toUpperCase();
  if (choice !== "YES" && choice !== "NO") return SYNTAX_ERROR;
  const mode = choice === "YES" ? "OPTIN" : "OPTOUT";
  if (tracking.options.mode.toUpperCase() !== mode) {
    const only = `is only valid when tracking is enabled in ${mode} mode.`;
    return fail(`ERR CLIENT CACHING ${choice} ${only}`);
  }
  tracking.isException = true;
  return now((reply) => reply.ok());
}

/** 0 for none, and -1 without tracking. */
function redirectOf(tracking: Tracking | undefined): number {
  return tracking === undefined ? -1 : (tracking.options.redirect?.id ?? 0);
}

export function getRedirect({ tracking }: Session): Action {
  const id = redirectOf(tracking);
  return now((reply) => reply.integer(id));
}

function flagsOf({ options: { mode, skipsOwn }, isException, isRedirectBroken }: Tracking) {
  const flags = mode === "all" ? ["on"] : ["on", mode];
  if (isException && mode === "optin") flags.push("caching-yes");
  if (isException && mode === "optout") flags.push("caching-no");
  if (skipsOwn) flags.push("noloop");
  if (isRedirectBroken) flags.push("broken_redirect");
  return flags;
}

export function trackingInfo({ tracking }: Session): Action {
  const flags = tracking === undefined ? ["off"] : flagsOf(tracking);
  const id = redirectOf(tracking);
  const prefixes = tracking?.prefixes.toSorted((a, b) => (a < b ? -1 : 1)) ?? [];
  return now((reply) => {
    reply.map(3);
    reply.bulk("flags");
    reply.set(flags.length);
    for (const flag of flags) reply.bulk(flag);
    reply.bulk("redirect");
    reply.integer(id);
    reply.bulk("prefixes");
    reply.bulks(prefixes);
  });
}
