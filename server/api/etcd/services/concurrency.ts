/** The services Lock and Election. A lock is an election without values (contenders.ts). */
import type { Clock } from "../../../../raft/index.ts";
import {
  type ByteString,
  encodeNested,
  type NestedCompare,
  type NestedOperation,
  rangeOf,
} from "../../../kv/index.ts";
import {
  type Caller,
  type Inlet,
  type Method,
  type Outlet,
  type Respond,
  read,
  unary,
} from "../method.ts";
import { CODES, GIVEN_UP, Status, TOO_MANY_REQUESTS } from "../status.ts";
import type { Visitor } from "../visitors.ts";
import type { WatchParts } from "../watch/watch-service.ts";
import {
  CAMPAIGN_REQUEST,
  CAMPAIGN_RESPONSE,
  type CampaignRequest,
  LEADER_REQUEST,
  LEADER_RESPONSE,
  LOCK_REQUEST,
  LOCK_RESPONSE,
  PROCLAIM_REQUEST,
  RESIGN_REQUEST,
  UNLOCK_REQUEST,
} from "../wire/concurrency-messages.ts";
import type { Form } from "../wire/form.ts";
import { HEADER_ONLY, type HeaderOnly, type KeyValue } from "../wire/kv-messages.ts";
import { awaitChange, findContenders, rangeOfName } from "./contenders.ts";
import { refusalOfKey } from "./keys.ts";
import { grant } from "./lease.ts";
import { deletionOf, putOf } from "./operations.ts";
import { submit, unexpected, type Writer, writerOf } from "./submit.ts";
import { put } from "./writes.ts";

const EXPIRED = new Status(CODES.unknown, "mutex: session is expired");
const NOT_LEADER = new Status(CODES.unknown, "election: not leader");
const NO_LEADER = new Status(CODES.unknown, "election: no leader");
const NO_LEADER_KEY = new Status(CODES.unknown, '"leader" field must be provided');
/** The lease of a contender that names none, as in etcd. */
const DEFAULT_LEASE = { TTL: 60, ID: 0 };
const PLAIN = { prev_kv: false, ignore_value: false, ignore_lease: false };
const NOPUT = 0;
const AGAIN_MS = 100;

interface Parts extends WatchParts {
  readonly clock: Pick<Clock, "after">;
}

export function lockMethods(parts: Parts): Record<string, Method> {
  const { identity } = parts;
  return {
    Lock: unary(LOCK_REQUEST, LOCK_RESPONSE, (visitor, asked, answer, { caller }) => {
      contend(parts, visitor, caller, { ...asked, value: "" }, (own) => {
        answer(own instanceof Status ? own : { header: identity.header(), key: own.key });
      });
    }),
    Unlock: unary(UNLOCK_REQUEST, HEADER_ONLY, (visitor, { key }, answer, { caller }) => {
      change(parts, writerOf(visitor, caller), { key }, answer);
    }),
  };
}

export function electionMethods(parts: Parts): Record<string, Method> {
  const { identity } = parts;
  return {
    Campaign: unary(CAMPAIGN_REQUEST, CAMPAIGN_RESPONSE, (visitor, asked, answer, { caller }) => {
      contend(parts, visitor, caller, asked, (own) => {
        if (own instanceof Status) return answer(own);
        const { key, create_revision: rev, lease } = own;
        answer({ header: identity.header(), leader: { name: asked.name, key, rev, lease } });
      });
    }),
    Proclaim: unary(
      PROCLAIM_REQUEST,
      HEADER_ONLY,
      (visitor, { leader, value }, answer, { caller }) => {
        if (leader === undefined) return answer(NO_LEADER_KEY);
        const { key, rev, lease } = leader;
        // A key that does not exist has this revision.
        if (rev === 0) return answer(NOT_LEADER);
        const write = putOf({ ...PLAIN, key, value, lease });
        change(
          parts,
          writerOf(visitor, caller),
          { key, only: ["create-revision", rev], write },
          answer,
        );
      },
    ),
    Resign: unary(RESIGN_REQUEST, HEADER_ONLY, (visitor, { leader }, answer, { caller }) => {
      if (leader === undefined) return answer(NO_LEADER_KEY);
      change(
        parts,
        writerOf(visitor, caller),
        { key: leader.key, only: ["create-revision", leader.rev] },
        answer,
      );
    }),
    Leader: unary(LEADER_REQUEST, LEADER_RESPONSE, (visitor, { name }, answer) => {
      findContenders(visitor, name, (found) => {
        if (found instanceof Status) return answer(found);
        const [kv] = found.contenders;
        answer(kv === undefined ? NO_LEADER : { header: identity.header(found.revision), kv });
      });
    }),
    Observe: {
      kind: "stream",
      open: (visitor, form, outlet) => observe(parts, visitor, form, outlet),
    },
  };
}

interface Change {
  readonly key: ByteString;
  readonly only?: readonly [target: "revision" | "create-revision", operand: number];
  /** By default, the key is deleted. */
  readonly write?: NestedOperation;
}

