/** Wraps a client's `fetch` in all that applies to each of its requests. */
import type { ClientClock } from "../clock.ts";
import type { Defaults } from "../edition.ts";
import type { KvClientOptions } from "../options.ts";
import { unlessAborted } from "./aborts.ts";
import type { Fetch } from "./http-try.ts";
import { withTunnel } from "./tunnel.ts";
import { withClusterNames } from "./unnamed-nodes.ts";

interface ChainParts {
  readonly defaults: Defaults;
  /** Undefined for the client that a program has created itself. */
  readonly database: number | undefined;
  readonly endpoints: readonly string[];
  readonly clock: ClientClock;
}

export function fetchChain(options: KvClientOptions, parts: ChainParts): Fetch {
  const { defaults, database, endpoints, clock } = parts;
  const given: Fetch = options.fetch ?? ((url, init) => fetch(url, init));
  const base = defaults.forbidsCaching ? uncached(given) : given;
  const send = database === undefined ? base : inDatabase(base, database);
  const own = signed(withTunnel(send, endpoints), options.token);
  return withClusterNames(options.json === "text" ? withJsonText(own) : own, clock);
}

/**
 * Adds the token to every request. A function is called each time, so that it can return a newer
 * token.
 */
function signed(fetch: Fetch, token: KvClientOptions["token"]): Fetch {
  if (token === undefined) return fetch;
  return async (url, init) => {
    const { signal } = init;
    const ask = async () => (typeof token === "string" ? token : token());
    // The function may never settle.
    const bearer = await unlessAborted(signal, ask, () => signal.reason);
    return fetch(url, { ...init, headers: { ...init.headers, authorization: `Bearer ${bearer}` } });
  };
}

/** Next.js 14 caches the answers of `fetch`, whatever their headers say. */
function uncached(fetch: Fetch): Fetch {
  return (url, init) => fetch(url, { ...init, cache: "no-store" });
}

/** A watch is among them, because it must be refused and not show database 0. */
const OF_KEYS =
  /^(?:(?!\/v1\/).)*\/v1\/(?:kv|txn|keys|export|collections|queues|jobs|watch|tunnel)\b/u;

function inDatabase(fetch: Fetch, db: number): Fetch {
  return (url, init) =>
    fetch(OF_KEYS.test(url) ? `${url}${url.includes("?") ? "&" : "?"}db=${db}` : url, init);
}

/** Loaded when it is used: few pages need it. */
function withJsonText(fetch: Fetch): Fetch {
  const loaded = import("../encoding/json-text.ts").then(({ keepingJsonText }) =>
    keepingJsonText(fetch),
  );
  return async (url, init) => (await loaded)(url, init);
}
