import assert from "node:assert/strict";
import { createCipheriv, randomBytes } from "node:crypto";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { FrameReader } from "../encoding/frame-reader.ts";
import { PeerProtocolError } from "../errors.ts";
import {
  BODY_TAG_BYTES,
  BodyOpener,
  RECORD_BYTES_MAX,
  RECORD_PREFIX_BYTES,
  RecordOpener,
  RecordSealer,
  SealedBody,
} from "./seal.ts";

const KEY = Buffer.alloc(32, 7);

function sealedRecords(contents: readonly string[], key = KEY): Buffer[] {
  const sealer = new RecordSealer(key);
  return contents.map((text) => {
    const record = Buffer.concat([Buffer.alloc(RECORD_PREFIX_BYTES), Buffer.from(text)]);
    sealer.seal(record);
    return record;
  });
}

/** Returns the accepted records before the stream is refused or ends. */
function taken(stream: Buffer, cut = stream.length): string[] {
  const reader = new FrameReader(new RecordOpener(KEY));
  const contents: string[] = [];
  try {
    for (const chunk of [stream.subarray(0, cut), stream.subarray(cut)]) {
      reader.push(Buffer.from(chunk));
      for (let next = reader.next(); next !== undefined; next = reader.next()) {
        contents.push(next.toString());
      }
    }
  } catch (error) {
    assert.ok(error instanceof PeerProtocolError, String(error));
  }
  return contents;
}

test("sealed records come out as they went in, however the stream is cut", () => {
  const texts = ["one", "", "three".repeat(100)];
  const stream = Buffer.concat(sealedRecords(texts));
  for (let cut = 0; cut <= stream.length; cut += 1) assert.deepEqual(taken(stream, cut), texts);
});

function partsOf(bytes: Buffer, nextLength: () => number): Buffer[] {
  const parts: Buffer[] = [];
  for (let at = 0; at < bytes.length; ) {
    const part = bytes.subarray(at, at + nextLength());
    parts.push(part);
    at += part.length;
  }
  return parts;
}

function openedParts(chunks: readonly Buffer[]): Buffer[] {
  const reader = new FrameReader(new RecordOpener(KEY));
  const parts: Buffer[] = [];
  for (const chunk of chunks) {
    reader.push(chunk);
    for (let part = reader.next(); part !== undefined; part = reader.next()) parts.push(part);
  }
  assert.ok(reader.isAtBoundary);
  return parts;
}

test("Long records are the same however the sender and the network split them", () => {
  const seed = 96;
  const random = new SeededRandom(seed);
  const anyLength = (): number => random.below(2 ** random.below(20));
  for (let run = 0; run < 30; run += 1) {
    const text = randomBytes(RECORD_BYTES_MAX - 1 + (run % 3)).toString("hex");
    const contents = Buffer.from(text);
    const stream = Buffer.concat(new RecordSealer(KEY).sealAll(partsOf(contents, anyLength)));
    const records = sealedRecords(partsOf(contents, () => RECORD_BYTES_MAX).map(String));
    assert.ok(stream.equals(Buffer.concat(records)), `seed ${seed}, run ${run}`);
    const opened = Buffer.concat(openedParts(partsOf(stream, anyLength)));
    assert.ok(opened.equals(contents), `seed ${seed}, run ${run}`);
  }
});

test("A long record in many chunks is not copied", () => {
  const stream = Buffer.concat(sealedRecords(["x".repeat(200_000)]));
  const parts = openedParts(partsOf(stream, () => 65_536));
  assert.deepEqual(
    parts.map(({ buffer }) => buffer === stream.buffer),
    [true, true, true, true],
  );
});

test("No part of a long record is returned if any part is damaged", () => {
  const text = "x".repeat(5_000);
  for (const cut of [1, 19, 20, 21, 2_500, 5_019]) {
    assert.equal(taken(Buffer.concat(sealedRecords([text])), cut).join(""), text);
    for (const at of [4, 19, 20, 2_500, 5_019]) {
      const stream = Buffer.concat(sealedRecords([text]));
      stream.writeUInt8(stream.readUInt8(at) ^ 1, at);
      assert.deepEqual(taken(stream, cut), [], `cut at ${cut}, damaged at ${at}`);
    }
  }
});

