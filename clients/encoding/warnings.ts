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
  console.warn(`raft-kv: ${subject}; ${advice}`);
}

/**
 * Warns of each option that is set and is not one of `used`. `instead` says by name what to use
 * instead; otherwise the warning lists `used`.
 */
export function warnOfIgnored(
  method: string,
  options: object,
  used: readonly string[],
  instead: Readonly<Record<string, string>> = {},
): void {
  for (const [name, value] of Object.entries(options ?? {})) {
    if (value === undefined || value === null || used.includes(name)) continue;
    const advice = Object.hasOwn(instead, name) ? `use ${instead[name]}` : undefined;
    warnOnce(`${method} ignores the option ${name}`, advice ?? `it takes ${used.join(", ")}`);
  }
}
