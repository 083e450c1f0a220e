/**
 * What nodes tell each other about channels and about clients that wait, in the asides between
 * members. Nodes of different releases talk to each other, so unknown kinds are ignored, and known
 * ones keep their format.
 */
import { ByteReader, type ByteRules, ByteWriter } from "../../../../storage/index.ts";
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
  | { readonly kind: "script-flush" };

export interface Count {
  readonly kind: NameKind;
  readonly name: ByteString;
  readonly count: number;
}

/** The positions are part of the format. */
const TALK_KINDS: readonly Talk["kind"][] = [
  ...(["message", "counts", "question", "answer", "waits", "script-flush"] as const),
];
const WAITED_IN = DATABASES.flatMap((database) => WAITED_KINDS.map((of) => ({ of, database })));
/** Kind, number and length of a name. */
const COUNT_BYTES_MIN = 9;
/** Kind, id, time and number of keys. */
const WAIT_BYTES_MIN = 21;
const ID_BYTES = 8;
/** The length of a key. */
const KEY_BYTES_MIN = 4;

class TalkError extends Error {}

const RULES: ByteRules = {
  integerMax: Number.MAX_SAFE_INTEGER,
  malformed: (reason) => new TalkError(reason),
};

export function encodeTalk(talk: Talk): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(TALK_KINDS.indexOf(talk.kind));
  switch (talk.kind) {
    case "message":
      writer.u8(NAME_KINDS.indexOf(talk.to));
      writer.latin1(talk.channel);
      writer.latin1(talk.text);
      break;
    case "script-flush":
      break;
    case "counts":
      writer.u32(talk.counts.length);
      for (const { kind, name, count } of talk.counts) {
        writer.u8(NAME_KINDS.indexOf(kind));
        writer.u32(count);
        writer.latin1(name);
      }
      break;
    case "waits":
      writer.u32(talk.begun.length);
      for (const { id, of, since, keys } of talk.begun) {
        // All keys of a command are in one database.
        writer.u8(WAITED_KINDS.indexOf(of) + WAITED_KINDS.length * databaseOf(keys[0] ?? ""));
        writer.uint(id);
        writer.uint(since);
        writer.u32(keys.length);
        for (const key of keys) writer.latin1(nameOf(key));
      }
      writer.u32(talk.ended.length);
      for (const id of talk.ended) writer.uint(id);
      break;
    default:
      writer.uint(talk.number);
  }
  return writer.take();
}

/** Returns undefined for what this release does not understand. */
export function decodeTalk(body: Uint8Array): Talk | undefined {
  try {
    return readTalk(new ByteReader(body, 0, RULES));
  } catch (error) {
    if (error instanceof TalkError) return undefined;
    throw error;
  }
}

function readTalk(reader: ByteReader): Talk {
  const kind = reader.choice(TALK_KINDS);
  switch (kind) {
    case "message": {
      const to = reader.choice(NAME_KINDS);
      if (to === "pattern") throw new TalkError("nobody publishes to a pattern");
      const channel = reader.latin1();
      return { kind, to, channel, text: reader.latin1() };
    }
    case "counts": {
      const counts: Count[] = [];
      for (let left = reader.count(COUNT_BYTES_MIN); left > 0; left -= 1) {
        const of = reader.choice(NAME_KINDS);
        const count = reader.u32();
        counts.push({ kind: of, name: reader.latin1(), count });
      }
      return { kind, counts };
    }
    case "waits": {
      const begun: Wait[] = [];
      for (let left = reader.count(WAIT_BYTES_MIN); left > 0; left -= 1)
        begun.push(readWait(reader));
      const ended: number[] = [];
      for (let left = reader.count(ID_BYTES); left > 0; left -= 1) ended.push(reader.uint());
      return { kind, begun, ended };
    }
    case "script-flush":
      return { kind };
    default:
      return { kind, number: reader.uint() };
  }
}

function readWait(reader: ByteReader): Wait {
  const { of, database } = reader.choice(WAITED_IN);
  const [id, since] = [reader.uint(), reader.uint()];
  const keys: ByteString[] = [];
  for (let left = reader.count(KEY_BYTES_MIN); left > 0; left -= 1) {
    keys.push(keyIn(database, reader.latin1()));
  }
  return { id, of, since, keys };
}
