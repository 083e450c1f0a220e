/** Replaces both resolvers of Node.js for one test, so that no name server is asked. */
import dns from "node:dns";
import { syncBuiltinESMExports } from "node:module";
import { isIP } from "node:net";
import type { TestContext } from "node:test";

type Records = readonly string[] | Promise<readonly string[]>;
type Done = (error: Error | null, ...found: readonly unknown[]) => void;

/** The addresses of every name: in DNS, and for the system, which also reads the hosts file. */
export interface Names {
  readonly ipv4?: Records;
  readonly ipv6?: Records;
  readonly system?: Records;
}

/** Returns the list of the questions, which grows as they are asked. */
export function useNames(t: TestContext, names: Names): readonly string[] {
  const asked: string[] = [];
  const answer = async (source: keyof Names, done: Done): Promise<void> => {
    asked.push(source);
    const found = await names[source];
    if (found === undefined) done(new Error("ENOTFOUND"));
    else if (source !== "system") done(null, found);
    else
      done(
        null,
        found.map((address) => ({ address, family: isIP(address) })),
      );
  };
  const { lookup, Resolver } = dns;
  t.mock.method(Resolver.prototype, "resolve4", (_: string, done: Done) => answer("ipv4", done));
  t.mock.method(Resolver.prototype, "resolve6", (_: string, done: Done) => answer("ipv6", done));
  // A server also looks up the IP address at which it listens.
  t.mock.method(dns, "lookup", (host: string, options: dns.LookupOptions, done: Done) =>
    isIP(host) === 0 ? answer("system", done) : lookup(host, options, done),
  );
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  return asked;
}
