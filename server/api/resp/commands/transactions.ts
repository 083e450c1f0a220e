/** MULTI, EXEC and WATCH. connection/transaction.ts collects their commands. */
import type { Commands } from "./command.ts";

const flags = ["noscript", "loading", "stale", "fast"] as const;
const transactions = { group: "transactions", keys: [0, 0, 0], flags } as const;

export function transactionCommands(): Commands {
  return {
    multi: {
      ...transactions,
      arity: 1,
      summary: "Begins a transaction: the next commands wait for EXEC.",
      compile: (_words, { transaction }) => transaction.begin(),
    },
    exec: {
      ...transactions,
      arity: 1,
      summary: "Executes the waiting commands, as one revision.",
      compile: (_words, { transaction, database }) => transaction.exec(database),
    },
    discard: {
      ...transactions,
      arity: 1,
      summary: "Discards the waiting commands.",
      compile: (_words, { transaction }) => transaction.discard(),
    },
    watch: {
      ...transactions,
      keys: [1, -1, 1],
      arity: -2,
      summary: "Makes the next EXEC fail if one of these keys changes before it.",
      compile: (keys, { transaction }) => transaction.watch(keys),
    },
    unwatch: {
      ...transactions,
      arity: 1,
      summary: "Ends the effect of WATCH.",
      compile: (_words, { transaction }) => transaction.unwatch(),
    },
  };
}
