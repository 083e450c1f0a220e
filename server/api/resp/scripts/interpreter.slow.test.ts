import assert from "node:assert/strict";
import { test } from "node:test";
import { Interpreter } from "./interpreter.ts";
import { STEPS_MAX, TOO_LONG } from "./lua/step-counter.ts";

const interpreter = new Interpreter();
/** More than the few instructions around the work of a script can cause. */
const LOOKS_MAX = 5;

/** The script is late once it has called a command and has then checked the time a few times. */
function run(text: string, values: readonly string[] = []): string {
  let looks = Number.NEGATIVE_INFINITY;
  const call = (): string => {
    looks = 0;
    return "+OK\r\n";
  };
  const isLate = (): boolean => ++looks > LOOKS_MAX;
  const surroundings = { log: () => {}, allows: () => true, call };
  const invocation = { ...surroundings, keys: [], values, protocol: 2, isLate } as const;
  return interpreter.run({ sha: text, text }, invocation, STEPS_MAX).text;
}

const LONG = "local a = ('a'):rep(1e6) local b = a .. 'b'";
const DIGITS = "local a = '0.' .. ('1'):rep(1e6)";
const LINES = "local a = ('\\n'):rep(3e5)";
const EMPTIED = "local t = {} for n = 1, 2e5 do t[n] = 1 end for n = 1, 2e5 do t[n] = nil end";

for (const [name, preparation, work] of [
  ["comparing long texts", LONG, "a < b"],
  ["sorting long texts", `${LONG} local t = {a, b, a, b}`, "table.sort(t)"],
  ["tonumber", DIGITS, "tonumber(a)"],
  ["arithmetic on a text", DIGITS, "a + 1"],
  ["compiling", "local a = 'local a return a' .. (' and a'):rep(2000)", "loadstring(a) and 1"],
  ["next in an emptied table", EMPTIED, "{next(t), next(t), next(t), next(t)}"],
  ["a plain search", LONG, "a:rep(8):find(b, 1, true)"],
  ["a pattern", LONG, "a:sub(1, 1e5):find('a*$')"],
  ["a replacement with many captures", "local a = ('%1'):rep(3e5)", "('a'):gsub('(b*)a', a)"],
  ["string.format with many directives", "local a = ('%%'):rep(3e5)", "#a:format()"],
  ["string.format with %q", LINES, "#('%q'):format(a)"],
  ["cjson.encode of escapes", LINES, "#cjson.encode(a)"],
  ["cjson.decode of escapes", `local a = '"' .. ('\\\\n'):rep(3e5) .. '"'`, "#cjson.decode(a)"],
  ["cmsgpack.unpack", "local a = '\\221\\0\\4\\0\\0' .. ('\\192'):rep(2^18)", "cmsgpack.unpack(a)"],
  ["struct.pack", "local a = ('x'):rep(3e5)", "#struct.pack(a)"],
  ["struct.unpack", "local a = ('x'):rep(3e5)", "struct.unpack(a, a)"],
  ["many long arguments", LONG, "redis.log(0, a, a, a, a, a, a, a, a)"],
  ["a status with many lines", LINES, "{ok = a}"],
  ["an error with many lines", LINES, "error(a)"],
]) {
  test(`a late script is ended in the middle of ${name}`, () => {
    const reply = run(`${preparation} redis.call('ping') return ${work}`);
    assert.equal(reply.slice(0, 99), `-${TOO_LONG}\r\n`);
    assert.equal(run("return 1"), ":1\r\n");
  });
}

test("pcall does not catch the end of a long instruction", () => {
  const script = `${LONG} redis.call('ping') pcall(function() return a < b end) return 1`;
  assert.equal(run(script), `-${TOO_LONG}\r\n`);
});

test("loading a script is ended when it takes too long", () => {
  const program = { sha: "slow", text: `local a return a${" and a".repeat(2_000)}` };
  let looks = 0;
  assert.equal(
    interpreter.check(program, () => ++looks > LOOKS_MAX),
    TOO_LONG,
  );
  assert.equal(
    interpreter.check(program, () => false),
    undefined,
  );
});

