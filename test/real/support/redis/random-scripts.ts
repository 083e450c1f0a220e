/** Random scripts: commands with random arguments, and the libraries of Redis on random values. */
import type { Drawing } from "./random-commands.ts";

const NUMBERS = [
  "0",
  "1",
  "-1",
  "2",
  "3.5",
  "-0.1",
  "1e15",
  "1e100",
  "255",
  "256",
  "65536",
  "2147483648",
  "-129",
  "4294967296",
  "9007199254740993",
  "1/3",
  "-32",
  "127",
];
const TEXTS = [
  "''",
  "'a'",
  "'hello world'",
  "'1'",
  "'a\\0b'",
  "'\\195\\169'",
  "'\"/\\\\'",
  "'k=v, x=yz'",
  "'10:20:30'",
  "'  trim  '",
  "'\\127\\1\\n'",
  "('ab'):rep(40)",
  "'%d+'",
  "'f(a(b)c)d'",
];
const PATTERNS = [
  "'%d+'",
  "'(%w+)=(%w+)'",
  "'^%s*(.-)%s*$'",
  "'l+'",
  "'[^,]+'",
  "'%b()'",
  "'()'",
  "'.'",
  "'a*'",
  "'[%a_][%w_]*'",
  "'%f[%w]%w+'",
  "'(a)(b)?'",
  "'x-y'",
  "'[a-f0-9]'",
  "'%1'",
  "'('",
  "'[a'",
  "'%'",
  "'(.)%1'",
  "'$'",
  "'[]]'",
  "'[^]]'",
  "'%z'",
  "'%S+$'",
];
const FORMATS = [
  "'>I2'",
  "'<i4'",
  "'b'",
  "'>d'",
  "'<f'",
  "'s'",
  "'>I8'",
  "'!4 b i4'",
  "'h'",
  "'c3'",
  "'q'",
];

/** A value of Lua. Tables have no more than one field, since their order is not fixed. */
function value(draw: Drawing, depth = 0): string {
  const kind = draw.one(["number", "text", "text", "boolean", "nil", "list", "map"]);
  if (kind === "number") return draw.one(NUMBERS);
  if (kind === "text") return draw.one(TEXTS);
  if (kind === "boolean") return draw.one(["true", "false"]);
  if (kind === "nil" || depth === 3) return draw.one(["nil", "cjson.null"]);
  const inner = (): string => value(draw, depth + 1);
  if (kind === "list") return draw.one(["{}", `{${inner()}}`, `{${inner()},${inner()},1}`]);
  return draw.one([
    `{a=${inner()}}`,
    `{[${draw.one(NUMBERS)}]=${inner()}}`,
    `{['x y']=${inner()}}`,
  ]);
}

function text(draw: Drawing): string {
  return draw.one([...TEXTS, ...NUMBERS]);
}

