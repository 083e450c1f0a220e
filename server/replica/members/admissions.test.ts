import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfChange, Member, RaftStatus } from "../../../raft/index.ts";
import type { Applicant } from "../discovery/talk.ts";
import { Admissions } from "./admissions.ts";
import type { ChangeRefusal } from "./membership-changes.ts";

const SILENCE_MS = 5_000;

function memberOf(id: number, change: Partial<Member> = {}): Member {
  const addresses = { peerAddress: `node${id}:1`, clientAddress: `node${id}:2` };
  return { id, incarnation: 100 + id, role: "voter", ...addresses, ...change };
}

function emptyDisk(id: number, change: Partial<Applicant> = {}): Applicant {
  return { ...memberOf(id), incarnation: 999, hasData: false, ...change };
}

/** Node 1 leads, and hears nobody. */
function leaderWith(third: Member, refusal?: ChangeRefusal) {
  const configuration = { members: [memberOf(1), memberOf(2), third] };
  const proposed: ConfChange[] = [];
  const admissions = new Admissions({
    node: {
      role: "leader",
      configuration,
      committedConfiguration: { index: 1, configuration },
      status: () => ({ id: 1, progress: [] }) as Partial<RaftStatus> as RaftStatus,
    },
    changes: { refusalOf: () => refusal, propose: (change) => proposed.push(change) },
    log: { info: () => {}, warn: () => {} },
    electionTimeoutMs: 250,
  });
  const askLong = (applicant: Applicant) => {
    admissions.admit(applicant, 0);
    admissions.tick(SILENCE_MS);
    return admissions.admit(applicant, SILENCE_MS);
  };
  return { admissions, proposed, askLong };
}

test("a silent member is removed for an empty disk only after twenty election timeouts", () => {
  const { admissions, proposed } = leaderWith(memberOf(3));
  assert.equal(admissions.admit(emptyDisk(3), 0), "predecessor-answers");
  assert.equal(admissions.admit(emptyDisk(3), SILENCE_MS - 1), "predecessor-answers");
  assert.equal(admissions.admit(emptyDisk(3), SILENCE_MS), "pending");
  assert.deepEqual(proposed, [{ kind: "remove", id: 3 }]);
});

test("the leader, an observer and a member at another address are not replaced", () => {
  const { askLong, proposed } = leaderWith(memberOf(3, { role: "observer" }));
  assert.equal(askLong(emptyDisk(1)), "predecessor-answers");
  assert.equal(askLong(emptyDisk(3)), "predecessor-observes");
  assert.equal(askLong(emptyDisk(2, { peerAddress: "other:1" })), "predecessor-elsewhere");
  assert.equal(askLong(emptyDisk(4, { peerAddress: "node2:1" })), "address-taken");
  assert.deepEqual(proposed, []);
});

test("no member is replaced without a live majority", () => {
  const { askLong, proposed } = leaderWith(memberOf(3), "majority-away");
  assert.equal(askLong(emptyDisk(3)), "majority-away");
  assert.deepEqual(proposed, []);
});

test("an empty disk is the member that an operator has added, but never an unknown voter", () => {
  const observer = leaderWith(memberOf(3, { role: "observer", incarnation: 0 }));
  assert.equal(observer.askLong(emptyDisk(3)), "member");
  const voter = leaderWith(memberOf(3, { incarnation: 0 }));
  assert.equal(voter.askLong(emptyDisk(3)), "pending");
  assert.deepEqual(voter.proposed, [{ kind: "remove", id: 3 }]);
});
