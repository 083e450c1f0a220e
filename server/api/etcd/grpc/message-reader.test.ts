import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { MessageReader } from "./message-reader.ts";

const MIB = 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;

function framed(length: number): Buffer {
  const bytes = Buffer.alloc(5 + length, `\0${length} bytes`);
  bytes.writeUInt32BE(length, 1);
  return bytes;
}

function inChunk(bytes: Buffer): Buffer {
  const chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES);
  return chunk.subarray(0, bytes.copy(chunk));
}

test("parts of any size give the same messages, and a claimed length reserves nothing", () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const random = new SeededRandom(seed);
    const sent = [MIB, 10, MIB / 8, MIB / 2].map((most) => framed(random.below(most)));
    const bytes = Buffer.concat(sent);
    const reader = new MessageReader(MIB);
    const messages: Buffer[] = [];
    for (let at = 0, end = 0; at < bytes.length; at = end) {
      end = at + 1 + random.below(random.below(4) === 0 ? 8 : CHUNK_BYTES);
      reader.read(inChunk(bytes.subarray(at, end)), (message) => messages.push(message));
      const pendingFrom = messages.reduce((sum, { length }) => sum + 5 + length, 0);
      assert.ok(reader.pendingBytes <= 4 * (end - pendingFrom), `seed ${seed}`);
    }
    assert.ok(
      sent.every((one, at) => messages[at]?.equals(one.subarray(5))),
      `seed ${seed}`,
    );
    assert.equal(reader.pendingBytes, 0);
  }
});

test("a part that waits as a view counts with its whole chunk", () => {
  const reader = new MessageReader(MIB);
  reader.read(inChunk(framed(MIB).subarray(0, CHUNK_BYTES / 2)), () => assert.fail());
  assert.equal(reader.pendingBytes, CHUNK_BYTES);
});
