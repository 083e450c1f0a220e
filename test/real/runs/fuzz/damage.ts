/** Damages bytes as a faulty connection could: they are changed, lost, repeated or cut off. */
import type { SeededRandom } from "../../../../raft/index.ts";

export function pick<Item>(random: SeededRandom, items: readonly Item[]): Item {
  const item = items[random.below(items.length)];
  if (item === undefined) throw new Error("there is nothing to pick from");
  return item;
}

export function randomBytes(random: SeededRandom, bytesMax: number): Buffer {
  return Buffer.from(Array.from({ length: 1 + random.below(bytesMax) }, () => random.below(256)));
}

export function damage(random: SeededRandom, text: string): string {
  let damaged = text;
  for (let count = random.below(4); count > 0; count -= 1) {
    const at = random.below(damaged.length + 1);
    const head = damaged.slice(0, at);
    const rest = damaged.slice(at);
    switch (random.below(5)) {
      case 0:
        damaged = head;
        break;
      case 1:
        damaged = head + rest.slice(1 + random.below(8));
        break;
      case 2:
        damaged = head + head.slice(-random.below(16)) + rest;
        break;
      default:
        damaged = head + String.fromCharCode(random.below(256)) + rest.slice(1);
    }
  }
  return damaged;
}
