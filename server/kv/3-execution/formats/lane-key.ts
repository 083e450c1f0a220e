/**
 * The keys that the group of a queue may have from feature level 13 on, shown from after the
 * collection's id. `lane` is a name after its length. lane-records.ts has the values.
 *
 *     4 | group 4 | 6                   the limits and the pause of the queue
 *     4 | group 4 | 7 | number 6        when a job of the queue started, while a rate applies
 *     4 | group 4 | 8 | name            a lane
 *     4 | group 4 | 9 | lane | number 6     when a job of the lane started
 *     4 | group 4 | 10 | lane | state 1 | time 6 | id 16     a job; for a new one, when it came
 *     4 | group 4 | 11 | time 6 | revision 6 | number 6 | name     the turn of a lane
 *     4 | group 4 | 12 | time 6 | name  when a lane has outdated records
 *
 * From level 14 on:
 *
 *     4 | group 4 | 13 | id 16          the slot that a cancelled job keeps
 *     4 | group 4 | 14 | time 6 | id 16     the same by its deadline
 *     4 | group 4 | 15 | lane | time 6 | id 16     the same by its lane
 *     4 | group 4 | 16 | name           a lane whose cancelled jobs are not all deleted
 */
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import { writeBytes } from "../../1-store/bytes/bytes.ts";
import { latin1Of } from "../../1-store/bytes/latin1.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { KeyRange } from "../../1-store/records/record-store.ts";
import type { EntryId } from "../../2-commands/command/stream-operation.ts";
import { setUint48, uint48At } from "../numbers/big-endian.ts";
import { type CollectionId, rangeWithPrefix } from "./element-key.ts";
import { LANE_STATES, type LaneState, type Place, type Turn } from "./lane-records.ts";
import { endingIn, type LanePart, partKey } from "./stream-key.ts";
import { atMost } from "./stream-records.ts";

const NUMBER_BYTES = 6;

/** The time and the name in the key of a turn or of a sweep. */
export interface Timed {
  readonly time: number;
  readonly name: ByteString;
}

export class LaneKeys {
  readonly #id: CollectionId;
  readonly #group: number;

  constructor(id: CollectionId, group: number) {
    this.#id = id;
    this.#group = group;
  }

  get queue(): ByteRange {
    return this.#key("queue", "");
  }

  lane(name: ByteString): ByteRange {
    return this.#key("lane", name);
  }

  /** Without a name, the start belongs to the queue. */
  start(name: ByteString | undefined, number: number): ByteRange {
    const key =
      name === undefined
        ? this.#key("queueStart", "", NUMBER_BYTES)
        : this.#ofLane("start", name, NUMBER_BYTES, "");
    setUint48(key.bytes, key.to - NUMBER_BYTES, number);
    return key;
  }

  job(name: ByteString, { state, time, id }: Place): ByteRange {
    const key = this.#ofLane("job", name, 1 + NUMBER_BYTES, id);
    const at = key.to - id.length - NUMBER_BYTES;
    key.bytes[at - 1] = LANE_STATES.indexOf(state);
    setUint48(key.bytes, at, atMost(time));
    return key;
  }

  turn(name: ByteString, { time, revision, number }: Turn): ByteRange {
    const key = this.#key("turn", name, 3 * NUMBER_BYTES);
    const { bytes, from } = endingIn(key);
    setUint48(bytes, from, atMost(time));
    setUint48(bytes, from + NUMBER_BYTES, revision);
    setUint48(bytes, from + 2 * NUMBER_BYTES, number);
    return key;
  }

  sweep(name: ByteString, time: number): ByteRange {
    const key = this.#key("sweep", name, NUMBER_BYTES);
    setUint48(key.bytes, endingIn(key).from, atMost(time));
    return key;
  }

  slot(id: EntryId): ByteRange {
    return this.#key("slot", id);
  }

  /** Without a name, the key is among those of the whole queue. */
  slotByTime(name: ByteString | undefined, time: number, id: EntryId): ByteRange {
    const key =
      name === undefined
        ? this.#key("queueSlot", id, NUMBER_BYTES)
        : this.#ofLane("laneSlot", name, NUMBER_BYTES, id);
    setUint48(key.bytes, key.to - id.length - NUMBER_BYTES, atMost(time));
    return key;
  }

  slotsOf(name: ByteString | undefined): KeyRange {
    if (name === undefined) return rangeWithPrefix(this.#key("queueSlot", ""));
    return rangeWithPrefix(this.#ofLane("laneSlot", name, 0, ""));
  }

  cancelled(name: ByteString): ByteRange {
    return this.#key("cancelled", name);
  }

  all(part: "lane" | "turn" | "sweep" | "cancelled"): KeyRange {
    return rangeWithPrefix(this.#key(part, ""));
  }

  jobsIn(name: ByteString, state: LaneState): KeyRange {
    const prefix = this.#ofLane("job", name, 1, "");
    prefix.bytes[prefix.to - 1] = LANE_STATES.indexOf(state);
    return rangeWithPrefix(prefix);
  }

  /** A lane's jobs in all states, from a result of `positionIn` on. */
  jobsFrom(name: ByteString, position: ByteString): KeyRange {
    const { end } = rangeWithPrefix(this.#ofLane("job", name, 0, ""));
    return { start: this.#ofLane("job", name, 0, position), end };
  }

  /** The caller fills the `gapBytes` between the lane and the ending. */
  #ofLane(part: LanePart, name: ByteString, gapBytes: number, ending: ByteString): ByteRange {
    const key = this.#key(part, ending, 1 + name.length + gapBytes);
    const { bytes, from } = endingIn(key);
    bytes[from] = name.length;
    writeBytes(bytes, name, from + 1);
    return key;
  }

  #key(part: LanePart, ending: ByteString, gapBytes = 0): ByteRange {
    return partKey(this.#id, this.#group, part, ending, gapBytes);
  }
}

/** Returns the part of a job's key that orders the jobs of its lane. */
export function positionIn(key: ByteRange): ByteString {
  const { bytes, from, to } = endingIn(key);
  return latin1Of(bytes, from + 1 + (bytes[from] ?? 0), to);
}

export function laneInKey(key: ByteRange): ByteString {
  const { bytes, from, to } = endingIn(key);
  return latin1Of(bytes, from, to);
}

export function turnInKey(key: ByteRange): Timed {
  return timedIn(key, 3 * NUMBER_BYTES);
}

export function sweepInKey(key: ByteRange): Timed {
  return timedIn(key, NUMBER_BYTES);
}

function timedIn(key: ByteRange, nameAt: number): Timed {
  const { bytes, from, to } = endingIn(key);
  return { time: uint48At(bytes, from), name: latin1Of(bytes, from + nameAt, to) };
}
