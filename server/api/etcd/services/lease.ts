/** The service Lease. Times are whole seconds, as etcd has them. */

import { randomInt } from "node:crypto";
import { databaseOf, encodeLease, type Int64, type KvReader } from "../../../kv/index.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import type { Identity } from "../identity.ts";
import { SMALL_BYTES } from "../limits.ts";
import { type Inlet, type Method, type Outlet, type Respond, read, unary } from "../method.ts";
import {
  LEASE_EXISTS,
  LEASE_NOT_FOUND,
  OK,
  PERMISSION_DENIED,
  Status,
  statusOfRefusal,
  TOO_MANY_REQUESTS,
  TTL_TOO_LARGE,
} from "../status.ts";
import type { Visitor } from "../visitors.ts";
import type { Form } from "../wire/form.ts";
import { HEADER_ONLY, NOTHING } from "../wire/kv-messages.ts";
import {
  GRANT_REQUEST,
  GRANT_RESPONSE,
  type GrantRequest,
  type GrantResponse,
  KEEP_ALIVE_RESPONSE,
  LEASE,
  LEASES_RESPONSE,
  TIME_TO_LIVE_REQUEST,
  TIME_TO_LIVE_RESPONSE,
  type TimeToLiveRequest,
  type TimeToLiveResponse,
} from "../wire/lease-messages.ts";
import type { RangeParts } from "./range.ts";
import { submit, unexpected, type Writer, writerOf } from "./submit.ts";

const SECOND_MS = 1_000;
/** The minimum of etcd with its default timeouts. A shorter TTL is raised to this one. */
const TTL_MIN = 2;
const TTL_MAX = 9_000_000_000;
const LEASES_PER_PAGE = 10_000;
/** The largest range from which a number can be drawn. */
const DRAWN_MAX = 2 ** 48 - 1;

export function leaseMethods(parts: RangeParts): Record<string, Method> {
  const { identity } = parts;
  return {
    LeaseGrant: unary(GRANT_REQUEST, GRANT_RESPONSE, (visitor, asked, answer, { caller }) =>
      grant(identity, writerOf(visitor, caller), asked, answer),
    ),
    LeaseRevoke: unary(LEASE, HEADER_ONLY, (visitor, { ID: lease }, answer, { caller }) => {
      submit(writerOf(visitor, caller), encodeLease({ kind: "revoke", lease }), (result) => {
        if (result instanceof Status) return answer(result);
        if (result.kind !== "deleted") throw unexpected(result);
        // A follower answers before it has applied the command itself.
        answer({ header: identity.header(result.revision) });
      });
    }),
    LeaseTimeToLive: unary(TIME_TO_LIVE_REQUEST, TIME_TO_LIVE_RESPONSE, (visitor, asked, answer) =>
      timeToLive(parts, visitor, asked, answer),
    ),
    LeaseLeases: unary(NOTHING, LEASES_RESPONSE, ({ gateway }, _asked, answer) => {
      gateway.read(READ_OF_NO_KEYS, (outcome) => {
        if (outcome.kind === "refused") answer(statusOfRefusal(outcome.reason));
        else answer({ header: identity.header(), leases: leasesIn(gateway.reader) });
      });
    }),
    LeaseKeepAlive: {
      kind: "stream",
      open: (visitor, form, outlet) => new KeepAlive(identity, visitor, form, outlet),
    },
  };
}

export function grant(
  identity: Identity,
  writer: Writer,
  { TTL: seconds, ID: lease }: GrantRequest,
  answer: Respond<GrantResponse>,
): void {
  if (seconds > TTL_MAX) {
    answer(TTL_TOO_LARGE);
    return;
  }
  const ttlMs = Math.max(TTL_MIN, seconds) * SECOND_MS;
  const wanted = lease === 0 ? randomInt(1, DRAWN_MAX) : lease;
  submit(writer, encodeLease({ kind: "grant", lease: wanted, ttlMs }), (result) => {
    const isTaken = lease === 0 && result === LEASE_EXISTS;
    if (isTaken) return grant(identity, writer, { TTL: seconds, ID: lease }, answer);
    if (result instanceof Status) return answer(result);
    if (result.kind !== "lease") throw unexpected(result);
    answer({ header: identity.header(), ID: result.lease, TTL: result.ttlMs / SECOND_MS });
  });
}

