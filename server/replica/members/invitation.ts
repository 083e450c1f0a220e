/**
 * Encodes what a new member needs to know, on one line: its id, its addresses and the cluster:
 * `4=10.0.0.4:9004/10.0.0.4:8004@0123…`. It is not secret, because members also authenticate with
 * the peer secret.
 */
import { shellWord } from "../../../clients/contract.ts";
import type { Member } from "../../../raft/index.ts";
import {
  formatCluster,
  type MemberAddresses,
  parseCluster,
  parseHostPort,
} from "../../platform/address.ts";

export interface Invitation {
  readonly member: MemberAddresses;
  readonly clusterId: string;
}

export function formatInvitation(member: MemberAddresses, clusterId: string): string {
  return `${formatCluster([member])}@${clusterId}`;
}

/** Tells an operator how to start a lone founder, so that it never bootstraps another cluster. */
export function founderAdvice(
  {
    id,
    peerAddress: peer,
    clientAddress: client,
  }: Pick<Member, "id" | "peerAddress" | "clientAddress">,
  clusterId: string,
): string {
  const line = formatInvitation({ id, peer, client }, clusterId);
  return `From now on, start node ${id} with \`raft-kv join ${shellWord(line)}\`, or the setting join, and without --cluster and --restore. Keep its other options, and name its --peer-secret-file, which by default is peer-secret in the --data of raft-kv server or raft-kv dev.`;
}

/** Returns undefined for an invalid text. */
export function parseInvitation(text: string): Invitation | undefined {
  const at = text.lastIndexOf("@");
  const clusterId = text.slice(at + 1);
  const [member, ...others] = parseCluster(text.slice(0, Math.max(0, at))) ?? [];
  if (member === undefined || others.length > 0 || !/^[!-~]{1,64}$/u.test(clusterId)) {
    return undefined;
  }
  const isComplete = [member.peer, member.client].every((each) => parseHostPort(each)?.port);
  return isComplete && member.id > 0 ? { member, clusterId } : undefined;
}

/** Converts `raft-kv join LINE …` to the arguments of `raft-kv server`, with the id in the line. */
export function joinArguments(args: readonly string[]): readonly string[] {
  const [line = "", ...rest] = args;
  if (line.startsWith("-") || line === "") return ["--id", "1", "--join", "", ...args];
  return ["--id", String(parseInvitation(line)?.member.id ?? 1), "--join", line, ...rest];
}
