/**
 * Sends the same calls to two servers with etcd's API, and compares all answers, errors and watched
 * events. When there is a difference, it looks for the fewest calls that still lead to it.
 */
import { isDeepStrictEqual } from "node:util";
import { type RandomCall, randomCalls } from "./random-calls.ts";
import type { Side } from "./side.ts";
import { isMessage, type Message, type Value } from "./wire.ts";

/** The servers are compared in what their watches have sent after so many calls, at the latest. */
const SETTLE_EVERY = 25;
/** How far two remaining times of a lease may be apart. */
const APART_SECONDS = 2;

export interface Difference {
  /** The calls that lead to it, from an empty store. */
  readonly calls: readonly RandomCall[];
  readonly answers: readonly [Value, Value];
}

export type Sides = readonly [Side, Side];

/** Resolves with the first difference, reduced to the fewest calls, or with undefined. */
export async function compare(
  sides: Sides,
  seed: number,
  count: number,
): Promise<Difference | undefined> {
  const found = await differenceIn(sides, randomCalls(seed, count));
  return found === undefined ? undefined : await reduced(sides, found);
}

async function differenceIn(
  sides: Sides,
  calls: readonly RandomCall[],
): Promise<Difference | undefined> {
  await both(sides, (side) => side.begin());
  let unsettled = 0;
  for (const [at, call] of calls.entries()) {
    unsettled += 1;
    // What a watch sends before it is cancelled, or before its changes are compacted, depends on
    // the moment.
    const isRace = "cancel_request" in call.request || "physical" in call.request;
    if (unsettled > SETTLE_EVERY || isRace || (call.kind === "call" && call.method === "Compact")) {
      unsettled = 0;
      const events = await both(sides, (side) => side.settle());
      if (!isSame(events)) return { calls: calls.slice(0, at), answers: events };
    }
    const answers = await both(sides, (side) => side.ask(call));
    if (!isSame(answers)) return { calls: calls.slice(0, at + 1), answers };
  }
  const events = await both(sides, (side) => side.settle());
  return isSame(events) ? undefined : { calls, answers: events };
}

async function both<Result>(
  [one, other]: Sides,
  run: (side: Side) => Promise<Result>,
): Promise<readonly [Result, Result]> {
  return await Promise.all([run(one), run(other)]);
}

function isSame([one, other]: readonly [Value, Value]): boolean {
  return isDeepStrictEqual(one, withTimeOf(one, other));
}

/** Two leases that were granted at almost the same time may have a different second left. */
function withTimeOf(one: Value, other: Value): Value {
  if (!isMessage(one) || !isMessage(other)) return other;
  const { answer: mine, TTL: myTime } = one;
  const { answer: theirs, TTL: theirTime } = other;
  if (mine !== undefined && theirs !== undefined) {
    return { ...other, answer: withTimeOf(mine, theirs) };
  }
  const isNear = Math.abs(Number(myTime) - Number(theirTime)) <= APART_SECONDS;
  return isNear && myTime !== undefined ? { ...other, TTL: myTime } : other;
}

/** Leaves out calls, and then fields of calls, as long as there is a difference. */
async function reduced(sides: Sides, found: Difference): Promise<Difference> {
  let best = found;
  const isStill = async (calls: readonly RandomCall[]): Promise<boolean> => {
    const difference = await differenceIn(sides, calls);
    if (difference !== undefined) best = difference;
    return difference !== undefined;
  };
  for (let size = Math.ceil(best.calls.length / 2); size >= 1; size = Math.floor(size / 2)) {
    for (let at = best.calls.length - size; at >= 0; at -= size) {
      const start = Math.min(at, best.calls.length);
      await isStill([...best.calls.slice(0, start), ...best.calls.slice(start + size)]);
    }
  }
  for (let at = best.calls.length - 1; at >= 0; at -= 1) {
    for (let isSmaller = true; isSmaller; ) {
      isSmaller = false;
      const call = best.calls[at];
      if (call === undefined) break;
      for (const request of smaller(call.request)) {
        const calls = best.calls.with(at, { ...call, request });
        if (await isStill(calls)) {
          isSmaller = true;
          break;
        }
      }
    }
  }
  return best;
}

/** The message without one of its fields or list items. */
function* smaller(message: Message): Generator<Message> {
  for (const [name, value] of Object.entries(message)) {
    const { [name]: _, ...rest } = message;
    yield rest;
    if (isMessage(value)) for (const each of smaller(value)) yield { ...message, [name]: each };
    if (typeof value !== "object" || isMessage(value)) continue;
    for (const [at, item] of value.entries()) {
      yield { ...message, [name]: value.toSpliced(at, 1) };
      if (!isMessage(item)) continue;
      for (const each of smaller(item)) yield { ...message, [name]: value.with(at, each) };
    }
  }
}

/** One line for each call, as it can be sent again. */
export function describe({ calls, answers }: Difference, [one, other]: Sides): string {
  const lines = calls.map((call) => {
    const how =
      call.kind === "watch" ? `Watch on stream ${call.stream}` : `${call.method} (${call.form})`;
    return `  ${how} ${JSON.stringify(call.request)}`;
  });
  const replies = [one, other].map((side, at) => `  ${side.name}: ${JSON.stringify(answers[at])}`);
  return [...lines, ...replies].join("\n");
}
