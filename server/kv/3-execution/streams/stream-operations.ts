/**
 * Executes the operations on the entries of streams (2-commands/command/stream-operation.ts);
 * group-operations.ts has those on groups. The cost of an operation depends on what it touches, not
 * on the size of the stream.
 */

import type { Features } from "../../../platform/features.ts";
import { type ByteRange, pooledCopyOf } from "../../1-store/bytes/byte-range.ts";
import type {
  ChangeStreamOperation,
  ReadStreamOperation,
  StreamChange,
  Trim,
} from "../../2-commands/command/stream-operation.ts";
import type { OperationResult } from "../../2-commands/results/result.ts";
import type { KeyStores } from "../collections/collections.ts";
import { rangeOfCollection } from "../formats/element-key.ts";
import type { Head } from "../formats/head.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import { entryInKey, entryKey } from "../formats/stream-key.ts";
import type { OpenLanes } from "../lanes/open-lanes.ts";
import { changeGroup, lanesOf } from "../lanes/stream-hooks.ts";
import { Allowance } from "../limits/allowance.ts";
import type { Moment } from "../limits/moment.ts";
import { releaseDeleted } from "../queues/open-queue.ts";
import { done, type Executed, elementsOf } from "./executed.ts";
import { GroupOperations } from "./group-operations.ts";
import { OpenStream } from "./open-stream.ts";
import { dateBacklogOfStream } from "./queue-clock.ts";
import { readStream } from "./stream-reads.ts";
import { examinedInStream, isExact } from "./stream-sizes.ts";

type Keys = KeyStores & { readonly features: Features };
type Adding = Extract<StreamChange<ByteRange>, { readonly does: "add" }>;
type SettingLast = Extract<StreamChange<ByteRange>, { readonly does: "set-last" }>;

/** The most entries that an approximate trim removes when a script adds an entry. */
const REMOVED_IN_SCRIPT = 10;

export class StreamOperations {
  readonly #keys: Keys;
  readonly #shared: Allowance;
  /** The allowance of the current operation: `#shared`, or a fresh one for a script. */
  #allowance: Allowance;
  /** The lanes of the current operation's stream, if it is a queue that has any. */
  #lanes: OpenLanes | undefined;

  constructor(keys: Keys, allowance: Allowance) {
    this.#keys = keys;
    this.#shared = allowance;
    this.#allowance = allowance;
  }

  read(operation: ReadStreamOperation<ByteRange>): OperationResult {
    this.#shared.compared -= examinedInStream(
      this.#keys.collections,
      operation,
      this.#shared.limits,
    );
    return readStream(this.#keys, this.#shared, operation);
  }

  /**
   * The log must produce the result that a script has seen, whatever precedes the script in the
   * log. So each operation of a script gets the limits of a whole command, both in the draft and
   * when it is applied.
   */
  change(
    operation: ChangeStreamOperation<ByteRange>,
    head: Head | undefined,
    revision: number,
    moment: Moment,
  ): OperationResult {
    this.#shared.compared -= examinedInStream(
      this.#keys.collections,
      operation,
      this.#shared.limits,
    );
    this.#allowance = this.#shared;
    if (operation.at === undefined) return this.#change(operation, head, revision, moment);
    const allowance = new Allowance();
    allowance.begin(this.#shared.limits);
    // Even with one entry over this limit, the answer stays below the limit for all answers of a
    // script, which would abort the script (4-read-only/draft/draft.ts).
    allowance.answerBytes = allowance.limits.answerBytesMax / 2;
    const { elements, answerBytes } = allowance;
    this.#allowance = allowance;
    const result = this.#change(operation, head, revision, moment);
    this.#shared.elements -= elements - allowance.elements;
    this.#shared.answerBytes -= answerBytes - allowance.answerBytes;
    return result;
  }

