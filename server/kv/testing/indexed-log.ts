/** Commands for the tests of indexes. */
import type { IndexDefinition } from "../../../clients/contract.ts";
import { encodeSystemWrite, indexToName, indexToValue, type Operation } from "../index.ts";
import { PUT } from "./recorded-log.ts";

export const BY_MAIL: IndexDefinition = {
  prefix: "users/",
  on: ["email"],
  unique: true,
  optional: false,
};
export const BY_TEAM: IndexDefinition = {
  prefix: "users/",
  on: ["team", "age"],
  unique: false,
  optional: true,
};

/** Without a definition, the command drops the index. */
export function declaring(name: string, definition: IndexDefinition | undefined): Buffer {
  const value = definition && indexToValue(definition);
  return encodeSystemWrite({
    compares: [],
    changes: [{ name: indexToName(name), value, ttlMs: 0 }],
  });
}

export function putOfItem(key: string, item: unknown): Extract<Operation<string>, { kind: "put" }> {
  return { ...PUT, type: "json", key, value: Buffer.from(JSON.stringify(item)).toString("latin1") };
}
