/**
 * Identifies the address that opens a session by a number, because each source has a share of the
 * cluster's sessions. Also finds the address of a client behind a proxy.
 *
 * The log contains the number, never the address. The number has 24 bits and is salted with the id
 * of the cluster, so it is the same on all nodes. Each number stands for 256 IPv4 addresses, so the
 * log does not reveal them.
 */
import { createHmac } from "node:crypto";
import type { BlockList } from "node:net";
import { isIP } from "node:net";
import { type Caller, EVERYBODY } from "../../access/keyring.ts";
import { networkOf, plainAddress } from "../../access/network.ts";
import type { RequestView } from "./request-view.ts";

const SOURCE_BYTES = 3;
/** The highest number of an address. Those of tokens follow. */
const ADDRESSES = 2 ** 24;

/** Returns 0 if the address is unknown. */
export function sourceOf(
  request: RequestView,
  trusted: BlockList,
  clusterId: () => string,
): number {
  const address = clientAddressOf(request, trusted);
  if (address === undefined) return 0;
  const digest = createHmac("sha256", clusterId()).update(networkOf(address)).digest();
  return digest.readUIntLE(0, SOURCE_BYTES) + 1;
}

/** Each token is a separate source, whatever its address. */
export function sourceFor(
  caller: Caller,
  byAddress: (request: RequestView) => number,
): (request: RequestView) => number {
  if (caller === EVERYBODY) return byAddress;
  const source = ADDRESSES + 1 + (caller.number % ADDRESSES);
  return () => source;
}

/**
 * Returns the address of the caller, or the client that a trusted proxy names. Each proxy appends
 * the address that called it, so the header is read from its end up to the first untrusted address:
 * the part before could be forged.
 */
export function clientAddressOf(request: RequestView, trusted: BlockList): string | undefined {
  let address =
    request.remoteAddress === undefined ? undefined : plainAddress(request.remoteAddress);
  const forwardedFor = request.header("x-forwarded-for")?.split(",") ?? [];
  for (const name of forwardedFor.toReversed()) {
    if (address === undefined || !isTrusted(address, trusted)) return address;
    const before = plainAddress(name.trim());
    if (isIP(before) === 0) return address;
    address = before;
  }
  return address;
}

function isTrusted(address: string, trusted: BlockList): boolean {
  return trusted.check(address, isIP(address) === 6 ? "ipv6" : "ipv4");
}
