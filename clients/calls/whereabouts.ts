/**
 * Where this client runs, for people who look for the holder of a lock: the program, its process id
 * and its machine, as far as the runtime tells them.
 */
export function whereabouts(program?: string): string {
  if (typeof process === "undefined" || process.versions?.node === undefined) return "browser";
  const name = (program ?? process.argv[1] ?? "node").split(/[\\/]/u).at(-1);
  const host = hostname();
  return `${name} ${process.pid}${host === undefined ? "" : `@${host}`}`;
}

interface DenoGlobal {
  readonly permissions: { querySync(wanted: object): { readonly state: string } };
}

function hostname(): string | undefined {
  // Without this permission Deno throws, or asks the user in a terminal.
  const { Deno } = globalThis as { readonly Deno?: DenoGlobal };
  const permission = Deno?.permissions.querySync({ name: "sys", kind: "hostname" });
  if (permission !== undefined && permission.state !== "granted") return undefined;
  // Node.js has this function since 20.16; other runtimes may lack it.
  return process.getBuiltinModule?.("node:os").hostname();
}
