/**
 * Encrypts the connections between members with the secret that they share anyway: TLS with a
 * pre-shared key, so that nobody has to create, distribute and replace certificates. Each
 * connection has its own keys. If the secret becomes known later, recorded connections still cannot
 * be decrypted (ECDHE, RFC 5489).
 *
 * This only hides the contents. The handshake above it proves who the members are, as it does
 * without encryption (handshake.ts).
 */
import { createHmac, randomBytes } from "node:crypto";
import type { ConnectionOptions, TlsOptions } from "node:tls";
import { type BareClaim, formatClaim, parseClaim } from "./bare-claim.ts";

/**
 * `accepted` is for the change from `off` to `on` and back. Such a member accepts calls with and
 * without encryption, and calls each member in the way that this member supports. An attacker on
 * the network could make it call without encryption.
 */
export type PeerEncryption = "off" | "accepted" | "on";

/** The refusal for callers without encryption. */
export const ENCRYPTED_ONLY = "ENCRYPTED_ONLY";

/** Node.js supports pre-shared keys only up to TLS 1.2. */
const VERSION = "TLSv1.2";
const COMMON = {
  ciphers: "ECDHE-PSK-CHACHA20-POLY1305",
  minVersion: VERSION,
  maxVersion: VERSION,
} as const;

interface PresharedKey {
  readonly psk: Buffer;
  /** Sent unencrypted, to tell which of two secrets is used. */
  readonly identity: string;
}

/** The options of a caller as plain data, for another thread. */
export interface PresharedOptions {
  readonly options: typeof COMMON;
  readonly key: PresharedKey;
}

export function presharedOptions(secret: string): PresharedOptions {
  return { options: COMMON, key: keyOf(secret) };
}

export function callerOptions(secret: string): ConnectionOptions {
  return optionsWith(keyOf(secret));
}

/**
 * Returns the options of a connection that only transmits the claim. Its random key is known to
 * nobody else.
 */
export function claimOptions(claim: BareClaim): ConnectionOptions {
  return optionsWith({ psk: randomBytes(32), identity: formatClaim(claim) });
}

function optionsWith(key: PresharedKey): ConnectionOptions {
  return {
    ...COMMON,
    pskCallback: () => key,
    // There is no certificate to check.
    checkServerIdentity: () => undefined,
  };
}

/** Whether a caller's connection ended because the other end does not know its key. */
export function isKeyUnknown({ message }: Error): boolean {
  return message.includes("alert unknown psk identity");
}

/** `claimed` is called during a handshake, and must not touch any socket. */
export function calleeOptions(
  secrets: readonly string[],
  claimed: (claim: BareClaim, address: string) => void,
): TlsOptions {
  const keys = secrets.map(keyOf);
  return {
    ...COMMON,
    pskCallback: (socket, identity) => {
      const known = keys.find((key) => key.identity === identity);
      const claim = known === undefined ? parseClaim(identity) : undefined;
      if (claim !== undefined) claimed(claim, socket.remoteAddress ?? "");
      return known?.psk ?? null;
    },
  };
}

function keyOf(secret: string): PresharedKey {
  const derive = (purpose: string): Buffer => createHmac("sha256", secret).update(purpose).digest();
  return {
    psk: derive("raft-kv peer encryption"),
    identity: derive("raft-kv peer identity").toString("hex", 0, 8),
  };
}
