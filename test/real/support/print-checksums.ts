/** Prints a digest of the results of the checksum kernel's callers, and what they used of it. */
import { createHash } from "node:crypto";
import { mock } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { checksumOfPiece, crcOf } from "../../../server/kv/1-store/pieces/checksum.ts";
import { checksum } from "../../../storage/encoding/checksum.ts";
import { BYTES_BEFORE_KERNEL, ChecksumKernel } from "../../../storage/encoding/checksum-kernel.ts";
import { batchFileBytes, encodeBatch } from "../../../storage/log/batch-codec.ts";

const PLACE = { kind: "batch", segment: 2 ** 33, sequence: 7 } as const;
const HEADER = {
  previousChain: 5,
  durableSequence: 6,
  firstIndex: 8,
  lastIndex: 9,
  recordCount: 2,
};

const spies = (["crc32", "toSectors", "toUtf8"] as const).map((name) => ({
  name,
  spy: mock.method(ChecksumKernel.prototype, name),
}));

function usedMethods(): readonly string[] {
  return spies.filter(({ spy }) => spy.mock.callCount() > 0).map(({ name }) => name);
}

const random = new SeededRandom(1);
const pool = Buffer.from(Array.from({ length: 2 ** 18 }, () => random.below(256)));
const hash = createHash("sha256");

function addChecksums(length: number): void {
  const from = random.below(1024);
  const bytes = pool.subarray(from, from + length);
  const cut = random.below(length);
  const records = [bytes.subarray(0, cut), bytes.subarray(cut)];
  const file = Buffer.alloc(from + batchFileBytes(length) + 1, 0xaa);
  const results = [
    encodeBatch(file, from, PLACE, HEADER, records, length),
    checksum(bytes, random.below(2 ** 32)),
    crcOf({ bytes: pool, from, to: from + length }),
    checksumOfPiece(bytes.subarray(0, 8160)),
  ];
  hash.update(file).update(JSON.stringify(results));
}

// A page of the hard state is the longest input of an idle node.
for (let done = 0; done < 2 * BYTES_BEFORE_KERNEL; done += 4092) checksum(pool.subarray(4, 4096));
addChecksums(100_000);
const usedEarly = usedMethods();
checksum(Buffer.alloc(BYTES_BEFORE_KERNEL));
for (let length = 1; length < 200_000; length += 1 + random.below(length)) addChecksums(length);
console.log(JSON.stringify({ digest: hash.digest("hex"), usedEarly, used: usedMethods() }));