test("the nonce of a record is its number, whenever ciphers are prepared", () => {
  const seed = 68_114;
  const random = new SeededRandom(seed);
  const sealer = new RecordSealer(KEY);
  const opener = new RecordOpener(KEY);
  for (let number = 0; number < 300; number += 1) {
    for (const end of [sealer, opener]) if (random.below(3) === 0) end.prepare();
    const contents = Buffer.from("the same in each record");
    const record = Buffer.concat([Buffer.alloc(RECORD_PREFIX_BYTES), contents]);
    sealer.seal(record);
    const nonce = Buffer.alloc(12);
    nonce.writeUInt32LE(number);
    const cipher = createCipheriv("aes-256-gcm", KEY, nonce).setAAD(contents);
    cipher.final();
    const tag = record.subarray(4, RECORD_PREFIX_BYTES);
    assert.deepEqual(tag, cipher.getAuthTag(), `seed ${seed}, record ${number}`);
    assert.deepEqual(opener.open(record), contents);
  }
});

test("a record that is repeated, left out, moved or sealed with another key is refused", () => {
  const [one, two, three] = sealedRecords(["one", "two", "three"]);
  const [forged] = sealedRecords(["one"], Buffer.alloc(32, 8));
  assert.ok(one !== undefined && two !== undefined && three !== undefined && forged !== undefined);
  assert.deepEqual(taken(Buffer.concat([one, one])), ["one"]);
  assert.deepEqual(taken(Buffer.concat([one, three])), ["one"]);
  assert.deepEqual(taken(Buffer.concat([two, one])), []);
  assert.deepEqual(taken(forged), []);
});

test("no changed byte is ever accepted: 20,000 damaged streams", () => {
  const seed = 991;
  const random = new SeededRandom(seed);
  const sound = Buffer.concat(sealedRecords(["x".repeat(40), "yyy"]));
  for (let run = 0; run < 20_000; run += 1) {
    const stream = Buffer.from(sound);
    const at = random.below(stream.length);
    stream[at] = (stream[at] ?? 0) ^ (1 + random.below(255));
    const isFirstDamaged = at < RECORD_PREFIX_BYTES + 40;
    const accepted = taken(stream, random.below(stream.length)).length;
    assert.ok(accepted <= (isFirstDamaged ? 0 : 1), `seed ${seed}, run ${run}, byte ${at}`);
  }
});

test("a body is whole only with the tag behind it", () => {
  const pieces: Buffer[] = [];
  const body = new SealedBody(
    { write: (bytes) => void pieces.push(Buffer.from(bytes)), end: () => undefined },
    KEY,
  );
  body.write(Buffer.from("first, "));
  body.write(Buffer.from("second"));
  body.end();
  const sealed = Buffer.concat(pieces);
  assert.equal(sealed.length, "first, second".length + BODY_TAG_BYTES);
  for (const chunkBytes of [1, 5, 32, 33, 100]) {
    assert.equal(opened(sealed, chunkBytes), "first, second", `chunks of ${chunkBytes}`);
  }
  for (const at of [0, 12, 13, sealed.length - 1]) {
    const damaged = Buffer.from(sealed);
    damaged[at] = (damaged[at] ?? 0) ^ 1;
    assert.throws(() => opened(damaged, 10), PeerProtocolError, `byte ${at}`);
  }
  assert.throws(() => opened(sealed.subarray(0, -1), 10), PeerProtocolError);
  assert.throws(() => opened(Buffer.alloc(0), 10), PeerProtocolError);
});

function opened(body: Buffer, chunkBytes: number): string {
  const opener = new BodyOpener(KEY);
  let text = "";
  for (let at = 0; at < body.length; at += chunkBytes) {
    text += opener.push(body.subarray(at, at + chunkBytes)).toString();
  }
  opener.end();
  return text;
}
