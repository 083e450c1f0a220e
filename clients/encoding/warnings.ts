/**
 * Warns of mistakes that a release has accepted, so that refusing them would break programs. Each
 * warning appears once in a process, on the console, which all runtimes have.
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

export function warnOfOption(method: string, name: string, advice: string): void {
  warnOnce(`${method} ignores the option ${name}`, advice);
}

/**
 * Warns of each option that is set and is not one of `used`, and of a time in both its spellings.
 * `instead` says by name what to use instead; otherwise the warning lists `used`.
 */
export function warnOfIgnored(
  method: string,
  options: unknown,
  used: readonly string[],
  instead: Readonly<Record<string, string>> = {},
): void {
  if (typeof options !== "object" || options === null) return;
  const names = Object.entries(options)
    .filter(([, value]) => value !== undefined && value !== null)
    .map(([name]) => name);
  for (const name of names) {
    if (!used.includes(name)) {
      const advice = Object.hasOwn(instead, name) ? `use ${instead[name]}` : undefined;
      warnOfOption(method, name, advice ?? `it takes ${used.join(", ") || "no options"}`);
    } else if (used.includes(`${name}Ms`) && names.includes(`${name}Ms`)) {
      warnOfOption(method, name, `use either ${name} or ${name}Ms`);
    }
  }
}

/** Programs of earlier releases give a long download a short `AbortSignal.timeout`, and finish. */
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
