import assert from "node:assert/strict";
import { test } from "node:test";
import { type CommandLine, commandLine } from "../testing/command-line.ts";
import { type Fault, failure } from "../testing/fake-cluster.ts";
import { EXIT } from "./context.ts";

/** The cluster deletes this many parts, at the revisions from 11 on. Later ones meet the fault. */
function deleting(parts: number, fault: Fault): CommandLine {
  const line = commandLine();
  let done = 0;
  line.cluster.fault = ({ method, path }) => {
    if (method !== "DELETE" || !path.startsWith("/v1/kv")) return undefined;
    if (done === parts) return fault;
    done += 1;
    return { status: 200, body: { deleted: 2_000, revision: 10 + done, more: true } };
  };
  return line;
}

const FAULTS: Readonly<Record<string, Fault>> = {
  "a refused connection": "refused",
  "a refusal": failure("LOCK_LOST"),
  "an answer that is not a node's": { status: 200, body: "<html>" },
};

for (const [name, fault] of Object.entries(FAULTS)) {
  test(`A deletion that ${name} cuts short says what is gone, and exits with 4`, async () => {
    for (const words of ["a/ --prefix", "--all"]) {
      const [code, output, complaint] = await deleting(2, fault).run(`del ${words}`);
      assert.deepEqual([code, output], [EXIT.unknown, ""]);
      assert.match(complaint, /^raft-kv: .+\n.*at least 4000 keys/mu);
      assert.match(complaint, /revisions 11 12; to undo all of it: .* --revision 10 /u);
    }
  });
}

test("A deletion that is cut short reports its revisions in JSON, too", async () => {
  const [code, , complaint] = await deleting(1, "refused").run("del a/ --prefix -o json");
  const { outcome, advice } = JSON.parse(complaint).error;
  assert.deepEqual([code, outcome], [EXIT.unknown, "unknown"]);
  assert.match(advice.join(), /at least 2000 keys.*revisions 11; to undo/su);
});

test("A deletion whose first part is refused has changed nothing", async () => {
  const [code, , complaint] = await deleting(0, failure("LOCK_LOST")).run("del a/ --prefix");
  assert.equal(code, EXIT.notApplied);
  assert.doesNotMatch(complaint, /undo/u);
});
