import type { chosenTests } from "./choice.mjs";

export const chosenShard: typeof chosenTests;
