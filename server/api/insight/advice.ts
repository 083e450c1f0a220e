/**
 * The advice of /v1/cluster. It has the form of findings, but a field of its own: the `doctor` of
 * each release fails for every finding that it does not know, and ignores unknown fields.
 */
import type { Finding, MemberView } from "../../../clients/contract.ts";

/** Only current reports count, because the cause of older advice may be gone. */
export function adviceOf(members: readonly MemberView[]): readonly Finding[] {
  return members.flatMap(({ reason, report }) => (reason === null ? (report?.advice ?? []) : []));
}
