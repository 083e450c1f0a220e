/**
 * Tests a scheduled backup with a journal, on nodes whose log continues, cannot be reached, or has
 * lost entries.
 */
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { commandLine } from "../testing/command-line.ts";
import { failure } from "../testing/fake-cluster.ts";
import type { BackupFiles, BackupSummary, JournalWriter, Moment } from "./backup-port.ts";
import { EXIT } from "./context.ts";
import { momentOf } from "./journal.ts";

const LINE = "backup --to there --every 1h --journal 2s";
let files: string[];
let backups: number;
let summary: BackupSummary;
let moments: Moment[];
/** Whether writing the next file fails. */
let isFull = false;
/** The results that the cluster has recorded: "kept", or the text of a failure. */
let notes: string[];
let refusesNotes: boolean;
beforeEach(() => {
  isFull = false;
  notes = [];
  refusesNotes = false;
  files = [];
  backups = 0;
  moments = [];
  summary = {
    cluster: "c",
    node: 1,
    revision: 1,
    keys: 0,
    time: "2026-01-31T12:00:00.000Z",
    software: "0",
    consistency: "read-index",
    index: 10,
    clusterTime: 0,
  };
});

/** One byte of text represents one entry. */
class FakeJournal implements JournalWriter {
  after = 10;
  #text = "";

  get bytes(): number {
    return this.#text.length;
  }

  add(bytes: Uint8Array): void {
    this.#text += Buffer.from(bytes).toString();
    this.after += bytes.length;
  }

  skipTo(index: number): void {
    this.after = index;
  }

