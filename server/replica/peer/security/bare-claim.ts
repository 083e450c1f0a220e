/**
 * The message of a caller to a member that does not know its key. With encryption, a call between
 * members with different secrets fails in the TLS handshake, before the headers are sent. But a
 * founder that lost its disk may have lost the secret, too, and must learn that other members know
 * it (recall.ts). So the caller connects once more and sends this text as the name of its key,
 * which TLS transmits unencrypted.
 *
 * This second connection always fails, because no release has a key with such a name, so no data is
 * ever sent on it. An observer of the network sees the cluster id and two member ids, but no
 * secret. The claim is not proven. So it counts as little as a call with a wrong proof does without
 * encryption: a node that has stored anything ignores it.
 */

export interface BareClaim {
  readonly clusterId: string;
  readonly from: number;
  /** The member that is called. */
  readonly to: number;
}

/** The text may come from anybody. OpenSSL accepts at most 256 bytes. */
const TEXT = /^claim ([1-9][0-9]{0,14}) ([1-9][0-9]{0,14}) ([!-~]{1,64})$/u;

export function formatClaim({ clusterId, from, to }: BareClaim): string {
  return `claim ${from} ${to} ${clusterId}`;
}

export function parseClaim(text: string): BareClaim | undefined {
  const [, from, to, clusterId] = TEXT.exec(text) ?? [];
  if (clusterId === undefined) return undefined;
  return { clusterId, from: Number(from), to: Number(to) };
}
