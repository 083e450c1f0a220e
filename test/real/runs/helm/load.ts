/**
 * One writer for each protocol, through the service, with TLS and a token. Each writes new keys one
 * after another and notes which were acknowledged. After any failure it connects again.
 */
import assert from "node:assert/strict";
import { connect } from "node:http2";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { KvClient } from "../../../../clients/index.ts";
import { tlsFetch } from "../../../../clients/tls.ts";
import { until } from "../../../../loadtest/processes/until.ts";
import { GrpcStream } from "../../support/etcd/client.ts";
import { METHODS } from "../../support/etcd/messages.ts";

const PAUSE_MS = 100;
const LIMIT_MS = 5_000;
const PROGRESS = { limitMs: 60_000, everyMs: 100 };

export interface Access {
  readonly host: string;
  readonly ca: string;
  readonly token: string;
  /** The token may write the keys that begin with this. */
  readonly prefix: string;
}

interface Connection {
  /** Resolves only if the write was acknowledged. The value is the key. */
  put(key: string): Promise<unknown>;
  close(): unknown;
}

function clientOf({ host, ca, token }: Access): KvClient {
  const endpoints = [`https://${host}:8001`];
  // The pods may run a release that has no route for batches.
  return new KvClient({ endpoints, token, fetch: tlsFetch({ ca }), batch: false });
}

const PROTOCOLS: Readonly<Record<string, (access: Access) => Connection>> = {
  HTTP: (access) => {
    const client = clientOf(access);
    return { put: (key) => client.put(key, key), close: () => client.close() };
  },
  Redis: ({ host, ca, token }) => {
    const once = { retryStrategy: () => null, commandTimeout: LIMIT_MS };
    const redis = new Redis({ host, password: token, tls: { ca, servername: host }, ...once });
    // The command that waits fails, too.
    redis.on("error", () => undefined);
    return { put: (key) => redis.set(key, key), close: () => redis.disconnect() };
  },
  etcd: ({ host, ca, token }) => {
    const session = connect(`https://${host}:2379`, { ca });
    // The stream that waits fails, too.
    session.on("error", () => undefined).setTimeout(LIMIT_MS, () => session.destroy());
    const put = async (key: string): Promise<void> => {
      const stream = new GrpcStream(session, METHODS.Put, () => undefined, { token });
      stream.send({ key, value: key });
      stream.end();
      assert.equal(await stream.ended, undefined);
    };
    return { put, close: () => session.destroy() };
  },
};

class Writer {
  readonly protocol: string;
  readonly ended: Promise<void>;
  acknowledged: string[] = [];
  /** Between two acknowledgements. */
  longestPauseMs = 0;
  lastError: unknown = undefined;
  isStopped = false;

  constructor(protocol: string, open: () => Connection, prefix: string) {
    this.protocol = protocol;
    this.ended = this.#write(open, `${prefix}${protocol}/`);
  }

  async #write(open: () => Connection, prefix: string): Promise<void> {
    let connection = open();
    let lastMs: number | undefined;
    for (let number = 0; !this.isStopped; number += 1) {
      try {
        await connection.put(prefix + number);
        this.acknowledged.push(prefix + number);
        const nowMs = performance.now();
        this.longestPauseMs = Math.max(this.longestPauseMs, nowMs - (lastMs ?? nowMs));
        lastMs = nowMs;
      } catch (error) {
        this.lastError = error;
        await connection.close();
        connection = open();
      }
      await sleep(PAUSE_MS);
    }
    await connection.close();
  }
}

export class Load {
  readonly #access: Access;
  readonly #writers: readonly Writer[];

  constructor(access: Access) {
    this.#access = access;
    this.#writers = Object.entries(PROTOCOLS).map(
      ([protocol, open]) => new Writer(protocol, () => open(access), access.prefix),
    );
  }

  /** Waits until each protocol has had another write acknowledged. */
  async #progress(): Promise<void> {
    for (const writer of this.#writers) {
      const before = writer.acknowledged.length;
      await until({ what: `a write over ${writer.protocol} succeeds`, ...PROGRESS }, () =>
        writer.acknowledged.length > before ? true : undefined,
      ).catch((error: unknown) => {
        throw new AggregateError([error, writer.lastError]);
      });
    }
  }

  acknowledged(): readonly string[] {
    return this.#writers.flatMap(({ acknowledged }) => acknowledged);
  }

  /** For the writes after a backup, which a restore of that backup cannot bring back. */
  forgetAllBut(kept: readonly string[]): void {
    const keys = new Set(kept);
    for (const writer of this.#writers) {
      writer.acknowledged = writer.acknowledged.filter((key) => keys.has(key));
    }
  }

  /** Fails if an acknowledged write is missing. Returns a line for the report. */
  async check(): Promise<string> {
    await this.#progress();
    const missing = new Set(this.acknowledged());
    const total = missing.size;
    const client = clientOf(this.#access);
    for await (const { key, value } of client.entries(this.#access.prefix)) {
      if (value === key) missing.delete(String(key));
    }
    await client.close();
    assert.deepEqual([...missing], [], "acknowledged writes are lost");
    const pauses = this.#writers.map((writer) => {
      const seconds = (writer.longestPauseMs / 1_000).toFixed(1);
      writer.longestPauseMs = 0;
      return `${writer.protocol} ${seconds} s`;
    });
    return `${total} acknowledged writes, none lost; longest pause: ${pauses.join(", ")}`;
  }

  async stop(): Promise<void> {
    for (const writer of this.#writers) writer.isStopped = true;
    await Promise.all(this.#writers.map(({ ended }) => ended));
  }
}
