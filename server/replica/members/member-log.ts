/** Logs changes of the membership. Changes that are only repeated by a start are not logged. */
import type { Entry, Member } from "../../../raft/index.ts";
import type { ReplicaLog } from "../options.ts";

export class MemberLog {
  readonly #log: ReplicaLog;
  #members: string;

  constructor(log: ReplicaLog, members: readonly Member[]) {
    this.#log = log;
    this.#members = textOf(members);
  }

  applied(entries: readonly Entry[], isCaughtUp: boolean): void {
    for (const entry of entries) {
      if (entry.type !== "conf-change") continue;
      const members = textOf(entry.configuration.members);
      // That a member's disk became known is not interesting for people.
      if (members === this.#members) continue;
      const before = this.#members;
      this.#members = members;
      if (isCaughtUp) {
        this.#log.info({ event: "members-changed", members, before }, "the members have changed");
      }
    }
  }
}

function textOf(members: readonly Member[]): string {
  return members
    .toSorted((one, other) => one.id - other.id)
    .map(({ id, role }) => (role === "voter" ? String(id) : `${id} (${role})`))
    .join(", ");
}
