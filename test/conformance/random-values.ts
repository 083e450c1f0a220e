/** Draws the values at which encodings usually fail. */
import { SeededRandom } from "../../raft/index.ts";

const PIECES = [...'a1 /.%+?#"\\\0\r\n\u2028\ufeffé😀', "null", "{}", "</script>"];
const NUMBERS = [0, -1, 0.1, 1e21, 5e-324, Number.MAX_SAFE_INTEGER];
/** Names that also occur in responses, and in the output of serializers. */
const NAMES = ["a", "", "a.b", "0", "value", "type", "json", "meta", "base64"];

export class RandomValues extends SeededRandom {
  oneOf<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)] as Item;
  }

  some<Item>(draw: () => Item): Item[] {
    return Array.from({ length: this.below(4) }, draw);
  }

  text(): string {
    return this.oneOf(["", "", "\ufeff"]) + this.some(() => this.oneOf(PIECES)).join("");
  }

  value(): string | Uint8Array {
    return this.oneOf([
      this.text(),
      new TextEncoder().encode(this.text()),
      Uint8Array.from([0, ...this.some(() => this.below(256))]).subarray(1),
    ]);
  }

  /** A value that JSON holds exactly. */
  json(depth = 2): unknown {
    if (depth > 0 && this.below(3) > 0) return this.#container(() => this.json(depth - 1));
    return this.oneOf([null, true, false, this.text(), this.oneOf(NUMBERS)]);
  }

  /** A value that may need a serializer. */
  rich(depth = 2): unknown {
    const inner = (): unknown => this.rich(depth - 1);
    const leaves = [
      () => this.json(1),
      () => new Date(this.below(2 ** 42)),
      () => this.oneOf([2n ** 70n, Number.NaN, -Infinity, Uint8Array.of(255), /a/u]),
    ];
    const containers = [
      () => this.#container(inner),
      () => new Set(this.some(inner)),
      () => new Map(this.some(() => [this.text(), inner()])),
    ];
    return this.oneOf(depth === 0 ? leaves : [...leaves, ...containers])();
  }

  #container(draw: () => unknown): unknown {
    if (this.below(2) === 0) return this.some(draw);
    return Object.fromEntries(this.some(() => [this.oneOf(NAMES), draw()]));
  }
}
