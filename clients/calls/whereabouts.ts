/**
 * Where this client runs, for people who look for whoever holds a lock: the program, the number of
 * its process and its machine, as far as there are such. A page has none.
 */
export function whereabouts(program?: string): string {
  if (typeof process === "undefined" || process.versions?.node === undefined) return "browser";
  const name = (program ?? process.argv[1] ?? "node").split(/[\\/]/u).at(-1);
  // Node knows it since 20.16; other runtimes may not.
  const host = process.getBuiltinModule?.("node:os").hostname();
  return `${name} ${process.pid}${host === undefined ? "" : `@${host}`}`;
}