test("a plain search for a long text finds what indexOf finds", () => {
  const script = "return ARGV[1]:find(ARGV[2], ARGV[3], true) or 0";
  // Fibonacci words overlap themselves in many ways.
  let text = "ab";
  let before = "a";
  while (text.length < 4_000) {
    const longer = text + before;
    before = text;
    text = longer;
  }
  for (let from = 0; from < 3_000; from += 97) {
    for (const wanted of [text.slice(from, from + 300), `${text.slice(from, from + 300)}b`]) {
      const found = text.indexOf(wanted, from >> 1) + 1;
      assert.equal(run(script, [text, wanted, `${(from >> 1) + 1}`]), `:${found}\r\n`);
    }
  }
});

test("texts that almost match everywhere take linear time", () => {
  const half = "('a'):rep(2e5)";
  assert.equal(run(`return ('a'):rep(4e6):find(${half} .. 'b' .. ${half}, 1, true)`), "$-1\r\n");
  const lines = "'\\r\\na b' .. ('\\n'):rep(1e6) .. 'c\\r\\n'";
  assert.equal(run(`return #redis.error_reply(${lines}).err`), ":1000004\r\n");
});

test("more decoded values than Lua's stack holds are an error", () => {
  for (const decoding of ["cmsgpack.unpack(a)", "struct.unpack(('b'):rep(#a), a)"]) {
    const script = `local a = ('x'):rep(ARGV[1]) return select(7000, ${decoding}) + 0`;
    assert.equal(run(script, ["7000"]), ":120\r\n");
    assert.match(run(script, ["100000"]), /^-ERR user_script:1: stack overflow/u);
  }
});

/** Runs a long script. Returns its reply, and how often it checked the time. */
function runLong(text: string): { readonly reply: string; readonly looks: number } {
  let looks = 0;
  const surroundings = { log: () => {}, allows: () => true, call: () => "+OK\r\n" };
  const isLate = (): boolean => ++looks < 0;
  const invocation = { ...surroundings, keys: [], values: [], protocol: 2, isLate } as const;
  const reply = interpreter.run({ sha: text, text }, invocation, 50 * STEPS_MAX).text;
  return { reply, looks };
}

test("long texts that differ in a few bytes take linear time", () => {
  const script = (middle: string): string =>
    `local a, t = ('x'):rep(265), {} for n = 1000, 4000 do t[n] = a .. ${middle} end return 1`;
  const hidden = runLong(script("n .. 'x'"));
  const atEnd = runLong(script("'x' .. n"));
  assert.equal(hidden.reply, ":1\r\n");
  assert.ok(hidden.looks < 1.1 * atEnd.looks, `${hidden.looks} looks against ${atEnd.looks}`);
});

test("a script can hold more than 64 MiB, and is ended beyond 512 MiB", () => {
  const items = "local t = {} for n = 1, 2^22 + 1 do t[n] = true end return #t";
  assert.equal(runLong(items).reply, ":4194305\r\n");
  const joined = `local a = ('x'):rep(2^22) return #(a${" .. a".repeat(150)})`;
  assert.match(runLong(joined).reply, /^-ERR the script needs too much memory/u);
});

test("one text is not copied out of Lua without end", () => {
  const many = "local a, t = ('x'):rep(2^22), {} for n = 1, 7000 do t[n] = a end";
  assert.match(runLong(`${many} return t`).reply, /^-ERR the script needs too much memory/u);
});

test("a text is not confused with a collected one that had its address", () => {
  const script = `for n = 100, 199 do
    if cjson.encode('t' .. n) ~= '"t' .. n .. '"' then return n end
    collectgarbage()
  end return 0`;
  assert.equal(run(script), ":0\r\n");
});

test("cmsgpack.unpack returns up to 7,999 values", () => {
  assert.equal(run("return select('#', cmsgpack.unpack(('a'):rep(7999)))"), ":7999\r\n");
  assert.match(run("return cmsgpack.unpack(('a'):rep(8000))"), /stack overflow/u);
});
