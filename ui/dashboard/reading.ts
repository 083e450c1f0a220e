/**
 * Keeps a view in the present. Every view reads through `useLive`: at once, then regularly while
 * the page is visible, and after each write of the page. An answer that is overtaken is dropped.
 */
import { useEffect, useMemo, useState } from "preact/hooks";
import { isRefused, type Refused, signals, unreachable } from "./api.ts";
import { after, nowMs } from "./clock.ts";

const EVERY_MS = 2_000;
/** A long read, such as a count of millions of keys, may take a tenth of the time. */
const PAUSE_FACTOR = 10;
const REFRESH = "refresh";

/** `last` is the previous result for the same inputs, which a read may return again. */
export type Read<Data> = (last: Data | undefined, signal: AbortSignal) => Promise<Data | Refused>;

interface Result<Data> {
  /** The last data stay beside a refusal, so that a failed read closes no form. */
  readonly data: Data | undefined;
  readonly refused: Refused | undefined;
}

export interface Reading<Data> extends Result<Data> {
  /** True until the first answer for the present inputs. The data belong to the earlier inputs. */
  readonly isLoading: boolean;
  /** Runs `read` in place of the next regular read, unless such a read is running. */
  readonly extend: (read: Read<Data>) => void;
}

/** Lets all views read again at once. */
export function refresh(): void {
  signals.dispatchEvent(new Event(REFRESH));
}

/** `inputs` are all values that `read` depends on. */
export function useLive<Data>(read: Read<Data>, inputs: readonly unknown[]): Reading<Data> {
  const [shown, show] = useState<Result<Data> & { readonly from: Poll<Data> }>();
  const poll: Poll<Data> = useMemo(
    () => new Poll(read, (result) => show({ ...result, from: poll })),
    inputs,
  );
  useEffect(() => {
    const again = (): void => void poll.run();
    again();
    signals.addEventListener(REFRESH, again);
    document.addEventListener("visibilitychange", again);
    return () => {
      signals.removeEventListener(REFRESH, again);
      document.removeEventListener("visibilitychange", again);
      poll.stop();
    };
  }, [poll]);
  return {
    data: shown?.data,
    refused: shown?.refused,
    isLoading: shown?.from !== poll,
    extend: (more) => poll.extend(more),
  };
}

class Poll<Data> {
  readonly #read: Read<Data>;
  readonly #show: (result: Result<Data>) => void;
  #data: Data | undefined;
  #tookMs = 0;
  #isExtending = false;
  stop = (): void => {};

  constructor(read: Read<Data>, show: (result: Result<Data>) => void) {
    this.#read = read;
    this.#show = show;
  }

  extend(read: Read<Data>): void {
    if (!this.#isExtending && this.#data !== undefined) void this.run(read);
  }

  async run(read = this.#read): Promise<void> {
    this.stop();
    this.#isExtending = false;
    if (document.hidden) return;
    const controller = new AbortController();
    const beganMs = nowMs();
    this.stop = () => controller.abort();
    this.#isExtending = read !== this.#read;
    // A connection can also break within the body of an answer.
    const found = await read(this.#data, controller.signal).catch(() => unreachable("GET"));
    if (controller.signal.aborted) return;
    this.#isExtending = false;
    const tookMs = isRefused(found) ? 0 : nowMs() - beganMs;
    // One slow read may be a stall of the machine.
    const pauseMs = Math.max(EVERY_MS, PAUSE_FACTOR * Math.min(tookMs, this.#tookMs));
    this.#tookMs = tookMs;
    this.stop = after(pauseMs, () => void this.run());
    if (!isRefused(found)) this.#data = found;
    this.#show({ data: this.#data, refused: isRefused(found) ? found : undefined });
  }
}

interface Paged {
  /** Undefined for the last page. */
  readonly cursor?: string | undefined;
}

interface PageSource<Page> {
  readonly read: (cursor: string | undefined, signal: AbortSignal) => Promise<Page | Refused>;
  /** A cheaper way to learn that the pages need not be read again. */
  readonly isCurrent?: (pages: readonly Page[]) => Promise<boolean>;
}

export interface Pages<Page> extends Omit<Reading<readonly Page[]>, "extend"> {
  /** Undefined if there is no further page. */
  readonly more: (() => void) | undefined;
}

/** Keeps as many pages in the present as the user has loaded. */
export function usePages<Page extends Paged>(
  { read, isCurrent }: PageSource<Page>,
  inputs: readonly unknown[],
): Pages<Page> {
  const fill = async (known: readonly Page[], count: number, signal: AbortSignal) => {
    const pages = [...known];
    while (pages.length < count && !signal.aborted) {
      const cursor = pages.at(-1)?.cursor;
      if (pages.length > 0 && cursor === undefined) break;
      const page = await read(cursor, signal);
      if (isRefused(page)) return page;
      pages.push(page);
    }
    return pages;
  };
  const { extend, ...reading } = useLive<readonly Page[]>(async (last, signal) => {
    if (last !== undefined && (await isCurrent?.(last))) return last;
    return fill([], last?.length ?? 1, signal);
  }, inputs);
  const more = (): void => extend((last = [], signal) => fill(last, last.length + 1, signal));
  return { ...reading, more: reading.data?.at(-1)?.cursor === undefined ? undefined : more };
}
