/** The subcommands of CLIENT for caches in clients. */
import type { ByteString } from "../../../kv/index.ts";
import { type Action, fail, now, SYNTAX_ERROR } from "../action.ts";
import type { Session } from "../connection/session.ts";
import type { Reply } from "../wire/reply.ts";

const UNSUPPORTED: ReadonlySet<string> = new Set([
  "BCAST",
  "NOLOOP",
  "OPTOUT",
  "PREFIX",
  "REDIRECT",
]);
const NEEDS_RESP3 = fail("ERR CLIENT TRACKING needs RESP3: send HELLO 3 first");
const IN_TRANSACTION = fail("ERR CLIENT TRACKING cannot be part of a transaction");
const OTHER_MODE = fail("ERR to switch OPTIN on or off, send CLIENT TRACKING OFF first");
const NOT_OPTIN = fail("ERR CLIENT CACHING needs YES, and CLIENT TRACKING ON OPTIN before it");

export function setTracking(words: readonly ByteString[], session: Session): Action {
  const [state, ...options] = words.map((word) => word.toUpperCase());
  const other = options.find((option) => option !== "OPTIN");
  if (other !== undefined && UNSUPPORTED.has(other)) {
    return fail(`ERR CLIENT TRACKING does not support ${other}: its only option is OPTIN`);
  }
  if (other !== undefined || (state !== "ON" && state !== "OFF")) return SYNTAX_ERROR;
  if (session.transaction.isOpen) return session.transaction.refuse(IN_TRANSACTION);
  const mode = state === "OFF" ? undefined : options.length > 0 ? "optin" : "all";
  if (mode !== undefined && session.reply.protocol !== 3) return NEEDS_RESP3;
  if (mode !== undefined && mode !== (session.tracking?.mode ?? mode)) return OTHER_MODE;
  const answer = (reply: Reply): void => {
    session.setTracking(mode);
    reply.ok();
  };
  return { kind: "now", isLast: true, answer };
}

export function setCaching([choice = ""]: readonly ByteString[], { tracking }: Session): Action {
  if (tracking?.mode !== "optin" || choice.toUpperCase() !== "YES") return NOT_OPTIN;
  tracking.isCaching = true;
  return now((reply) => reply.ok());
}

export function trackingInfo({ tracking }: Session): Action {
  const flags = [tracking === undefined ? "off" : "on"];
  if (tracking?.mode === "optin") flags.push("optin");
  if (tracking?.isCaching === true) flags.push("caching-yes");
  return now((reply) => {
    reply.map(3);
    reply.bulk("flags");
    reply.set(flags.length);
    for (const flag of flags) reply.bulk(flag);
    reply.bulk("redirect");
    reply.integer(tracking === undefined ? -1 : 0);
    reply.bulk("prefixes");
    reply.list(0);
  });
}
