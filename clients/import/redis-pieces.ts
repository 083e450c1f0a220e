/**
 * Gathers the parts of a collection in a snapshot of Redis into the pieces that an import writes.
 */
import type { ElementTypes, StreamParts } from "../calls/elements.ts";
import { wallTimeMs } from "../clock.ts";
import type { CollectionType } from "../contract.ts";
import { bytesOf } from "../encoding/bytes.ts";
import type { Value } from "../options.ts";
import type { ElementPart, StreamPart } from "../rdb/part.ts";
import type { ByteString } from "../rdb/source.ts";
import type { CollectionPiece } from "./piece.ts";
import { textOrBytes } from "./record.ts";

/** What one piece keeps in memory. */
const PIECE_PARTS = 2_000;
const PIECE_BYTES = 1024 * 1024;

type Lists = {
  readonly [Name in "groups" | "consumers" | "pending"]: NonNullable<StreamParts[Name]>[number][];
};

export class Piece {
  readonly #type: CollectionType;
  readonly #elements: ElementTypes[CollectionType][] = [];
  readonly #lists: Lists = { groups: [], consumers: [], pending: [] };
  #stream: StreamParts["stream"];
  #parts = 0;
  #bytes = 0;

  constructor(type: CollectionType) {
    this.#type = type;
  }

  get isFull(): boolean {
    return this.#parts >= PIECE_PARTS || this.#bytes >= PIECE_BYTES;
  }

  add(part: ElementPart | StreamPart): void {
    const { groups, consumers, pending } = this.#lists;
    this.#parts += 1;
    switch (part.part) {
      case "element":
        this.#elements.push(this.#element(part));
        return;
      case "entry": {
        const texts = part.fields.map((text) => this.#value(text));
        const fields = texts.flatMap((name, at) =>
          at % 2 === 0 ? [[name, texts[at + 1] ?? ""] as const] : [],
        );
        this.#elements.push({ id: part.id, fields });
        return;
      }
      case "state":
        this.#stream = { lastId: part.lastId, deletedId: part.deletedId, added: part.added };
        return;
      case "group":
        groups.push({ name: this.#value(part.name), lastId: part.lastId, read: part.read });
        return;
      case "consumer":
        consumers.push({ group: this.#value(part.group), name: this.#value(part.name) });
        return;
      case "pending": {
        const { id, deliveries } = part;
        const group = this.#value(part.group);
        const consumer = this.#value(part.consumer);
        pending.push({
          group,
          consumer,
          id,
          deliveries,
          idleMs: Math.max(0, wallTimeMs() - part.deliveredAtMs),
        });
      }
    }
  }

  finish(about: Omit<CollectionPiece, "type" | "elements">): CollectionPiece {
    const ofStream = this.#type === "stream" ? { stream: this.#stream, ...this.#lists } : {};
    // The decoder of each type yields only parts of that type.
    return { ...about, type: this.#type, elements: this.#elements, ...ofStream } as CollectionPiece;
  }

  #element(part: ElementPart): ElementTypes[CollectionType] {
    const name = this.#value(part.name);
    const value = this.#value(part.value);
    if (part.endsAtMs !== undefined) return { name, value, expiresAt: part.endsAtMs };
    if (this.#type === "hash") return { name, value };
    if (this.#type === "list") return { value };
    return this.#type === "set" ? { name } : { name, score: part.score };
  }

  #value(text: ByteString): Value {
    this.#bytes += text.length;
    return /[\x80-\xff]/u.test(text) ? textOrBytes(bytesOf(text)) : text;
  }
}
