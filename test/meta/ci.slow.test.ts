/** Runs .ci/run with stages of its own, and compares its parts with the stages and long runs. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";

const CI = fileURLToPath(new URL("../../.ci", import.meta.url));
/** These long runs only print figures (docs/design/benchmarks.md), so they cannot fail. */
const MEASUREMENTS = ["handover", "http-cpu", "sizes", "regions"];

const stageFiles = readdirSync(join(CI, "stages"));
const stageText = stageFiles.map((file) => readFileSync(join(CI, "stages", file), "utf8")).join("");
const STAGES = found(stageText, /^stage_(\w+)\(\)/gmu);

function found(text: string, pattern: RegExp): readonly string[] {
  return Array.from(text.matchAll(pattern), ([, name = ""]) => name);
}

const copy = mkdtempSync(join(tmpdir(), "raft-kv-ci-"));
after(() => rmSync(copy, { recursive: true }));
cpSync(CI, join(copy, ".ci"), { recursive: true });
for (const file of stageFiles) rmSync(join(copy, ".ci", "stages", file));

interface Run {
  readonly code: number | null;
  readonly output: string;
  readonly stages: readonly string[];
}

/** Runs the copy, in which a stage does nothing unless `bodies` has its commands. */
function run(args: readonly string[], bodies: Readonly<Record<string, string>> = {}): Run {
  const stages = STAGES.map((name) => `stage_${name}() { ${bodies[name] ?? ":"}; }\n`);
  const real = readFileSync(join(CI, "stages", "tests.sh"), "utf8");
  writeFileSync(join(copy, ".ci", "stages", "own.sh"), real + stages.join(""));
  const ended = spawnSync("bash", [join(copy, ".ci", "run"), ...args], { encoding: "utf8" });
  const output = ended.stdout + ended.stderr;
  return { code: ended.status, output, stages: found(output, /^== (\w+)$/gmu) };
}

const stagesByCommand = new Map<string, readonly string[]>();

function commandsWith(stage: string): readonly string[] {
  return ["gate", "extended", "release", "nightly", "all"].filter((command) => {
    const stages = stagesByCommand.get(command) ?? run([command]).stages;
    stagesByCommand.set(command, stages);
    return stages.includes(stage);
  });
}

const OPTIONS = { skip: process.platform === "linux" ? false : ".ci/run needs Linux" };

test("Each stage belongs to all or to nightly, and all begins with the gate", OPTIONS, () => {
  const gate = run([]);
  const all = run(["all"]);
  const nightly = run(["nightly"]);
  assert.deepEqual([gate.code, all.code, nightly.code], [0, 0, 0]);
  assert.deepEqual(all.stages.slice(0, gate.stages.length), gate.stages);
  assert.deepEqual(new Set([...all.stages, ...nightly.stages]), new Set(STAGES));
});

test("A release passes the gate first, tries no new seeds, and skips nothing", OPTIONS, () => {
  const gate = run([]).stages;
  const { code, stages } = run(["release"], { image: "skip 'no root'" });
  assert.equal(code, 1);
  assert.deepEqual(stages.slice(0, gate.length), gate);
  for (const name of [
    "roll_back",
    "stopped_upgrade",
    "redis",
    "repair",
    "drills",
    "busy_backup",
    "node20",
    "node22",
    "node26",
    "image",
  ]) {
    assert.ok(stages.includes(name), name);
  }
  assert.doesNotMatch(stages.join(), /new_|memory|planted/u);
});

test("A release and the night run the extended tests, and the gate does not", OPTIONS, () => {
  assert.deepEqual(commandsWith("extended_tests"), ["extended", "release", "nightly", "all"]);
  assert.deepEqual(commandsWith("tests_node24"), ["extended", "nightly", "all"]);
});

test("What only repeats the checks of a release runs every night instead", OPTIONS, () => {
  for (const name of ["nightly_tests", "node24", "more_redis", "etcd", "busy", "bystanders"]) {
    assert.deepEqual(commandsWith(name), ["nightly", "all"], name);
  }
});

