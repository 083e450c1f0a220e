import assert from "node:assert/strict";
import { mock, test } from "node:test";
import {
  amount,
  count,
  list,
  oneOf,
  onOff,
  program,
  readArguments,
  seed,
  text,
} from "./options.ts";

const options = {
  nodes: count("nodes", 3),
  minutes: amount("how long"),
  faults: list("which", oneOf(["kill", "cut"])),
  anySpeed: onOff("judges no times"),
  seed: seed(),
  out: text("DIR", "where files go"),
};

function read(...args: readonly string[]) {
  return readArguments({ options }, args).values;
}

test("options have the values that were typed, or what holds without them", () => {
  const { seed: drawn, ...others } = read();
  assert.ok(Number.isInteger(drawn));
  const minutes = undefined;
  const faults = undefined;
  const out = undefined;
  assert.deepEqual(others, { nodes: 3, minutes, faults, anySpeed: false, out });
  assert.deepEqual(
    read("--nodes=5", "--minutes", "0.5", "--faults", "kill,cut", "--faults", "kill", "--any-speed")
      .faults,
    ["kill", "cut", "kill"],
  );
  assert.deepEqual(read("--seed", "7", "--nodes", "4", "--nodes", "5"), {
    nodes: 5,
    minutes,
    faults,
    anySpeed: false,
    out,
    seed: 7,
  });
});

test("what makes no sense is refused with the name of the option", () => {
  const refusals: readonly (readonly [readonly string[], string])[] = [
    [["--node", "5"], "unknown option --node; did you mean --nodes?"],
    [["--anyspeed"], "unknown option --anyspeed; did you mean --any-speed?"],
    [["--nodes", "x"], "--nodes takes a whole number from 1"],
    [["--nodes", ""], "--nodes takes a whole number from 1"],
    [["--minutes", "0"], "--minutes takes a number above 0"],
    [["--nodes"], "--nodes needs a value"],
    [["--any-speed=no"], "--any-speed takes no value"],
    [["--faults", "kill,cat"], "--faults cannot be cat; did you mean cut?"],
    [["--faults", "everything"], "--faults cannot be everything; takes kill, cut"],
    [["5"], "unexpected argument 5"],
  ];
  for (const [args, message] of refusals) assert.throws(() => read(...args), { message });
});

test("a program says its options when asked, and ends with 2 when they are wrong", async (t) => {
  const printed = mock.method(console, "log", () => {});
  const complained = mock.method(console, "error", () => {});
  t.after(() => mock.restoreAll());
  const run = mock.fn(async () => 0);
  const title = { command: "npm run long -- kill", about: "kills" };
  const kill = program({ details: "Ends with 1.", options, run });
  assert.equal(await kill.start(title, ["--nodes", "5", "--help"]), 0);
  const help = String(printed.mock.calls[0]?.arguments);
  assert.match(
    help,
    /^npm run long -- kill \[options\]\n\nkills\n\nEnds with 1\.\n\n {2}--nodes N +nodes \(3\)\n/u,
  );
  assert.equal(await kill.start(title, ["--nods", "5"]), 2);
  assert.match(String(complained.mock.calls[0]?.arguments), /did you mean --nodes/u);
  assert.equal(run.mock.callCount(), 0);
  assert.equal(await kill.start(title, []), 0);
  assert.equal(run.mock.callCount(), 1);
});