function timeToLive(
  { identity, memory }: RangeParts,
  { gateway }: Visitor,
  { ID, keys: wantsKeys }: TimeToLiveRequest,
  answer: Respond<TimeToLiveResponse>,
): void {
  gateway.read(READ_OF_NO_KEYS, (outcome) => {
    if (outcome.kind === "refused") return answer(statusOfRefusal(outcome.reason));
    const header = identity.header();
    const lease = gateway.reader.lease(ID);
    if (lease === undefined) return answer({ header, ID, TTL: -1 });
    // Only the log ends a lease. While nothing commits, the lease may still get its time back.
    const leftMs = Math.max(0, lease.expiresAt - gateway.clocks.clusterTime);
    const isMissing = (key: string): boolean =>
      gateway.guard?.missing({ right: "read", key }) !== undefined;
    const all = wantsKeys ? gateway.reader.leasedKeys(ID) : [];
    const keys = all.filter((key) => databaseOf(key) === 0);
    if (keys.some(isMissing)) return answer(PERMISSION_DENIED);
    const bytes = keys.reduce((sum, key) => sum + key.length, 0);
    if (bytes > SMALL_BYTES && !memory.hasRoom("etcd-buffers", bytes))
      return answer(TOO_MANY_REQUESTS);
    answer({
      header,
      ID,
      TTL: Math.floor(leftMs / SECOND_MS),
      grantedTTL: lease.ttlMs / SECOND_MS,
      keys,
    });
  });
}

function leasesIn(reader: KvReader): readonly { readonly ID: Int64 }[] {
  const leases: { readonly ID: Int64 }[] = [];
  for (let page = reader.leasesAfter(0, LEASES_PER_PAGE); page.length > 0; ) {
    for (const { id: ID } of page) leases.push({ ID });
    const last = page.at(-1);
    page = last === undefined ? [] : reader.leasesAfter(last.id, LEASES_PER_PAGE);
  }
  return leases;
}

/** Renews leases as they are named, on one stream for all of a client's leases. */
class KeepAlive implements Inlet {
  readonly #identity: Identity;
  readonly #visitor: Visitor;
  readonly #form: Form;
  readonly #outlet: Outlet;
  #renewing = 0;
  #isFinished = false;

  constructor(identity: Identity, visitor: Visitor, form: Form, outlet: Outlet) {
    this.#identity = identity;
    this.#visitor = visitor;
    this.#form = form;
    this.#outlet = outlet;
  }

  receive(message: Buffer): void {
    const asked = read(this.#form, LEASE, message);
    if (asked instanceof Status) {
      this.#outlet.end(asked);
      return;
    }
    const { ID } = asked;
    // A lease may end after it was renewed, and its client must not see that revision here.
    const header = this.#identity.header();
    this.#renewing += 1;
    submit(this.#visitor, encodeLease({ kind: "renew", lease: ID }), (result) => {
      this.#renewing -= 1;
      if (result instanceof Status && result !== LEASE_NOT_FOUND) return this.#outlet.end(result);
      const ttlMs = !(result instanceof Status) && result.kind === "lease" ? result.ttlMs : 0;
      const renewed = { header, ID, TTL: ttlMs / SECOND_MS };
      this.#outlet.send(this.#form.encode(KEEP_ALIVE_RESPONSE, renewed));
      if (this.#isFinished) this.finished();
    });
  }

  finished(): void {
    this.#isFinished = true;
    if (this.#renewing === 0) this.#outlet.end(OK);
  }

  /** The answers are short, and each follows a request. */
  drained(): void {}

  closed(): void {}
}