test("Only a tag without a suffix is published as the latest version", OPTIONS, () => {
  const channelOf = (tag: string, version: string): readonly [number | null, string] => {
    writeFileSync(join(copy, "package.json"), JSON.stringify({ version }));
    writeFileSync(join(copy, "CHANGELOG.md"), `## ${version}\n`);
    const ended = spawnSync("bash", [join(copy, ".ci", "version"), tag], { encoding: "utf8" });
    return [ended.status, ended.stdout];
  };
  assert.deepEqual(channelOf("v1.0.0", "1.0.0"), [0, "latest\n"]);
  assert.deepEqual(channelOf("v1.0.0-rc.1", "1.0.0-rc.1"), [0, "next\n"]);
  assert.deepEqual(channelOf("v1.0.0-rc.1", "1.0.0"), [1, ""]);
});

test("The parts that the workflows get are the whole command", OPTIONS, () => {
  const parts: readonly string[] = JSON.parse(run(["parts", "gate"]).output);
  const stages = parts.flatMap((part) => run(["gate", part]).stages);
  assert.deepEqual(new Set(stages), new Set(run([]).stages));
});

test(
  "The workflows run each shard of the extended tests, and a person runs them whole",
  OPTIONS,
  () => {
    // The real stage runs, but installs nothing, and only prints the arguments of its tests.
    const stubs = 'need_libraries() { :; }; has() { false; }; run_tests() { echo "tests: $*"; }';
    const bodies = {
      extended_tests: `source '${CI}/stages/tests.sh'; ${stubs}; stage_extended_tests`,
    };
    const testsOf = (...args: readonly string[]): readonly string[] =>
      found(run(args, bodies).output, /^tests: npm test -- (.*)$/gmu);
    const parts: readonly string[] = JSON.parse(run(["parts", "extended"]).output);
    assert.deepEqual(
      parts.flatMap((part) => testsOf("extended", part)),
      [1, 2, 3, 4].map((number) => `--extended --shard=${number}/4`),
    );
    for (const command of ["extended", "release"])
      assert.deepEqual(testsOf(command), ["--extended"]);
  },
);

test("Each long run that can fail has a stage", () => {
  const list = readFileSync(new URL("../long/runs.ts", import.meta.url), "utf8");
  const runs = found(list, /^ {2}"?([\w-]+)"?: \(\) => import/gmu);
  assert.deepEqual(
    new Set([...found(stageText, /(?:^ +|\{ )long ([\w-]+)/gmu), ...MEASUREMENTS]),
    new Set(runs),
  );
});

test("A failed command ends its stage and the gate, while all goes on", OPTIONS, () => {
  const bodies = { check: "false; echo went on" };
  const gate = run([], bodies);
  assert.deepEqual([gate.code, gate.stages], [1, ["install", "check"]]);
  assert.doesNotMatch(gate.output, /went on/u);
  const all = run(["all", "short"], bodies);
  assert.deepEqual([all.code, all.stages], [1, ["install", "check", "terminal"]]);
  assert.match(all.output, /repeat with: \.ci\/run check$/mu);
});

test("A skipped stage or test passes the gate aloud, and fails all", OPTIONS, () => {
  for (const tests of ["skip 'no tool'", "run_tests echo 'ℹ skipped 1'"]) {
    const gate = run(["gate", "slow"], { tests });
    assert.equal(gate.code, 0);
    assert.match(gate.output, /^tests .* SKIPPED$/mu);
    assert.equal(run(["all", "slow"], { tests }).code, 1);
  }
});

test("Failed tests fail the gate, and so does a runner that prints no totals", OPTIONS, () => {
  const codeWith = (runner: string): number | null =>
    run(["gate", "slow"], { tests: `run_tests sh -c "${runner}"` }).code;
  assert.equal(codeWith("echo ℹ skipped 0"), 0);
  assert.equal(codeWith("echo ℹ skipped 1; exit 1"), 1);
  assert.equal(codeWith("true"), 1);
});

test("An unknown stage or part is refused before anything runs", OPTIONS, () => {
  for (const args of [
    ["check", "chek"],
    ["all", "slow", "chek"],
  ]) {
    const { code, output, stages } = run(args);
    assert.deepEqual([code, stages], [2, []]);
    assert.match(output, /chek/u);
  }
});
