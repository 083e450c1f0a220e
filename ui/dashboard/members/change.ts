/**
 * The possible membership changes: each as an API call, first with a preview, and as the equivalent
 * command.
 */

import type { MembersChangedResponse } from "../../../clients/contract.ts";
import { shellWord } from "../../../clients/contract.ts";
import { call, type Refused } from "../api.ts";

export const KINDS = ["add", "remove", "move", "promote", "transfer"] as const;

export interface Change {
  readonly kind: (typeof KINDS)[number];
  readonly id: number;
  /** For changes that need addresses. A move keeps an address that the user has not typed. */
  readonly peerAddress?: string | undefined;
  readonly clientAddress?: string | undefined;
  /** Whether a new member is an observer, which votes only after it is promoted. */
  readonly isObserver: boolean;
}

export const needsAddresses = ({ kind }: Change): boolean => kind === "add" || kind === "move";

export async function carryOut(
  change: Change,
  isDryRun: boolean,
): Promise<MembersChangedResponse | Refused> {
  const { method, path, fields } = requestOf(change);
  const answer = await call(`${path}?dryRun=${isDryRun}`, {
    method,
    ...(fields === undefined ? {} : { body: JSON.stringify(fields) }),
  });
  return answer.kind === "refused" ? answer : await answer.response.json();
}

interface Request {
  readonly method: "POST" | "PATCH" | "DELETE";
  readonly path: string;
  readonly fields?: object;
}

function requestOf(change: Change): Request {
  const { kind, id, peerAddress, clientAddress, isObserver } = change;
  const path = `v1/members/${id}`;
  switch (kind) {
    case "add": {
      const role = isObserver ? "observer" : "learner";
      const fields = { id, peerAddress, clientAddress, role };
      return { method: "POST", path: "v1/members", fields };
    }
    case "remove":
      return { method: "DELETE", path };
    case "move":
      return { method: "PATCH", path, fields: { peerAddress, clientAddress } };
    case "promote":
      return { method: "POST", path: `${path}/promote`, fields: {} };
    case "transfer":
      return { method: "POST", path: "v1/cluster/transfer", fields: { to: id } };
  }
}

/** Returns the command line. */
export function commandOf(change: Change): string {
  const { kind, id, peerAddress, clientAddress, isObserver } = change;
  if (kind === "transfer") return `raft-kv transfer ${id}`;
  const place = needsAddresses(change) ? `${id}=${peerAddress}/${clientAddress}` : `${id}`;
  const more = kind === "add" && isObserver ? " --observer" : "";
  return `raft-kv member ${kind} ${shellWord(place)}${more}`;
}

/** Returns the text of the button that makes the change. */
export function deedOf({ kind, id }: Change): string {
  switch (kind) {
    case "add":
      return `Add node ${id}`;
    case "remove":
      return `Remove node ${id}`;
    case "move":
      return `Move node ${id}`;
    case "promote":
      return `Let node ${id} vote`;
    case "transfer":
      return `Let node ${id} lead`;
  }
}
