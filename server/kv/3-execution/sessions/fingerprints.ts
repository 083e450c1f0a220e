/** Tells a retry from another write with the same sequence number or Idempotency-Key. */

export interface Fingerprints {
  /** The fingerprint of the command's body. */
  readonly fingerprint: number;
  /** The fingerprint of the client's request, from level 8 on; 0 or absent if there is none. */
  readonly requestFingerprint?: number;
}

/**
 * Either fingerprint is sufficient. Two releases may compile one request to different commands, and
 * two spellings of a request, such as JSON in another order, compile to the same command.
 */
export function isRetryOf(first: Fingerprints, again: Fingerprints): boolean {
  if (first.fingerprint === again.fingerprint) return true;
  const { requestFingerprint = 0 } = first;
  return requestFingerprint !== 0 && requestFingerprint === again.requestFingerprint;
}
