/**
 * Where the members' secret lies when nobody names its file. A node alone has it with its data.
 * Members on one machine whose data directories lie side by side have it beside these, where the
 * one that starts first makes it. All others could not come to one secret by themselves.
 */
import { join } from "node:path";
import { isLoopback, type MemberAddresses, parseHostPort } from "../../platform/address.ts";
import { MAKE_SECRET } from "../../replica/peer/security/peer-secret.ts";

export const SECRET_MISSING = `--peer-secret-file FILE is missing: members authenticate each other with a shared secret. Create it once, copy it to every member, and name it here: ${MAKE_SECRET}`;

/** Another new secret would be refused by the members. */
export const SECRET_NOT_COPIED =
  "--peer-secret-file FILE is missing: copy the peer secret of another member to this machine, and name the copy here. Under `raft-kv dev` and `npm start` it is data/peer-secret";

export interface SecretPlace {
  readonly peerSecretFile: string;
  /** All members are on this machine, so that the first of them can make it for all. */
  readonly makesPeerSecret: boolean;
  /** Nobody named the file, and the other members are taken to look for it at the same place. */
  readonly isSecretExpectedHere: boolean;
}

interface Told {
  readonly peerSecretFile: string | undefined;
  readonly dataDirectory: string;
  /** None for who joins a cluster, and knows no other member. */
  readonly founders: readonly MemberAddresses[];
}

/** Undefined when a person has to say it. */
export function secretPlace({ founders, ...told }: Told): SecretPlace | undefined {
  const isAlone = founders.length === 1;
  const makesPeerSecret = isAlone || (founders.length > 0 && founders.every(isLocal));
  const isSecretExpectedHere = told.peerSecretFile === undefined && !isAlone;
  if (isSecretExpectedHere && !makesPeerSecret) return undefined;
  const folder = isAlone ? told.dataDirectory : join(told.dataDirectory, "..");
  const peerSecretFile = told.peerSecretFile ?? join(folder, "peer-secret");
  return { peerSecretFile, makesPeerSecret, isSecretExpectedHere };
}

function isLocal({ peer }: MemberAddresses): boolean {
  return isLoopback(parseHostPort(peer)?.host ?? "");
}
