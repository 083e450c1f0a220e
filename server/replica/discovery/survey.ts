/**
 * Asks whichever nodes are at some addresses. Names may be stale or incomplete, so a survey is only
 * a list of answers: that nobody answers with data never proves that nobody has any.
 */
import { type Clock, Patience } from "../../../raft/index.ts";
import { parseJson } from "../../platform/json.ts";
import { HANDSHAKE_MS_MAX } from "../peer/outbound/dial.ts";
import { ANYBODY, DISCOVERY_PATH, PeerCaller } from "../peer/outbound/member-calls.ts";
import type { BareClaim } from "../peer/security/bare-claim.ts";
import type { WireConnection } from "../peer/wire.ts";
import { answerSchema, type DiscoveryAnswer, type Question, type Standing } from "./talk.ts";

/** The time for resolving a name, and again for one question, unless the last one was slow. */
const PATIENCE_MS = 2_000;
const WITHOUT_DISCOVER = silence("it runs without --discover");

export interface SurveyNetwork {
  connect(address: string, claim: BareClaim): WireConnection | undefined;
  /**
   * Finds all addresses for which a `host:port` stands; none if the name is unknown. A name may
   * have several lists of addresses, such as IPv4 and IPv6, of which `skipped` are left out.
   */
  resolve(name: string, skipped: number, done: (addresses: readonly string[]) => void): void;
}

export interface SurveyorParts {
  readonly network: SurveyNetwork;
  readonly clock: Clock;
  readonly secrets: readonly string[];
  /** Nodes with another token belong to another installation. */
  readonly token: string;
  /** The value of `--discover`. */
  readonly names: readonly string[];
}

export type Reply =
  | ({ readonly kind: "answer" } & DiscoveryAnswer)
  | { readonly kind: "silent"; readonly reason: string };

/** By address. */
type Replies = ReadonlyMap<string, Reply>;

export interface Survey {
  /** Each disk once, with an address at which it has answered. */
  readonly nodes: readonly (Standing & { readonly address: string })[];
  /** The other addresses, each with its reason, as texts for people. */
  readonly silent: readonly string[];
  /** Those of the other addresses at which a node with the secret runs without `--discover`. */
  readonly withoutDiscover: readonly string[];
}

export class Surveyor {
  readonly #parts: SurveyorParts;
  readonly #caller: PeerCaller;
  /** Ends the calls and timers that are under way. */
  readonly #pending = new Set<() => void>();
  /** The timeouts of the names and addresses that have answered the last time. */
  readonly #timeouts = new Map<string, Patience>();

