import assert from "node:assert/strict";
import { test } from "node:test";
import { Causes } from "./causes.ts";

/** Checks the causes for events of node 1, which follow each other after one second. */
function told(...lines: readonly (readonly [string | undefined, Record<string, unknown>])[]): void {
  const causes = new Causes();
  const follows = { role: "follower", leader: 2 };
  assert.equal(causes.of({ role: "pre-candidate", leader: null }, 0), undefined);
  assert.equal(causes.of(follows, 0), "this is the first leader since the node started");
  for (const [at, [cause, fields]] of lines.entries()) {
    assert.equal(causes.of(fields, 10_000 + 1_000 * at), cause, JSON.stringify(fields));
  }
}

const STANDS = { role: "candidate", leader: null };
const ASKS = { role: "pre-candidate", leader: null };
const LEADS = { role: "leader", leader: 1 };

test("a change of leaders has the cause that was said before it", () => {
  const lost = "the connection to node 2 was lost";
  told([undefined, { peer: 2 }], [lost, ASKS], [lost, STANDS], [lost, LEADS]);
  told([undefined, { peer: 3 }], ["node 2 sent nothing", ASKS], ["node 2 sent nothing", LEADS]);
  told(["node 2 transferred leadership", STANDS], ["node 2 transferred leadership", LEADS]);
  told(["another node started an election", { role: "follower", leader: 3 }]);
  const stood = "this process was not scheduled";
  told([undefined, { stallMs: 900 }], [stood, ASKS], [stood, { role: "follower", leader: 2 }]);
});

test("The cause that a leader names outranks all signs, and is repeated for its successor", () => {
  const silent = "node 2 sent nothing";
  const cause = "the disk of this node was slow";
  told(
    [silent, ASKS],
    [silent, LEADS],
    [undefined, { stallMs: 900 }],
    [cause, { role: "follower", leader: null, cause }],
    [cause, { role: "follower", leader: 3 }],
    ["this process was not scheduled", ASKS],
  );
});
