/**
 * Manages the calls of this process. Each is sent until there is an answer or its time is up, and
 * is executed at most once, even if leaders and connections change.
 */
import type { Clock } from "../../../../raft/index.ts";
import { READ_OF_NO_KEYS } from "../../../api/due/shown.ts";
import type { Gateway } from "../../../api/gateway.ts";
import type { ReadOutcome, WriteOutcome } from "../../../replica/outcome.ts";
import { encodeCall, type MachineAnswer, type MachineCall } from "./call.ts";
import { MachineError, ReplicaError } from "./errors.ts";
import { answerOf } from "./hosted-machine.ts";

const UNDER_WAY_MAX = 10_000;
const PAUSE_MS = 25;

type Read<Seen> =
  | { readonly kind: "seen"; readonly seen: Seen }
  | Extract<ReadOutcome, { kind: "refused" }>;

/** Returns the gateway of the node's current state, which a repair replaces. */
type PresentGateway = () => Pick<Gateway, "submit" | "read" | "clocks">;

export class Caller {
  readonly #id: number;
  readonly #gateway: PresentGateway;
  readonly #clock: Clock;
  /** The current calls, by ascending sequence number. */
  readonly #underWay = new Set<number>();
  #sequence = 0;

  /** `id` must be unique for this process. */
  constructor(id: number, gateway: PresentGateway, clock: Clock) {
    this.#id = id;
    this.#gateway = gateway;
    this.#clock = clock;
  }

  async call(json: string, timeoutMs: number): Promise<unknown> {
    if (this.#underWay.size >= UNDER_WAY_MAX) {
      throw new ReplicaError(`${UNDER_WAY_MAX} calls are in progress`, "not_applied");
    }
    this.#sequence += 1;
    const sequence = this.#sequence;
    this.#underWay.add(sequence);
    try {
      const answer = await this.#ask({ sequence, json, timeoutMs });
      if (answer.kind === "thrown") throw new MachineError(answer.message);
      if (answer.kind === "late") throw new ReplicaError("no answer for minutes", "unknown");
      if (answer.loss !== undefined)
        throw new MachineError(`the command was applied, but ${answer.loss}`);
      return answer.result;
    } finally {
      this.#underWay.delete(sequence);
    }
  }

  /** Runs `look` in the turn in which the read is granted. */
  async read<Seen>(look: () => Seen, timeoutMs: number): Promise<Seen> {
    const untilMs = this.#clock.now() + timeoutMs;
    for (;;) {
      const read = await this.#look(look);
      if (read.kind === "seen") return read.seen;
      if (this.#clock.now() + PAUSE_MS > untilMs) {
        throw new ReplicaError(`no answer in ${timeoutMs} ms: ${read.reason}`, "not_applied");
      }
      await this.#pause();
    }
  }

  #look<Seen>(look: () => Seen): Promise<Read<Seen>> {
    return new Promise((resolve, reject) => {
      this.#gateway().read(READ_OF_NO_KEYS, (outcome) => {
        if (outcome.kind === "refused") {
          resolve(outcome);
          return;
        }
        // An error in `look` belongs to the caller, not to the replica.
        try {
          resolve({ kind: "seen", seen: look() });
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  async #ask(parts: { sequence: number; json: string; timeoutMs: number }): Promise<MachineAnswer> {
    const { timeoutMs, ...rest } = parts;
    const untilMs = this.#clock.now() + timeoutMs;
    let sentAt = 0;
    let outcome: "not_applied" | "unknown" = "not_applied";
    for (;;) {
      // A node that repairs its log lacks the time. A call that may be applied must keep its time.
      if (outcome === "not_applied") sentAt = this.#gateway().clocks.clusterTime;
      const [lowestUnanswered = rest.sequence] = this.#underWay;
      const result = await this.#send({ ...rest, caller: this.#id, lowestUnanswered, sentAt });
      if (result.kind === "applied") return answerOf(result.result);
      if (result.kind === "unknown") outcome = "unknown";
      if (result.kind === "not-applied" && result.reason === "too-large") {
        throw new ReplicaError("the command is too large", outcome);
      }
      if (this.#clock.now() + PAUSE_MS > untilMs) {
        throw new ReplicaError(`no answer in ${timeoutMs} ms: ${result.reason}`, outcome);
      }
      await this.#pause();
    }
  }

  #pause(): Promise<void> {
    return new Promise((next) => void this.#clock.after(PAUSE_MS, next));
  }

  #send(call: MachineCall): Promise<WriteOutcome> {
    return new Promise((resolve) =>
      this.#gateway().submit({ command: encodeCall(call), forward: true }, resolve),
    );
  }
}
