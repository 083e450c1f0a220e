/**
 * Below feature level 9, the log does not name the origins of commands, so a follower looks for the
 * checksums of the writes that it had forwarded to a former leader. Once an entry of a later leader
 * is applied here, everything that the former one will ever commit has been applied, too (Log
 * Matching). So a write that is missing there was not executed, and never will be.
 *
 * The log has the effects of a call (../calls.ts) instead of its bytes. So each command of that
 * leader may be what became of a call. A call without an entry has had no effect. A long command is
 * in the log in parts, of which the last one names it.
 *
 * For this purpose, the entries since the oldest unanswered write are kept.
 */
import { type Entry, forEachCommand, type LogIndex, type Term } from "../../../../raft/index.ts";
import { checksum } from "../../../../storage/index.ts";

/** If the entries are larger than this, the oldest are forgotten. */
const BYTES_MAX = 16 * 1024 * 1024;

export interface Sent {
  readonly command: Uint8Array;
  /** The term of the leader to which it was sent, and of the entry that contains it. */
  readonly term: Term;
  /** The last applied index when it was sent. If it is in the log, its entry comes later. */
  readonly sentAfter: LogIndex;
}

export interface CommandIdentity {
  readonly length: number;
  readonly checksum: number;
}

/** Tells which commands the log does not have as they were sent. */
export interface CommandRules {
  isCall(command: Uint8Array): boolean;
  /** Identifies the long command that an entry executes. */
  endedBy(entry: Entry): CommandIdentity | undefined;
}

export class PassedEntries {
  readonly #entries: Entry[] = [];
  #bytes = 0;
  /** All applied entries after this index are kept. */
  #keptAfter: LogIndex;
  readonly #rules: CommandRules;

  constructor(appliedIndex: LogIndex, rules: CommandRules) {
    this.#rules = rules;
    this.#keptAfter = appliedIndex;
  }

  /** `oldest` is the unanswered write that was sent first. */
  applied(entries: readonly Entry[], oldest: Sent): void {
    for (const entry of entries) {
      this.#entries.push(entry);
      this.#bytes += bytesOf(entry);
    }
    this.#forget(oldest.sentAfter);
  }

  /**
   * Returns the writes that may have been executed: the log contains the same bytes or what may be
   * their effects, which may also be from another write, or its content is not known.
   */
  mayHold<Write extends Sent>(writes: readonly Write[]): ReadonlySet<Write> {
    const logged = new Set<string>();
    const lastIndexOfTerm = new Map<Term, LogIndex>();
    for (const entry of this.#entries) {
      if (entry.type !== "command") continue;
      lastIndexOfTerm.set(entry.term, entry.index);
      const ended = this.#rules.endedBy(entry);
      if (ended !== undefined) logged.add(fingerprintOf(ended, entry.term));
      forEachCommand(entry.data, (command) => {
        logged.add(fingerprintOf(identityOf(command), entry.term));
      });
    }
    const mayBeDone = ({ command, term, sentAfter }: Write): boolean => {
      if (sentAfter < this.#keptAfter) return true;
      const isCall = this.#rules.isCall(command);
      if (isCall && sentAfter < (lastIndexOfTerm.get(term) ?? 0)) return true;
      return logged.has(fingerprintOf(identityOf(command), term));
    };
    return new Set(writes.filter(mayBeDone));
  }

  #forget(through: LogIndex): void {
    let count = 0;
    for (const entry of this.#entries) {
      if (entry.index > through && this.#bytes <= BYTES_MAX) break;
      this.#bytes -= bytesOf(entry);
      this.#keptAfter = entry.index;
      count += 1;
    }
    if (count > 0) this.#entries.splice(0, count);
  }
}

/** If two commands have the same by chance, an outcome is unknown that could have been known. */
function fingerprintOf({ length, checksum }: CommandIdentity, term: Term): string {
  return `${term} ${length} ${checksum}`;
}

function identityOf(command: Uint8Array): CommandIdentity {
  return { length: command.length, checksum: checksum(command) };
}

function bytesOf(entry: Entry): number {
  return entry.type === "command" ? entry.data.length : 0;
}