  async publish(): Promise<void> {
    if (isFull && this.#text !== "") {
      isFull = false;
      throw new Error("ENOSPC: no space left on device");
    }
    if (this.#text !== "") files.push(this.#text);
    this.#text = "";
  }
}

const place = {
  address: "there",
  begin: () => ({
    write: async () => {},
    finish: async () => {
      backups += 1;
      return { ...summary, name: `${backups}` };
    },
    abandon: async () => {},
  }),
  keepNewest: async () => [],
  journal: async () => new FakeJournal(),
};
const backupFiles = async (): Promise<BackupFiles> => ({
  file: () => place,
  directory: () => place,
  verify: async () => summary,
  rewind: async (from, moment, path) => {
    moments.push(moment);
    if (from === "empty") throw new Error("there is no backup");
    assert.equal(path, "before.backup");
    return { ...summary, name: path, previous: `${path}.previous` };
  },
});

/** Answers every request for the journal with `answer`, until the command is stopped. */
async function keep(
  answer: (after: number, stop: () => void) => ReturnType<typeof failure>,
  line = LINE,
) {
  const controller = new AbortController();
  const { run, cluster } = commandLine({ backupFiles, interrupted: () => controller.signal });
  cluster.fault = ({ path, body }) => {
    const [, after] = /^\/v1\/journal\?after=(\d+)/u.exec(path) ?? [];
    if (path.startsWith("/v1/backups")) {
      if (refusesNotes) return failure("FORBIDDEN");
      notes.push(JSON.parse(String(body)).failure ?? "kept");
      return { status: 200, body: { revision: 1 } };
    }
    if (after === undefined) return { status: 200, body: "backup" };
    return answer(Number(after), () => controller.abort());
  };
  return await run(line);
}

test("what happens becomes a file each time, and at the end", async () => {
  const asked: number[] = [];
  const [code, , complaints] = await keep((after, stop) => {
    asked.push(after);
    if (asked.length === 4) stop();
    return { status: 200, body: asked.length === 2 ? "" : "xyz" };
  });
  assert.deepEqual([code, complaints], [EXIT.ok, ""]);
  assert.deepEqual(asked.slice(0, 4), [10, 13, 13, 16]);
  assert.equal(files.join(""), "xyz".repeat(asked.length - 1));
  assert.ok(files.length > 1);
});

test("what could not be written is written later, and nothing of it is lost", async () => {
  isFull = true;
  let asked = 0;
  const [code, , complaints] = await keep((_after, stop) => {
    asked += 1;
    if (asked === 6) stop();
    return { status: 200, body: "xyz" };
  });
  assert.equal(code, EXIT.ok);
  assert.match(complaints, /^the journal: ENOSPC/u);
  assert.ok(files.join("").length >= 15, files.join());
  assert.ok((files[0]?.length ?? 0) > 6, "with what came meanwhile");
  assert.deepEqual(notes, ["kept"], "one failure is no failed backup");
});

test("a log that has gone on is told, and another backup leads over the gap", async () => {
  const asked: number[] = [];
  const [code, , complaints] = await keep((after, stop) => {
    asked.push(after);
    if (asked.length === 1) return { status: 200, body: "x" };
    if (after < 50) {
      summary = { ...summary, index: 50 };
      return failure("COMPACTED");
    }
    stop();
    return { status: 200, body: asked.length === 3 ? "y" : "" };
  });
  assert.equal(code, EXIT.ok);
  assert.match(complaints, /a gap from entry 11 to the backup at entry 50/u);
  assert.equal(backups, 2);
  assert.deepEqual(files, ["x", "y"]);
});

test("rewind takes one moment, and says what is missing", async () => {
  const { run } = commandLine({ backupFiles });
  const [code, text, told] = await run("rewind backups before.backup --revision 7");
  assert.deepEqual([code, text.slice(0, 14)], [EXIT.ok, "before.backup:"]);
  assert.match(told, /^before\.backup existed; .* in before\.backup\.previous\n$/u);
  await run("rewind backups before.backup --time 2026-01-31T12:00:00Z");
  await run("rewind backups newest.backup --time latest");
  assert.deepEqual(moments, [{ revision: 7 }, { timeMs: 1_769_860_800_000 }, { timeMs: Infinity }]);
  for (const time of ["Sat Jan 31 12:00:00 UTC 2026", "2026-01-31 13:00:00+01"])
    assert.deepEqual(momentOf({ time }), { timeMs: 1_769_860_800_000 });
  const [missing, , complaint] = await run("rewind empty x --revision 7");
  assert.deepEqual([missing, complaint], [EXIT.absent, "there is no backup\n"]);
  for (const line of [
    "rewind a b",
    "rewind a b --revision 1 --time 2026-01-31",
    "rewind a b --time noon",
    "rewind a b --time 2026-01-31T12:00:00",
    "rewind a b --time 10/01/2027",
    "rewind a b --time 2027-02-31T00:00:00Z",
    "rewind a --revision 1",
    "backup --to a --journal 1s",
  ]) {
    assert.equal((await run(line))[0], EXIT.usage, line);
  }
});

test("A backup that has begun is completed when the command is stopped", async (t) => {
  const controller = new AbortController();
  const writer = { ...place.begin(), write: async () => controller.abort() };
  t.mock.method(place, "begin", () => writer);
  const { run, cluster } = commandLine({ backupFiles, interrupted: () => controller.signal });
  cluster.fault = () => ({ status: 200, body: "backup" });
  const [code, , complaints] = await run(LINE);
  assert.deepEqual([code, complaints, backups], [EXIT.ok, "", 1]);
});

/** Runs for 80 seconds. `isRefused` is called each second, and says whether the fetch fails. */
async function keepWhile(isRefused: (second: number) => boolean, line = LINE): Promise<string> {
  let second = 0;
  await keep((_after, stop) => {
    second += 1;
    if (second === 80) stop();
    return isRefused(second) ? failure("FORBIDDEN") : { status: 200, body: "x" };
  }, line);
  return notes.map((note) => note.split(":")[0]).join();
}

test("A journal that cannot be written counts as a failed backup until it works again", async () => {
  const noted = await keepWhile((second) => {
    isFull = second < 30;
    return false;
  });
  assert.equal(noted, "kept,the journal,kept");
});

test("A successful backup does not hide a journal that cannot be fetched", async () => {
  const noted = await keepWhile(() => true, LINE.replace("1h", "1m"));
  assert.equal(noted, "kept,the journal,kept,the journal");
});

test("The end of a journal's failure is recorded later if the cluster refuses the note", async () => {
  const noted = await keepWhile((second) => {
    refusesNotes = second > 25 && second < 50;
    return second < 30;
  });
  assert.equal(noted, "kept,the journal,kept");
});

test("A journal that works again does not hide a failed backup", async (t) => {
  const writer = { ...place.begin(), finish: () => Promise.reject(new Error("no key")) };
  const noted = await keepWhile(
    (second) => {
      if (second === 1) t.mock.method(place, "begin", () => writer);
      return second < 70;
    },
    LINE.replace("1h", "1m"),
  );
  assert.equal(noted, "kept,the journal,no key");
});
