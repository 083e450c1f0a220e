import assert from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_8, LEVEL_9 } from "../../kv/testing/levels.ts";
import { CommandTable } from "./command-table.ts";
import { STRING_COMMANDS } from "./commands/strings.ts";

test("A command is refused until the cluster has the feature that the command needs", () => {
  const command = { ...(STRING_COMMANDS["get"] ?? assert.fail()), needs: "hasOrigins" } as const;
  const [before, after] = [LEVEL_8, LEVEL_9].map(
    (level) => new CommandTable(() => level, { newer: command }),
  );
  assert.match(before?.earlyText("NEWER") ?? "", /^TRYAGAIN .*upgrade finish/u);
  assert.notEqual(before?.find(["NEWER", "key"], true), command);
  assert.equal(after?.find(["NEWER", "key"], true), command);
});