  #change(
    { key, at, change }: ChangeStreamOperation<ByteRange>,
    head: Head | undefined,
    revision: number,
    moment: Moment,
  ): OperationResult {
    this.#keys.collections.chargeFind();
    const isMade =
      (change.does === "add" && !change.onlyExisting) ||
      (change.does === "create-group" && change.makesStream);
    if (head === undefined && !isMade) return elementsOf(0, 0);
    const stream = new OpenStream(this.#keys, head, revision);
    const now = at === undefined ? moment : { ...at, time: at.time + stream.pausedMs };
    this.#lanes = lanesOf(stream, revision, moment);
    const { isChanged, result } = this.#execute(stream, change, now);
    if (isChanged) this.#lanes?.save();
    this.#lanes = undefined;
    const mayBeginBacklog = change.does === "add" || change.does === "create-group";
    if (isChanged && mayBeginBacklog && stream.hasExactQueues)
      dateBacklogOfStream(stream, now.time);
    if (isChanged || head === undefined) stream.save(key, revision, moment);
    return result;
  }

  #execute(
    stream: OpenStream,
    change: StreamChange<ByteRange>,
    now: Pick<Moment, "time" | "wallMs">,
  ): Executed {
    switch (change.does) {
      case "add":
        return this.#add(stream, change, now.wallMs);
      case "trim": {
        const { count, isMore } = this.#trim(stream, change.trim, this.#allowance.removable);
        return done(count > 0, { ...elementsOf(stream.length, count), isMore });
      }
      case "delete": {
        const count = change.ids.filter((id) => {
          this.#lanes?.leave(id);
          return stream.deleteEntry(id);
        }).length;
        if (stream.state.isQueue) releaseDeleted(stream, change.ids);
        this.#allowance.elements -= count;
        return done(count > 0, elementsOf(stream.length, count));
      }
      case "set-last":
        return setLast(stream, change);
      default: {
        const groups = new GroupOperations(stream, this.#allowance, now, this.#keys.features);
        if (this.#lanes === undefined) return groups.do(change);
        return changeGroup(stream, this.#lanes, change, () => groups.do(change));
      }
    }
  }

  #add(stream: OpenStream, { id: wanted, value, trim }: Adding, wallMs: number): Executed {
    const id = stream.addEntry(wanted, value, wallMs);
    if (id === undefined) return done(false, { kind: "refused", reason: "out-of-range", at: 0 });
    this.#lanes?.enter(id, this.#lanes.laneOfJob(id), wanted.kind === "now");
    this.#allowance.elements -= 1;
    const isMore = trim !== undefined && this.#trimByAdding(stream, trim);
    const items = [{ name: id, value: "", score: 0 }];
    return done(true, { kind: "elements", length: stream.length, count: 1, items, isMore });
  }

  /**
   * Returns whether an exact trim is incomplete, so that the client must ask again. An approximate
   * trim leaves the surplus to later additions.
   */
  #trimByAdding(stream: OpenStream, trim: Trim): boolean {
    if (isExact(trim)) return this.#trim(stream, trim, this.#allowance.removable).isMore;
    // Trim little in a script, which may add many entries, and is discarded if it takes too long.
    const isOfScript = this.#allowance !== this.#shared;
    const most = isOfScript ? REMOVED_IN_SCRIPT : Math.max(1, this.#allowance.elements);
    this.#trim(stream, trim, most);
    return false;
  }

  #trim(
    stream: OpenStream,
    trim: Trim,
    removable: number,
  ): { readonly count: number; readonly isMore: boolean } {
    const most = Math.min(trim.limit, removable);
    const surplus = trim.by === "length" ? Math.max(0, stream.length - trim.length) : stream.length;
    if (surplus === 0) return { count: 0, isMore: false };
    const { start, end: last } = rangeOfCollection(stream.id, "name");
    const end = trim.by === "id" ? entryKey(stream.id, trim.id) : last;
    const keys: ByteRange[] = [];
    let isMore = false;
    stream.elements.scan({ start, end }, ({ key }) => {
      isMore = keys.length === most;
      if (!isMore) keys.push(pooledCopyOf(key));
      return !isMore && keys.length < surplus;
    });
    for (const key of keys) {
      this.#lanes?.leave(entryInKey(key));
      stream.remove(key, true);
      if (stream.state.hasOrigins) stream.removeOrigin(entryInKey(key));
    }
    if (stream.state.isQueue) releaseDeleted(stream, keys.map(entryInKey));
    stream.length -= keys.length;
    this.#allowance.elements -= keys.length;
    return { count: keys.length, isMore: isMore && keys.length < trim.limit };
  }
}

function setLast(stream: OpenStream, { id, added, deleted }: SettingLast): Executed {
  const { state } = stream;
  const isDeleted = deleted !== undefined && deleted !== ZERO_ID;
  stream.state = {
    ...state,
    last: id,
    added: added ?? state.added,
    deleted: isDeleted ? deleted : state.deleted,
  };
  return done(true, elementsOf(stream.length, 0));
}
