/**
 * Publishes calls on a TracingChannel of `node:diagnostics_channel`.
 *
 * Invariant: a message has no key, value or token. `tracePromise` would add the result and the
 * error, which can contain all three, so this file publishes the events itself.
 */
import { AbortedError, ClientClosedError, KvClientError } from "../errors.ts";
import { type TracingChannel, tracingChannelOf } from "./connections/runtime.ts";

/** The message of the channel `raft-kv:call`. All events of a call get the same object. */
export interface CallTrace {
  /** Such as "get" or "queue.add". */
  readonly operation: string;
  /** The number of the client's database. */
  readonly database: number;
  /** The URL of the node that was tried last; undefined before the first try. */
  readonly node: string | undefined;
  readonly tries: number;
  /** Set from the event `error` on. */
  readonly error: { readonly code: string } | undefined;
}

export type OnTry = (node: string) => void;

export interface Traced {
  /** The `operation` of the call's trace. */
  readonly name: string;
  /** Set if the request belongs to calls that are traced already. */
  readonly onTry?: OnTry | undefined;
  /** Whether the call goes on after this error, so that the error is no failure. */
  readonly isHandled?: ((error: unknown) => boolean) | undefined;
}

type Run<Result> = (onTry: OnTry | undefined) => Promise<Result>;

/** Undefined until the first call, and null where the runtime has no such channels. */
let channel: TracingChannel | null | undefined;

/** Without a subscriber, this returns the promise of `run` itself. */
export function traced<Result>(call: Traced, database: number, run: Run<Result>): Promise<Result> {
  const { onTry } = call;
  if (channel === undefined) channel = tracingChannelOf("raft-kv:call") ?? null;
  if (channel === null || onTry !== undefined || !hasSubscribers(channel)) return run(onTry);
  return publish(channel, call, database, run);
}

/** Not every runtime has `hasSubscribers` on the TracingChannel itself. */
function hasSubscribers({ start, end, asyncStart, asyncEnd, error }: TracingChannel): boolean {
  return (
    isSubscribed(start) ||
    isSubscribed(end) ||
    isSubscribed(asyncStart) ||
    isSubscribed(asyncEnd) ||
    isSubscribed(error)
  );
}

/** Cloudflare Workers have a method here, before the compatibility date 2026-05-19. */
export function isSubscribed(one: { readonly hasSubscribers: boolean | (() => boolean) }): boolean {
  return typeof one.hasSubscribers === "function" ? one.hasSubscribers() : one.hasSubscribers;
}

/** A close, or an `abort()` without a reason, stops a call. Other reasons name a fault. */
function isStop(error: unknown): boolean {
  const reason = error instanceof AbortedError ? error.cause : error;
  return reason instanceof ClientClosedError || Object(reason).name === "AbortError";
}

async function publish<Result>(
  events: TracingChannel,
  { name, isHandled }: Traced,
  database: number,
  run: Run<Result>,
): Promise<Result> {
  const trace: { -readonly [Name in keyof CallTrace]: CallTrace[Name] } = {
    operation: name,
    database,
    node: undefined,
    tries: 0,
    error: undefined,
  };
  const onTry: OnTry = (node) => {
    trace.node = node;
    trace.tries += 1;
  };
  try {
    return await events.start.runStores(trace, () => {
      const running = run(onTry);
      events.end.publish(trace);
      return running;
    });
  } catch (error) {
    const code = error instanceof KvClientError ? error.code : "UNKNOWN";
    if (!isHandled?.(error) && !isStop(error)) {
      trace.error = { code };
      events.error.publish(trace);
    }
    throw error;
  } finally {
    events.asyncStart.publish(trace);
    events.asyncEnd.publish(trace);
  }
}