  constructor(parts: SurveyorParts) {
    const { network, clock, secrets } = parts;
    this.#parts = parts;
    // The callee checks only the secret, so the caller needs no identity.
    const nobody = { id: 1, incarnation: 0, clusterId: "-", peerAddress: "-", featureLevel: 0 };
    this.#caller = new PeerCaller({
      self: { ...nobody, secrets },
      clock,
      connect: (address, claim) => network.connect(address, claim),
      isFresh: () => true,
      configurationIndex: () => 0,
    });
  }

  survey(done: (survey: Survey) => void): void {
    const { names } = this.#parts;
    const nodes = new Map<number, Survey["nodes"][number]>();
    const silent: string[] = [];
    const withoutDiscover: string[] = [];
    let open = names.length;
    const oneDone = (): void => {
      open -= 1;
      if (open > 0) return;
      silent.sort((a, b) => a.localeCompare(b));
      done({ nodes: [...nodes.values()], silent, withoutDiscover });
    };
    for (const name of names) {
      this.#look(name, 0, (replies) => {
        if (replies.size === 0) silent.push(`${name}: the name has no address`);
        for (const [address, reply] of replies) {
          if (reply === WITHOUT_DISCOVER) withoutDiscover.push(address);
          if (reply.kind === "silent") silent.push(`${address}: ${reply.reason}`);
          else nodes.set(reply.standing.incarnation, { ...reply.standing, address });
        }
        oneDone();
      });
    }
  }

  /**
   * Each list of a name's addresses stands for the same nodes. So only the first list with a node
   * counts, or the very first list if no node answers anywhere.
   */
  #look(name: string, skipped: number, done: (replies: Replies) => void): void {
    const replies = new Map<string, Reply>();
    const resolved = this.#limited<readonly string[]>(`${name} ${skipped}`, [], (addresses) => {
      let open = addresses.length;
      if (open === 0) done(replies);
      for (const address of addresses) {
        this.ask(address, { kind: "look" }, (reply) => {
          replies.set(address, reply);
          open -= 1;
          if (open > 0) return;
          if (hasNode(replies)) done(replies);
          else this.#look(name, skipped + 1, (next) => done(hasNode(next) ? next : replies));
        });
      }
    });
    this.#parts.network.resolve(name, skipped, (found) => resolved(found, found.length > 0));
  }

  ask(peerAddress: string, question: Question, done: (reply: Reply) => void): void {
    const callee = { id: ANYBODY, incarnation: 0, role: "learner", clientAddress: "" } as const;
    const conversation = this.#caller.open({ ...callee, peerAddress });
    const late = silence("it does not answer");
    const end = this.#limited(peerAddress, late, done, () => conversation?.close());
    const text = Buffer.from(JSON.stringify(question)).toString("base64url");
    const call = { method: "GET", path: `${DISCOVERY_PATH}?${text}`, headers: {} } as const;
    conversation?.call(
      call,
      () => {},
      (outcome) => {
        if (outcome.kind === "upgraded") outcome.stream.close();
        else if (outcome.kind === "answered") end(this.#replyOf(outcome.note), true);
        else end(silence(outcome.reason));
      },
    );
  }

  /** Nothing more is reported afterwards. */
  close(): void {
    for (const abort of this.#pending) abort();
  }

  #replyOf(text = ""): Reply {
    const answer = answerSchema.safeParse(parseJson(text)).data;
    if (answer === undefined) return WITHOUT_DISCOVER;
    const isOurs = answer.standing.token === this.#parts.token;
    return isOurs ? { kind: "answer", ...answer } : silence("it has another --token");
  }

  /**
   * Returns a function that calls `done` once. When the time is up, it is called with `late`. The
   * call goes on, because only a late answer tells a slow node from a dead one, for which no survey
   * should wait longer.
   */
  #limited<Value>(
    callee: string,
    late: Value,
    done: (value: Value) => void,
    release?: () => void,
  ): (value: Value, isAnswer?: boolean) => void {
    const { clock } = this.#parts;
    const startedAtMs = clock.now();
    let isLate = false;
    const timeout = clock.after(this.#timeouts.get(callee)?.ms ?? PATIENCE_MS, () => {
      isLate = true;
      done(late);
    });
    const abort = (): void => {
      this.#pending.delete(abort);
      timeout.cancel();
      ceiling.cancel();
      release?.();
    };
    const end = (value: Value, isAnswer = false): void => {
      if (!this.#pending.has(abort)) return;
      abort();
      if (isAnswer) this.#timeouts.set(callee, timeoutAfter(clock.now() - startedAtMs));
      else this.#timeouts.delete(callee);
      if (!isLate) done(value);
    };
    const ceiling = clock.after(HANDSHAKE_MS_MAX, () => end(late));
    this.#pending.add(abort);
    return end;
  }
}

function timeoutAfter(answerMs: number): Patience {
  const timeout = new Patience(PATIENCE_MS, HANDSHAKE_MS_MAX);
  timeout.expect(answerMs, 0);
  return timeout;
}

function hasNode(replies: Replies): boolean {
  return [...replies.values()].some((one) => one.kind === "answer" || one === WITHOUT_DISCOVER);
}

function silence(reason: string): Reply {
  return { kind: "silent", reason };
}
