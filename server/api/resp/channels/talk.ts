/**
 * What nodes tell each other about channels and about clients that wait, in the asides between
 * members. Nodes of different releases talk to each other, so unknown kinds are ignored, and known
 * ones keep their format.
 */
import { ByteReader, type ByteRules, ByteWriter } from "../../../../storage/index.ts";
import {
  choice,
  FLAG,
  type Format,
  list,
  STRING,
  struct,
  U32,
  UINT,
  union,
} from "../../../kv/1-store/bytes/format.ts";
import { type ByteString, DATABASES, databaseOf, keyIn, nameOf } from "../../../kv/index.ts";
import { NAME_KINDS, type NameKind } from "./names.ts";
import { WAITED_KINDS, type Wait } from "./waits.ts";

export type Talk =
  | {
      readonly kind: "message";
      readonly to: "channel" | "shard";
      readonly channel: ByteString;
      readonly text: ByteString;
    }
  /** How often the node subscribes to these names now. */
  | { readonly kind: "counts"; readonly counts: readonly Count[] }
  /** Asks for an answer when everything before it has taken effect. */
  | { readonly kind: "question"; readonly number: number }
  /** Answers this question and all earlier ones. */
  | { readonly kind: "answer"; readonly number: number }
  | { readonly kind: "waits"; readonly begun: readonly Wait[]; readonly ended: readonly number[] }
  | { readonly kind: "script-flush" }
  /** The receiver may have missed messages of this node. */
  | { readonly kind: "gap" }
  /** The node stops, and has sent the messages of all of its commands. */
  | { readonly kind: "finished" }
  /** Later messages are only for subscribers whose rights are those of this revision, or newer. */
  | { readonly kind: "rights"; readonly revision: number }
  /** Where clients find the Redis port of the node. */
  | { readonly kind: "address"; readonly host: string; readonly port: number }
  | ({ readonly kind: "beacon" } & Beacon);

/** What a node with a Sentinel port says twice a second (sentinel/master-choice.ts). */
export interface Beacon {
  /** Where clients find the Sentinel port of the node. */
  readonly host: string;
  readonly port: number;
  readonly state: "ready" | "unready" | "stopping";
  /** The latest choice that the node knows; both are 0 before the first one. */
  readonly epoch: number;
  readonly master: number;
  readonly isMasterDown: boolean;
  /** Whether some client is known to have asked a Sentinel port of the cluster. */
  readonly isUsed: boolean;
}

export interface Count {
  readonly kind: NameKind;
  readonly name: ByteString;
  readonly count: number;
}

type TalkFormat<Value> = Format<Value, ByteReader, ByteWriter>;

const COUNT: TalkFormat<Count> = struct({ kind: choice(...NAME_KINDS), count: U32, name: STRING });

/** Nobody publishes to a pattern. */
const PUBLISHED_TO: TalkFormat<"channel" | "shard"> = {
  write: (writer, to) => writer.u8(NAME_KINDS.indexOf(to)),
  read: (reader) => reader.choice(["channel", undefined, "shard"]),
};

/** One byte has the kind and the database: all keys of a command are in one. */
const WAITED_IN = DATABASES.flatMap((database) => WAITED_KINDS.map((of) => ({ of, database })));
const NAMES = list(U32, STRING);

const WAIT: TalkFormat<Wait> = {
  write(writer, { id, of, since, keys }) {
    writer.u8(WAITED_KINDS.indexOf(of) + WAITED_KINDS.length * databaseOf(keys[0] ?? ""));
    writer.uint(id);
    writer.uint(since);
    NAMES.write(writer, keys.map(nameOf));
  },
  read(reader) {
    const { of, database } = reader.choice(WAITED_IN);
    const id = reader.uint();
    const since = reader.uint();
    return { id, of, since, keys: NAMES.read(reader).map((name) => keyIn(database, name)) };
  },
};

const TALK: TalkFormat<Talk> = union("kind", {
  message: [0, { to: PUBLISHED_TO, channel: STRING, text: STRING }],
  counts: [1, { counts: list(U32, COUNT) }],
  question: [2, { number: UINT }],
  answer: [3, { number: UINT }],
  waits: [4, { begun: list(U32, WAIT), ended: list(U32, UINT) }],
  "script-flush": [5, {}],
  address: [6, { host: STRING, port: U32 }],
  beacon: [
    7,
    {
      host: STRING,
      port: U32,
      state: choice("ready", "unready", "stopping"),
      epoch: UINT,
      master: UINT,
      isMasterDown: FLAG,
      isUsed: FLAG,
    },
  ],
  gap: [8, {}],
  finished: [9, {}],
  rights: [10, { revision: UINT }],
});

class TalkError extends Error {}

const RULES: ByteRules = {
  integerMax: Number.MAX_SAFE_INTEGER,
  malformed: (reason) => new TalkError(reason),
};

export function encodeTalk(talk: Talk): Uint8Array {
  const writer = new ByteWriter();
  TALK.write(writer, talk);
  return writer.take();
}

/** Returns undefined for what this release does not understand. */
export function decodeTalk(body: Uint8Array): Talk | undefined {
  try {
    return TALK.read(new ByteReader(body, 0, RULES));
  } catch (error) {
    if (error instanceof TalkError) return undefined;
    throw error;
  }
}
