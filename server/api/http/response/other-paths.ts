/** Paths of other stores and of platforms, with the equivalent ones here. Errors suggest them. */

const ELSEWHERE: readonly (readonly [path: RegExp, here: string])[] = [
  [/^\/(?:health|healthz|ready|ping|live)\b/u, "GET /readyz, or GET /livez"],
  [/^\/v1\/session\//u, "POST /v1/locks/NAME for a lock, POST /v1/leases for keys that expire"],
  [/^\/v1\/snapshot\b/u, "GET /v1/backup"],
  [/^\/v1\/status\/\w/u, "GET /v1/status"],
  [/^\/v1\/operator\//u, "GET /v1/members"],
  [/^\/v1\/acl\//u, "POST /v1/tokens"],
  [/^\/v1\/(?:agent|catalog|health)\//u, "a key with a lease for each service"],
  [/^\/v2\/keys\b/u, "/v1/kv/KEY"],
  [/^\/v3(?:beta|alpha)?\//u, "the address of --etcd-listen, which speaks etcd's protocol"],
];

/** Returns undefined for a path that no other store has. */
export function pathMeant(target: string): string | undefined {
  return ELSEWHERE.find(([path]) => path.test(target))?.[1];
}
