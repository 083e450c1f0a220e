/**
 * Memory with room for headers in front of it. A long command becomes the payload of an entry, and
 * that payload the encoded entry, without a copy. Each part of the room is given out only once, so
 * a command that is proposed again cannot write over its first entry.
 */

/** Copying fewer bytes costs less than remembering their room. */
export const ROOMY_BYTES_MIN = 16 * 1024;
/** For the header of an entry, and that of a list of commands. */
const ROOM_BYTES = 96;
/** All bytes before these views are free. */
const roomy = new WeakSet<Uint8Array>();

/** Returns uninitialised memory for a command. It must not change once it is proposed. */
export function allocateCommand(bytes: number): Buffer {
  if (bytes < ROOMY_BYTES_MIN) return Buffer.allocUnsafe(bytes);
  const command = Buffer.allocUnsafeSlow(ROOM_BYTES + bytes).subarray(ROOM_BYTES);
  roomy.add(command);
  return command;
}

/** Returns memory for an entry's data. If the data ends with `last`, it may hold that already. */
export function allocatePayload(bytes: number, last?: Uint8Array): Uint8Array {
  if (bytes < ROOMY_BYTES_MIN) return new Uint8Array(bytes);
  const { buffer, byteOffset } = (last && extendedTo(bytes, last)) ?? allocateCommand(bytes);
  const payload = new Uint8Array(buffer, byteOffset, bytes);
  roomy.add(payload);
  return payload;
}

/** Returns so many bytes that end with `view`, if the room before it is free and large enough. */
export function extendedTo(bytes: number, view: Uint8Array): Buffer | undefined {
  const start = view.byteOffset + view.length - bytes;
  return start >= 0 && roomy.delete(view) ? Buffer.from(view.buffer, start, bytes) : undefined;
}
