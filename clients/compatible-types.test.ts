/** The compiler makes these checks: each table must name exactly the rights of its type. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RIGHTS } from "./contract.ts";
import type { GrantedRole, NewToken, TokenInfo, TokenRole, TokenWanted } from "./index.ts";

type RoleIn<Token extends TokenWanted> = NonNullable<Token["roles"]>[number];
type Released = TokenRole | RoleIn<NewToken | TokenInfo | TokenWanted>;

test("the released types of tokens keep their rights, and GrantedRole has all", () => {
  const released: Record<Released["may"][number], 0> = { read: 0, write: 0, lock: 0, compact: 0 };
  const granted: Record<GrantedRole["may"][number], 0> = { ...released, add: 0 };
  assert.deepEqual(Object.keys(granted), RIGHTS);
});