const EXPRESSIONS: readonly ((draw: Drawing) => string)[] = [
  (draw) => value(draw),
  (draw) => `cjson.encode(${value(draw)})`,
  (draw) => `cjson.encode(cjson.decode(cjson.encode(${value(draw)})))`,
  (draw) => `cjson.decode(${draw.one(JSON_TEXTS)})`,
  (draw) => `type(cjson.decode(${draw.one(JSON_TEXTS)}))`,
  (draw) => `cmsgpack.pack(${value(draw)})`,
  (draw) => `cmsgpack.unpack(cmsgpack.pack(${value(draw)}, ${value(draw)}))`,
  (draw) => `cmsgpack.unpack_one(cmsgpack.pack(1, ${value(draw)}), ${draw.one(["0", "1", "9"])})`,
  (draw) => `struct.pack(${draw.one(FORMATS)}, ${text(draw)}, ${text(draw)})`,
  (draw) => `struct.unpack(${draw.one(FORMATS)}, ${text(draw)}, ${draw.one(["1", "2"])})`,
  (draw) => `struct.size(${draw.one(FORMATS)})`,
  (draw) => `bit.${draw.one(["band", "bor", "bxor"])}(${text(draw)}, ${draw.one(NUMBERS)})`,
  (draw) =>
    `bit.${draw.one(["lshift", "rshift", "arshift", "rol", "ror", "tohex"])}(${draw.one(
      NUMBERS,
    )}, ${draw.one(["0", "3", "31", "-8", "33"])})`,
  (draw) => `bit.${draw.one(["tobit", "bnot", "bswap", "tohex"])}(${draw.one(NUMBERS)})`,
  (draw) => `{string.find(${text(draw)}, ${draw.one(PATTERNS)}, ${draw.one(["1", "3", "-2"])})}`,
  (draw) => `{string.match(${text(draw)}, ${draw.one(PATTERNS)})}`,
  (draw) =>
    `{string.gsub(${text(draw)}, ${draw.one(PATTERNS)}, ${draw.one(REPLACEMENTS)}, ` +
    `${draw.one(["nil", "1", "2", "0"])})}`,
  (draw) =>
    `(function() local r = {} for a, b in string.gmatch(${text(draw)}, ${draw.one(PATTERNS)}) do ` +
    "r[#r + 1] = {a, b or 0} end return r end)()",
  (draw) => `tostring(${value(draw)} == ${value(draw)})`,
  (draw) => `tostring(${draw.one(NUMBERS)})`,
  (draw) =>
    `string.format(${draw.one(["'%s'", "'%d'", "'%q'", "'%5.2f'", "'%x'"])}, ${text(draw)})`,
  (draw) => `string.rep(${text(draw)}, ${draw.one(["0", "2", "-1"])})`,
  (draw) => `tonumber(${text(draw)}${draw.one(["", ", 16"])})`,
  (draw) => `redis.sha1hex(${text(draw)})`,
  (draw) => `redis.error_reply(${text(draw)})`,
  (draw) => `redis.status_reply(${text(draw)})`,
  (draw) => `${text(draw)} .. ${text(draw)}`,
  (draw) => `${text(draw)} + ${text(draw)}`,
  (draw) => `{pcall(error, ${value(draw)})}`,
  (draw) => `{double=${draw.one(NUMBERS)}}`,
  (draw) => `{map={a=${value(draw)}}}`,
  (draw) => `{set={[${text(draw)}]=true}}`,
];

const JSON_TEXTS = [
  "'[1,2,{\"a\":null}]'",
  "'{}'",
  "'[]'",
  "'1e3'",
  "'-0.5'",
  "'\"\\\\u00e9\\\\n\"'",
  "'nul'",
  "'[1,]'",
  "'{\"a\" 1}'",
  "'{\"a\":1,}'",
  "'\"abc'",
  "'\"\\\\x\"'",
  "'1 2'",
  "''",
  "'[1 2]'",
  "'\"\\\\ud83d\\\\ude00\"'",
  "'true'",
  "'{1:2}'",
  "'\"\\\\ud83d\"'",
  "' [ 1 , 2 ] '",
  "'0x10'",
];
const REPLACEMENTS = [
  "'<%0>'",
  "'%1'",
  "'%%'",
  "''",
  "'%2'",
  "{a='b'}",
  "string.upper",
  "function(x) return #x end",
  "function() end",
  "function() return {} end",
];

/** Returns the words of an EVAL. `command` is a random command, which it may call. */
export function drawScript(draw: Drawing, command: readonly string[]): readonly string[] {
  const call = draw.one(["call", "pcall"]);
  const commandText = draw.one([
    `return redis.${call}(unpack(ARGV))`,
    `redis.setresp(3) return redis.${call}(unpack(ARGV))`,
    `local r = redis.${call}(unpack(ARGV)) return {type(r), r}`,
    `local r = redis.${call}(unpack(ARGV)) return {redis.call('mget', 'a', 'b'), r}`,
  ]);
  const expression = draw.one(EXPRESSIONS)(draw);
  const isCall = draw.one([true, false]);
  return ["EVAL", isCall ? commandText : `return ${expression}`, "0", ...(isCall ? command : [])];
}
