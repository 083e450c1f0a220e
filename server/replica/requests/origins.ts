/**
 * The trailer of an entry (raft/command-list.ts) names the origins of its forwarded commands
 * (docs/design/replica.md#forwarded-writes). The state machine never reads the trailer.
 *
 * The trailer is a series of records. Numbers are little-endian:
 *
 *     kind (1) | node (8) | process (8) | id (8) | and by kind:
 *
 *     1  ordinal (2) | count (2)            consecutive commands with consecutive ids
 *     2  ordinal (2) | length (4) | reply   the command has the effects of this call
 *     3                                     a fence: no write up to this id follows
 */
import { type CommandEntry, type NodeId, trailerOf } from "../../../raft/index.ts";
import { ByteReader, ByteWriter } from "../../../storage/index.ts";

/** One attempt to forward a write. */
export interface Origin {
  readonly from: NodeId;
  readonly incarnation: number;
  readonly id: number;
}

export type OriginRecord = Origin &
  (
    | { readonly kind: "commands"; readonly ordinal: number; readonly count: number }
    | { readonly kind: "call"; readonly ordinal: number; readonly reply: Buffer }
    | { readonly kind: "fence" }
  );

const KINDS = [undefined, "commands", "call", "fence"] as const;

/** Collects the trailer of one entry after another. */
export class OriginWriter {
  readonly #writer = new ByteWriter();
  /** The last record, which the next command may extend. */
  #open: { readonly first: Origin; readonly ordinal: number; count: number } | undefined;

  command(origin: Origin, ordinal: number): void {
    const open = this.#open;
    const isNext =
      open !== undefined &&
      ordinal === open.ordinal + open.count &&
      origin.id === open.first.id + open.count &&
      origin.incarnation === open.first.incarnation &&
      origin.from === open.first.from;
    if (isNext) open.count += 1;
    else {
      this.#close();
      this.#open = { first: origin, ordinal, count: 1 };
    }
  }

  call(origin: Origin, ordinal: number, reply: string): void {
    this.#close();
    this.#begin("call", origin);
    this.#writer.u16(ordinal);
    this.#writer.latin1(reply);
  }

  fence(origin: Origin): void {
    this.#close();
    this.#begin("fence", origin);
  }

  /** Returns undefined without records. The bytes are valid until the next record is added. */
  take(): Uint8Array | undefined {
    this.#close();
    if (this.#writer.isEmpty) return undefined;
    const trailer = this.#writer.take();
    this.#writer.reuse();
    return trailer;
  }

  #close(): void {
    if (this.#open === undefined) return;
    const { first, ordinal, count } = this.#open;
    this.#open = undefined;
    this.#begin("commands", first);
    this.#writer.u16(ordinal);
    this.#writer.u16(count);
  }

  #begin(kind: OriginRecord["kind"], { from, incarnation, id }: Origin): void {
    this.#writer.u8(KINDS.indexOf(kind));
    this.#writer.uint(from);
    this.#writer.uint(incarnation);
    this.#writer.uint(id);
  }
}

export function originsIn({ data }: Pick<CommandEntry, "data">): readonly OriginRecord[] {
  const trailer = trailerOf(data);
  const records: OriginRecord[] = [];
  if (trailer === undefined) return records;
  const reader = new ByteReader(trailer);
  while (reader.remaining > 0) records.push(readRecord(reader));
  return records;
}

function readRecord(reader: ByteReader): OriginRecord {
  const kind = reader.choice(KINDS);
  const from = reader.uint();
  const incarnation = reader.uint();
  const id = reader.uint();
  if (kind === "fence") return { kind, from, incarnation, id };
  const ordinal = reader.u16();
  return kind === "call"
    ? { kind, from, incarnation, id, ordinal, reply: reader.bytes() }
    : { kind, from, incarnation, id, ordinal, count: reader.u16() };
}
