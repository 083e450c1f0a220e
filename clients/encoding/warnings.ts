/**
 * Warns of problems that fail no call. Each warning appears once in a process, on the console,
 * which all runtimes have.
 */

/** Names can come from data, so the memory and the output need a limit. */
const WARNINGS_MAX = 100;
const warned = new Set<string>();

/** Only the first warning about a `subject` appears, whatever its `advice` is. */
export function warnOnce(subject: string, advice: string): void {
  if (warned.has(subject) || warned.size >= WARNINGS_MAX) return;
  warned.add(subject);
  warn(`${subject}; ${advice}`);
}

export function warn(text: string): void {
  console.warn(`raft-kv: ${text}`);
}

/** For tests, which provoke more warnings than a program gets. */
export function forgetWarnings(): void {
  warned.clear();
}

/** A short `AbortSignal.timeout` is meant for the start, and must not cut off a long download. */
export async function* warningOfSignal<Part>(
  download: AsyncIterable<Part>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Part, void, undefined> {
  const subject = "a backup or an export ignores its signal once it has begun";
  for await (const part of download) {
    yield part;
    if (signal?.aborted) warnOnce(subject, "leave its loop instead");
  }
}
