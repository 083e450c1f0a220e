/**
 * One piece of a snapshot that is sent to another member, as the body of a POST:
 *
 *   the install-snapshot envelope as a frame
 *   0 offset in the file (8)   8 bytes of the file (8)   16 the piece
 *
 * The first piece is empty, and asks for the offset at which to begin. Each answer contains the
 * next offset. So nothing is sent to a follower without enough space, and a transfer continues
 * where its connection was lost. A piece is written only after its seal was checked.
 */

import type { IncomingMessage } from "node:http";
import type { Envelope } from "../../../../raft/index.ts";
import { ByteReader, ByteWriter } from "../../../../storage/index.ts";
import { FRAMES } from "../encoding/frame.ts";
import { FrameReader } from "../encoding/frame-reader.ts";
import { bodyChunks } from "../encoding/messages-body.ts";
import { decodeFrame, encodeEnvelope } from "../encoding/peer-codec.ts";
import { PeerProtocolError, RECEIVED } from "../errors.ts";
import type { AcceptedCall } from "../inbound/peer-door.ts";
import { BodyOpener } from "../security/seal.ts";

export const SNAPSHOT_PATH = "/raft/snapshot";
/** In each answer: the next offset, `taken`, or the reason why the snapshot is refused. */
export const SNAPSHOT_HEADER = "x-raft-snapshot";
export const TAKEN = "taken";

/** In each answer: the size of the largest piece that the receiver takes. */
export const PIECE_HEADER = "x-raft-snapshot-piece";
/** Receivers that name no size take this one. */
export const SMALL_PIECE_BYTES = 1024 * 1024;
export const PIECE_BYTES_MAX = 4 * SMALL_PIECE_BYTES;
const NUMBERS_BYTES = 16;

export interface SnapshotPiece {
  readonly envelope: Envelope;
  readonly offset: number;
  readonly fileBytes: number;
  readonly bytes: Buffer;
}

export function encodePieceHead(envelope: Envelope, offset: number, fileBytes: number): Buffer {
  const writer = new ByteWriter();
  encodeEnvelope(writer, envelope);
  writer.uint(offset);
  writer.uint(fileBytes);
  return writer.take();
}

/** Reads the whole body. Throws a PeerProtocolError if it is not a piece from this caller. */
export async function receivePiece(
  incoming: IncomingMessage,
  call: AcceptedCall,
): Promise<SnapshotPiece> {
  const chunks: Buffer[] = [];
  for await (const chunk of bodyChunks(incoming)) chunks.push(chunk);
  const opener = new BodyOpener(call.keys.fromCaller);
  const contents = opener.push(Buffer.concat(chunks));
  opener.end();
  const reader = new FrameReader(FRAMES);
  reader.push(contents);
  const envelope = announced(reader.next(), call);
  const rest = reader.rest();
  const numbers = new ByteReader(rest, 0, RECEIVED);
  const offset = numbers.uint();
  const fileBytes = numbers.uint();
  return { envelope, offset, fileBytes, bytes: rest.subarray(NUMBERS_BYTES) };
}

function announced(frame: Buffer | undefined, { handshake }: AcceptedCall): Envelope {
  const message = frame === undefined ? undefined : decodeFrame(frame);
  const isSnapshot =
    message?.kind === "raft" && message.envelope.message.kind === "install-snapshot";
  if (!isSnapshot) throw new PeerProtocolError("a snapshot begins with its envelope");
  const { envelope } = message;
  if (envelope.from !== handshake.from || envelope.to !== handshake.to) {
    throw new PeerProtocolError("a snapshot speaks for somebody else");
  }
  return envelope;
}