function change(
  { identity }: WatchParts,
  writer: Writer,
  { key, only, write }: Change,
  answer: Respond<HeaderOnly>,
): void {
  const refusal = refusalOfKey({ key });
  if (refusal !== undefined) {
    answer(refusal);
    return;
  }
  const keys = { key: rangeOf(key) };
  const compares: NestedCompare[] =
    only === undefined ? [] : [{ target: only[0], operator: "=", keys, operand: only[1] }];
  const whenMet = [write ?? deletionOf({ key, range_end: "", prev_kv: false })];
  submit(writer, encodeNested({ compares, whenMet, otherwise: [] }), (result) => {
    if (result instanceof Status) return answer(result);
    if (result.kind !== "nested") throw unexpected(result);
    const isLost = write !== undefined && !result.succeeded;
    answer(isLost ? NOT_LEADER : { header: identity.header(result.revision) });
  });
}

/** A key that an overload left behind would get the lock, and keep it as long as its lease. */
function withdraw(parts: Parts, writer: Writer, deletion: Change, done: () => void): void {
  change(parts, writer, deletion, (answer) => {
    const isRefused = answer instanceof Status && answer.text === TOO_MANY_REQUESTS.text;
    if (isRefused) parts.clock.after(AGAIN_MS, () => withdraw(parts, writer, deletion, done));
    else done();
  });
}

/**
 * Calls `done` with the caller's key once it is the oldest one. Each call writes the key, and one
 * that fails removes it only if it was not written again: the client may have repeated the call at
 * another node, and hold the lock by now.
 */
function contend(
  parts: Parts,
  visitor: Visitor,
  caller: Caller,
  { name, lease, value }: CampaignRequest,
  done: (own: KeyValue | Status) => void,
): void {
  const writer = writerOf(visitor, caller);
  if (lease === 0) {
    grant(parts.identity, writer, DEFAULT_LEASE, (granted) => {
      if (granted instanceof Status) done(granted);
      else contend(parts, visitor, caller, { name, value, lease: granted.ID ?? 0 }, done);
    });
    return;
  }
  const key = `${name}/${lease.toString(16)}`;
  put(parts.identity, writer, { ...PLAIN, key, value, lease, prev_kv: true }, (written) => {
    if (written instanceof Status) return done(written);
    // The key of an earlier call may hold the lock, which this call must not take from it.
    let mayHold = written.prev_kv !== undefined;
    const fail = (status: Status): void => {
      const only = ["revision", written.header?.revision ?? 0] as const;
      if (mayHold) done(status);
      else withdraw(parts, visitor, { key, only }, () => done(status));
    };
    const look = (): void =>
      findContenders(visitor, name, (found) => {
        if (found instanceof Status) return fail(found);
        const at = found.contenders.findIndex((contender) => contender.key === key);
        const own = found.contenders[at];
        const before = found.contenders[at - 1];
        if (own === undefined) return done(EXPIRED);
        if (before === undefined) return caller.isWaiting ? done(own) : fail(GIVEN_UP);
        mayHold = false;
        const wanted = { key: before.key, start_revision: found.revision + 1, filters: [NOPUT] };
        awaitChange(parts, [visitor, caller], wanted, (ended) => (ended ? fail(ended) : look()));
      });
    look();
  });
}

/** Sends the leader whenever it or its value has changed. A slow client gets the newest one. */
function observe(parts: Parts, visitor: Visitor, form: Form, outlet: Outlet): Inlet {
  let toldRevision = 0;
  let hasBegun = false;
  let isOver = false;
  let stop = (): void => {};
  let goOn: (() => void) | undefined;
  const whenGivenUp = (run: () => void): void => {
    stop = run;
  };
  const caller = { address: outlet.address, whenGivenUp };
  const look = (name: ByteString): void =>
    findContenders(visitor, name, (found) => {
      if (isOver) return;
      if (found instanceof Status) return outlet.end(found);
      const { contenders, revision } = found;
      const [kv] = contenders;
      if (kv !== undefined && kv.mod_revision !== toldRevision) {
        toldRevision = kv.mod_revision;
        const header = parts.identity.header(revision);
        if (!outlet.send(form.encode(LEADER_RESPONSE, { header, kv }))) {
          goOn = () => look(name);
          return;
        }
      }
      const keys = kv === undefined ? rangeOfName(name) : { key: kv.key };
      awaitChange(parts, [visitor, caller], { ...keys, start_revision: revision + 1 }, (ended) =>
        ended ? outlet.end(ended) : look(name),
      );
    });
  return {
    receive: (body) => {
      const asked = read(form, LEADER_REQUEST, body);
      if (asked instanceof Status) outlet.end(asked);
      else if (!hasBegun) look(asked.name);
      hasBegun = true;
    },
    finished: () => {},
    drained: () => {
      const run = goOn;
      goOn = undefined;
      run?.();
    },
    closed: () => {
      isOver = true;
      stop();
    },
  };
}
