/** The random numbers of Redis, which are the same after every start. */
import { argumentAt, numberArgument } from "./arguments.ts";
import type { HostFunction, Lua } from "./lua.ts";

const MULTIPLIER = 0x5deece66dn;
const ADDEND = 0xbn;
const BITS_48 = (1n << 48n) - 1n;
const INT_MAX = 2 ** 31 - 1;

/** The generator `drand48` of POSIX. */
export class Randomness {
  #state = 0x1234abcd330en;

  seed(seed: number): void {
    this.#state = (BigInt.asUintN(32, BigInt(Math.trunc(seed))) << 16n) | 0x330en;
  }

  /** A number from 0 to below 1. */
  next(): number {
    this.#state = (this.#state * MULTIPLIER + ADDEND) & BITS_48;
    return (Number(this.#state >> 17n) % INT_MAX) / INT_MAX;
  }

  get functions(): Readonly<Record<string, HostFunction>> {
    return {
      random: (lua) => {
        lua.pushNumber(this.#draw(lua));
        return 1;
      },
      randomseed: (lua) => {
        const seed = numberArgument(lua, 1, "randomseed");
        this.seed(Number.isFinite(seed) ? seed : 0);
        return 0;
      },
    };
  }

  #draw(lua: Lua): number {
    const drawn = this.next();
    if (lua.top === 0) return drawn;
    const first = Math.trunc(numberArgument(lua, 1, "random"));
    if (lua.top === 1) {
      if (first < 1) argumentAt(1, "random", "interval is empty");
      return Math.floor(drawn * first) + 1;
    }
    const last = Math.trunc(numberArgument(lua, 2, "random"));
    if (first > last) argumentAt(2, "random", "interval is empty");
    return Math.floor(drawn * (last - first + 1)) + first;
  }
}
