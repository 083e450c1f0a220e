/**
 * Makes a membership change only if its effects are still those of the preview. The API has no
 * condition for that, so the page repeats the dry run first. The leader itself refuses whatever
 * would stop writes.
 */
import type { MembersChangedResponse, Quorum } from "../../../clients/contract.ts";
import { isRefused, type Refused } from "../api.ts";
import { type Change as Guarded, OUTDATED } from "../writing.ts";
import { type Change, carryOut, commandOf, deedOf } from "./change.ts";

export interface Preview {
  readonly change: Change;
  readonly outcome: MembersChangedResponse;
}

export async function previewOf(change: Change): Promise<Preview | Refused> {
  if (change.kind === "move" && (change.peerAddress ?? change.clientAddress) === undefined) {
    return { change, outcome: { changed: false } };
  }
  const outcome = await carryOut(change, true);
  return isRefused(outcome) ? outcome : { change, outcome };
}

export function previewedChange(
  seen: Preview,
  made: (outcome: MembersChangedResponse) => void,
): Guarded<Preview> {
  const { change } = seen;
  return {
    seen,
    read: () => previewOf(change),
    write: async (state) => {
      const present = await previewOf(change);
      if (isRefused(present)) return { ...present, outcome: "not_applied" };
      // A change that is in effect already does no harm, and its answer may have been lost.
      if (present.outcome.changed && textOf(present) !== textOf(state)) return OUTDATED;
      const outcome = await carryOut(change, false);
      if (isRefused(outcome)) return outcome;
      made(outcome);
      return undefined;
    },
    explain: (present) => ({
      text: "The cluster has changed since the preview.",
      seen: textOf(seen),
      present: textOf(present),
      insist: `${deedOf(change)} anyway`,
    }),
  };
}

/** Returns the command line, with the addresses that the member would have. */
export function previewedCommand({ change, outcome }: Preview): string {
  const member = outcome.members?.find(({ id }) => id === change.id);
  const { peerAddress, clientAddress } = member ?? change;
  return commandOf({ ...change, peerAddress, clientAddress });
}

function textOf(preview: Preview): string {
  const { before, after } = preview.outcome;
  const line = (title: string, quorum: Quorum | undefined): readonly string[] =>
    quorum === undefined ? [] : [`${title}: ${quorum.mayFail} of ${quorum.voters} may fail`];
  return [previewedCommand(preview), ...line("Now", before), ...line("After", after)].join("\n");
}
