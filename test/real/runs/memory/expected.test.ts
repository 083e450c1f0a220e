import assert from "node:assert/strict";
import { test } from "node:test";
import { budgetText } from "../../../../server/kv/3-execution/limits/budget.ts";
import type { Outcome } from "./attempt.ts";
import { isExpected } from "./expected.ts";

const ANSWERED: Outcome = { kind: "answered", text: "" };
const TOO_LARGE: Outcome = { kind: "refused", text: "ERR the command is too large" };
const MISTYPED: Outcome = { kind: "refused", text: "ERR syntax error" };
const BUSY: Outcome = { kind: "refused", text: "TRYAGAIN overloaded; nothing was done" };

test("A refusal is a fault unless the attempt is listed with that reason", () => {
  assert.equal(isExpected("values", { title: "get k" }, [ANSWERED]), true);
  assert.equal(isExpected("values", { title: "get k" }, [TOO_LARGE]), false);
  assert.equal(isExpected("values", { title: "mget {k}" }, [TOO_LARGE]), true);
  assert.equal(isExpected("values", { title: "mget {k}" }, [MISTYPED]), false);
});

for (const limit of ["elements", "bytes", "examined", "memory", "reply"] as const) {
  test(`A refusal for the limit "${limit}" is expected only of an attempt that is listed`, () => {
    const refusal: Outcome = { kind: "refused", text: `ERR ${budgetText({ limit, most: 1 })}` };
    assert.equal(isExpected("huge-set", { title: "smembers k x1" }, [refusal]), true);
    assert.equal(isExpected("set", { title: "smembers k x1" }, [refusal]), false);
  });
}

test("A busy node may refuse a part of a crowd, but not all of it", () => {
  assert.equal(isExpected("values", { title: "get k" }, [BUSY, ANSWERED]), true);
  assert.equal(isExpected("values", { title: "get k" }, [BUSY, BUSY]), false);
  assert.equal(isExpected("values", { title: "get k" }, [MISTYPED, ANSWERED]), false);
});

test("A malformed request may be refused, but needs an answer", () => {
  const attempt = { title: "expire 1 $V", isMalformed: true };
  assert.equal(isExpected("others", attempt, [MISTYPED]), true);
  assert.equal(isExpected("others", attempt, [{ kind: "lost", text: "no reply" }]), false);
});
