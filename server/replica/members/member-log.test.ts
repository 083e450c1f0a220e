import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry, Member } from "../../../raft/index.ts";
import { MemberLog } from "./member-log.ts";

function member(id: number, role: Member["role"] = "voter", incarnation = 0): Member {
  return { id, incarnation, role, peerAddress: `h:${id}`, clientAddress: `h:${id}` };
}

function change(...members: readonly Member[]): Entry {
  const place = { group: 0, term: 1, index: 1, time: 0 };
  return { ...place, type: "conf-change", configuration: { members } };
}

test("a change of members is said once, and not for what a start repeats", () => {
  const said: unknown[] = [];
  const nothing = (): void => {};
  const log = { info: (fields: unknown) => said.push(fields), warn: nothing, error: nothing };
  const members = new MemberLog(log, [member(1)]);
  members.applied([change(member(1), member(2))], false);
  members.applied([change(member(1, "voter", 7), member(2))], true);
  members.applied([change(member(3, "learner"), member(1), member(2))], true);
  assert.deepEqual(said, [
    { event: "members-changed", members: "1, 2, 3 (learner)", before: "1, 2" },
  ]);
});
