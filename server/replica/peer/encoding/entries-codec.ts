/** Encodes entries in frames as they are on the disk, each after its length. */
import { assert, type Entry, InvariantError } from "../../../../raft/index.ts";
import { type ByteReader, type ByteWriter, decodeEntry } from "../../../../storage/index.ts";
import { PeerProtocolError } from "../errors.ts";

export function writeEntries(writer: ByteWriter, entries: readonly Entry[]): void {
  writer.u32(entries.length);
  for (const entry of entries) {
    assert(entry.encoded !== undefined, "an entry is encoded before it is sent");
    writer.bytes(entry.encoded);
  }
}

export function readEntries(reader: ByteReader): Entry[] {
  const count = reader.count(4);
  const entries: Entry[] = [];
  for (let at = 0; at < count; at += 1) {
    entries.push(readEntry(reader.bytes()));
  }
  return entries;
}

/** Turns an error of storage into one of the protocol, because the bytes came from a peer. */
function readEntry(bytes: Buffer): Entry {
  try {
    return decodeEntry(bytes);
  } catch (cause) {
    if (cause instanceof InvariantError) throw cause;
    throw new PeerProtocolError("an entry cannot be decoded", { cause });
  }
}
