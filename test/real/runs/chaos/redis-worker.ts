/**
 * Uses the shared keys through ioredis on one node, like a program that knows nothing about Raft.
 * Its replies have no revisions, so the history has less information about them. Values, order and
 * the atomicity of transactions are checked as for all other clients.
 *
 * - It never repeats a command by itself, so a lost connection leaves the outcome unknown.
 */
import { Redis } from "ioredis";
import type { SeededRandom } from "../../../../raft/index.ts";
import type {
  HistoryRecorder,
  Input,
  ObservedRecord,
  Output,
} from "../../../judges/linearizability/index.ts";
import type { Pulse } from "./pulse.ts";
import { contentOf, labelOf } from "./value.ts";

/** The prefixes of errors that mean that nothing was done. */
export const REFUSED = /^(?:CLUSTERDOWN|TRYAGAIN|LOADING|MISCONF|OOM|EXECABORT):? /u;
const ANSWERS_WITHIN_MS = 3_000;
const CONNECTS_WITHIN_MS = 700;
const RETRIES_AFTER_MS = 100;

/** The credentials for nodes that require them. */
export interface RedisAccess {
  readonly password: string;
  readonly tls: { readonly ca: string };
}

export interface Written {
  readonly recorder: HistoryRecorder;
  readonly pulse: Pulse;
}

export class RedisWorker {
  readonly #name: string;
  readonly #redis: Redis;
  readonly #written: Written;
  #labels = 0;

  constructor(name: string, address: string, written: Written, access?: RedisAccess) {
    const [host = "", port] = address.split(":");
    this.#name = name;
    this.#written = written;
    this.#redis = new Redis({
      ...access,
      host,
      port: Number(port),
      enableOfflineQueue: false,
      autoResendUnfulfilledCommands: false,
      commandTimeout: ANSWERS_WITHIN_MS,
      connectTimeout: CONNECTS_WITHIN_MS,
      retryStrategy: () => RETRIES_AFTER_MS,
    });
    // Nodes are killed all the time, and callers that wait for an answer get the error, too.
    this.#redis.on("error", () => undefined);
  }

  get isReady(): boolean {
    return this.#redis.status === "ready";
  }

  close(): void {
    this.#redis.disconnect();
  }

  async act(key: string, other: string, random: SeededRandom): Promise<void> {
    if (!this.isReady) return;
    switch (random.below(8)) {
      case 0:
        return await this.#delete(key);
      case 1:
        return await this.#create(key);
      case 2:
        return await this.#swap(key);
      case 3:
        return key === other ? undefined : await this.#exec(key, other);
      case 4:
      case 5:
        return await this.#get(key);
      default:
        return await this.#set(key);
    }
  }

  async #get(key: string): Promise<void> {
    await this.#ask({ kind: "get", key }, async () => {
      return { kind: "record", record: recordOf(await this.#redis.get(key)) };
    });
  }

  async #set(key: string): Promise<void> {
    const value = this.#label();
    await this.#ask({ kind: "put", key, value }, async () => {
      await this.#redis.set(key, contentOf(value));
      return { kind: "put" };
    });
  }

  async #create(key: string): Promise<void> {
    const value = this.#label();
    const condition = { kind: "absent" } as const;
    await this.#ask({ kind: "put", key, value, condition }, async () => {
      const reply = await this.#redis.set(key, contentOf(value), "NX");
      return reply === null ? { kind: "condition-failed" } : { kind: "put" };
    });
  }

  async #swap(key: string): Promise<void> {
    const value = this.#label();
    await this.#ask({ kind: "put", key, value }, async () => {
      const previous = await this.#redis.set(key, contentOf(value), "GET");
      return { kind: "put", previous: recordOf(previous) };
    });
  }

  async #delete(key: string): Promise<void> {
    await this.#ask({ kind: "delete", key }, async () => {
      return { kind: "deleted", deleted: await this.#redis.del(key) };
    });
  }

  /** Writes one key and reads another one atomically. */
  async #exec(key: string, other: string): Promise<void> {
    const value = this.#label();
    const success = [
      { kind: "put", key, value },
      { kind: "get", key: other },
    ] as const;
    await this.#ask({ kind: "txn", compare: [], success, failure: [] }, async () => {
      const replies = await this.#redis.multi().set(key, contentOf(value)).get(other).exec();
      const [, [error, seen] = []] = replies ?? [];
      if (replies === null || error !== null) throw new Error("EXEC answers each command");
      const record = recordOf(typeof seen === "string" ? seen : null);
      return {
        kind: "txn",
        succeeded: true,
        results: [{ kind: "put" }, { kind: "record", record }],
      };
    });
  }

  async #ask(input: Input, send: () => Promise<Output>): Promise<void> {
    const { recorder, pulse } = this.#written;
    const call = recorder.call(this.#name, input);
    const begunAtMs = performance.now();
    let output: Output;
    try {
      output = await send();
    } catch (error) {
      const wasRefused = error instanceof Error && REFUSED.test(error.message);
      call[wasRefused ? "fail" : "unknown"]();
      return;
    }
    call.ok(output);
    if (input.kind !== "get") pulse.acknowledged(begunAtMs);
  }

  #label(): string {
    this.#labels += 1;
    return `${this.#name}-${this.#labels}`;
  }
}

function recordOf(content: string | null): ObservedRecord | null {
  return content === null ? null : { value: labelOf(content) };
}
