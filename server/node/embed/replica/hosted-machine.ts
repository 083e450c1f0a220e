/**
 * Adapts a program's state machine to the replica. It remembers answers for retries, puts the state
 * into snapshots, and keeps a hash by which members detect that one of them has diverged.
 *
 * The hash is over all answers since the beginning, in their order. So a machine that looks at a
 * clock is found as soon as that shows in an answer.
 */
import { crc32 } from "node:zlib";
import {
  assert,
  type Entry,
  forEachCommand,
  type OnResult,
  type StateCapture,
  type StateRestore,
} from "../../../../raft/index.ts";
import { StateGivenUpError } from "../../../../storage/index.ts";
import { checkFeatureLevel, FEATURE_LEVEL_MAX, type KvResult } from "../../../kv/index.ts";
import type { ReplicatedMachine } from "../../../replica/index.ts";
import { type Answer, Answers, type SavedCaller } from "./answers.ts";
import { decodeCall, type MachineAnswer, type MachineCall } from "./call.ts";
import { exactJson } from "./exact-json.ts";
import type { Machine } from "./machine.ts";
import { type Sharing, shareAgain, sharingsIn } from "./shared-objects.ts";

const HASH_VERSION = 1;
const PIECE_BYTES = 256 * 1024;
const LATE = JSON.stringify({ kind: "late" } satisfies MachineAnswer);
const MALFORMED = JSON.stringify({ kind: "thrown", message: "no command" } satisfies MachineAnswer);

interface Saved {
  readonly revision: number;
  readonly featureLevel: number;
  readonly hash: readonly [number, number];
  readonly callers: readonly SavedCaller[];
  readonly state: unknown;
  /** Absent in the snapshots of releases before 3.0.0. */
  readonly sharings?: readonly Sharing[];
}

type Guest = Machine<unknown, unknown> & { readonly isPaused?: boolean };

export class HostedMachine implements ReplicatedMachine<KvResult> {
  readonly #machine: Guest;
  readonly #answers = new Answers();
  #revision = 0;
  #featureLevel = 0;
  #hash: readonly [number, number] = [0, 1];

  constructor(machine: Guest) {
    this.#machine = machine;
  }

  get isPaused(): boolean {
    return this.#machine.isPaused === true;
  }

  /** The number of executed commands. */
  get revision(): number {
    return this.#revision;
  }

  get featureLevel(): number {
    return this.#featureLevel;
  }

  get hash() {
    const [a, b] = this.#hash.map((part) => part.toString(16).padStart(8, "0"));
    return { version: HASH_VERSION, value: `${a}${b}` };
  }

  apply(entries: readonly Entry[], answer: OnResult<KvResult>): void {
    for (const entry of entries) {
      if (entry.type === "feature-level") this.#raiseFeatureLevel(entry.level);
      if (entry.type !== "command") continue;
      forEachCommand(entry.data, (command, ordinal) => {
        const call = decodeCall(command);
        const [json, loss]: Answer =
          call === undefined
            ? [MALFORMED]
            : this.#answers.once(call, entry.time, [LATE], () => this.#carryOut(call, entry));
        const [a, b] = this.#hash;
        this.#hash = [crc32(json, a), crc32(json, b)];
        const told = loss === undefined ? json : JSON.stringify({ ...JSON.parse(json), loss });
        answer(entry, ordinal, toResult(told));
      });
    }
  }

  /** Nothing expires by itself here: former callers are removed by the next call. */
  nextDeadline(): undefined {
    return undefined;
  }

  capture(): StateCapture {
    const bytes = this.#save();
    function* chunks(): IterableIterator<Uint8Array> {
      if (bytes instanceof StateGivenUpError) throw bytes;
      for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
        yield bytes.subarray(at, at + PIECE_BYTES);
      }
    }
    return { summary: new Uint8Array(), chunks, release: () => {} };
  }

  /** An exception would end all members at once. After a failed snapshot, the log is kept. */
  #save(): Buffer | StateGivenUpError {
    try {
      const state = this.#machine.save();
      const saved: Saved = {
        revision: this.#revision,
        featureLevel: this.#featureLevel,
        hash: this.#hash,
        callers: this.#answers.save(),
        state,
        sharings: sharingsIn(state),
      };
      return Buffer.from(exactJson("the result of save", saved));
    } catch (cause) {
      return new StateGivenUpError(String(cause), { cause });
    }
  }

  beginRestore(): StateRestore {
    const pieces: Uint8Array[] = [];
    return {
      chunk: (bytes) => void pieces.push(Uint8Array.from(bytes)),
      end: () => this.#restore(JSON.parse(Buffer.concat(pieces).toString())),
    };
  }

  #restore({ revision, featureLevel, hash, callers, state, sharings = [] }: Saved): void {
    this.#raiseFeatureLevel(featureLevel);
    this.#revision = revision;
    this.#hash = hash;
    this.#answers.load(callers);
    shareAgain(state, sharings);
    this.#machine.load(state as never);
  }

  #carryOut({ json }: MachineCall, { time, index }: Entry): Answer {
    this.#revision += 1;
    try {
      const result = this.#machine.apply(JSON.parse(json), { time, index }) ?? null;
      return answerWith(result);
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      return [JSON.stringify({ kind: "thrown", message } satisfies MachineAnswer)];
    }
  }

  #raiseFeatureLevel(level: number): void {
    checkFeatureLevel(level, FEATURE_LEVEL_MAX);
    this.#featureLevel = level;
  }
}

function answerWith(result: unknown): Answer {
  const done: MachineAnswer = { kind: "done", result };
  try {
    return [exactJson("its result", done)];
  } catch (error) {
    return [JSON.stringify(done), String(Object(error).message)];
  }
}

/**
 * Between members, an answer is sent as the value of a record, which is the only format they know.
 */
function toResult(json: string): KvResult {
  const value = Buffer.from(json).toString("latin1");
  return { kind: "record", record: { ...NUMBERS, type: "json", value } };
}

const NUMBERS = {
  revision: 0,
  createRevision: 0,
  version: 0,
  lease: 0,
  expiresAt: 0,
  time: 0,
  principal: 0,
};

export function answerOf(result: KvResult): MachineAnswer {
  const record = result.kind === "record" ? result.record : undefined;
  assert(record !== undefined && record !== "omitted", "this machine answers with records");
  return JSON.parse(Buffer.from(record.value.toString(), "latin1").toString());
}
