import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/random.ts";
import { Disk, loseAll, randomLoss } from "./disk.ts";

function put(disk: Disk, offset: number, text: string): void {
  disk.write({ offset, bytes: Buffer.from(text) });
}

function textOf(disk: Disk, offset: number, length: number): string {
  return disk.read(offset, length).toString().replaceAll("\0", ".");
}

test("a read sees the cache, also across pages and beyond 2 GiB", () => {
  const disk = new Disk();
  put(disk, 2 ** 31 - 2, "abcd");
  put(disk, 2 ** 31, "C");
  assert.equal(textOf(disk, 2 ** 31 - 3, 6), ".abCd.");
});

test("a cut leaves the earlier windows, and none of the later ones", () => {
  const disk = new Disk();
  for (const text of ["a".repeat(4096), "bb", "c"]) {
    put(disk, 0, text);
    disk.beginFlush()();
  }
  const left = [3, 2, 1, 0].map((at) => textOf(disk.afterCut(at, loseAll), 0, 3));
  assert.deepEqual(left, ["cba", "bba", "aaa", "..."]);
  assert.throws(() => disk.afterCut(4, loseAll), /no window 4/u);
});

test("a flush counts once it is complete, and only for the writes before its start", () => {
  const disk = new Disk();
  put(disk, 0, "a");
  const complete = disk.beginFlush();
  const completeAnother = disk.beginFlush();
  put(disk, 1, "b");
  assert.equal(textOf(disk.afterCut(disk.now, loseAll), 0, 2), "..");
  complete();
  assert.equal(textOf(disk.afterCut(disk.now, loseAll), 0, 2), "a.");
  assert.throws(completeAnother, /overlap/u);
});

test("what one cut has left survives the next, and what it has lost stays lost", () => {
  const disk = new Disk();
  put(disk, 0, "a");
  put(disk, 1, "b");
  const next = disk.afterCut(0, (window) => window.slice(1));
  put(next, 2, "c");
  assert.equal(textOf(next.afterCut(next.now, loseAll), 0, 3), ".b.");
  assert.equal(textOf(disk, 0, 3), "ab.");
});

for (const sectorBytes of [512, 4096]) {
  test(`random cuts leave any of the sectors of ${sectorBytes} bytes, and tear none`, () => {
    const disk = new Disk();
    const written = "x".repeat(sectorBytes);
    const lost = ".".repeat(sectorBytes);
    put(disk, 0, written + written);
    const random = new SeededRandom(1);
    const left = Array.from({ length: 200 }, () =>
      textOf(disk.afterCut(0, randomLoss(random, sectorBytes)), 0, 2 * sectorBytes),
    );
    const expected = [lost + lost, lost + written, written + lost, written + written];
    assert.deepEqual(new Set(left), new Set(expected));
  });
}
