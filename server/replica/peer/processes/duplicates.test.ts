import assert from "node:assert/strict";
import { test } from "node:test";
import { Duplicates } from "./duplicates.ts";

/** A small letter is a call of a process, and a capital its answer. Returns the refused calls. */
function refusedIn(story: string): string {
  const duplicates = new Duplicates(() => {});
  let refused = "";
  for (const letter of story) {
    const id = letter.toLowerCase();
    if (letter !== id) duplicates.answered(id);
    else if (!duplicates.accepts(id)) refused += id;
  }
  return refused;
}

test("a restarted member is accepted, whether its call or its answer comes first", () => {
  assert.equal(refusedIn("aAabbbBbCccdd"), "");
});

test("of two processes that call in turn, the one that does not answer is refused", () => {
  assert.equal(refusedIn("aAbabab"), "bb");
  assert.equal(refusedIn("baAbab"), "bb");
  assert.equal(refusedIn("abab"), "", "neither has answered yet");
});

test("a copy stays refused while the member restarts, and until the copy itself answers", () => {
  assert.equal(refusedIn("aAbabbcCb"), "bbb");
  assert.equal(refusedIn("aAbaBb"), "");
});
