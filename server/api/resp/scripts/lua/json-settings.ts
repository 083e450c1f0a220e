/** The settings of `cjson`, and the functions with which a script reads and changes them. */
import { argumentAt, numberArgument, textArgument } from "./arguments.ts";
import { type HostFunction, type Lua, TYPE } from "./lua.ts";

type Switch = "off" | "on" | "null";

interface Numbers {
  /** A list is sparse if it is longer than `sparseSafe`, and than its items times `sparseRatio`. */
  sparseRatio: number;
  sparseSafe: number;
  encodeDepthMax: number;
  decodeDepthMax: number;
  digits: number;
}

interface Switches {
  /** A sparse list becomes an object instead of an error. */
  convertsSparse: Switch;
  keepsBuffer: Switch;
  encodesInvalid: Switch;
  decodesInvalid: Switch;
}

export type JsonSettings = Numbers & Switches;

/** Whatever a script sets, since the stack of JavaScript has no room for much more. */
export const DEPTH_MAX = 1_000;

export const DEFAULT_SETTINGS: Readonly<JsonSettings> = {
  sparseRatio: 2,
  sparseSafe: 10,
  encodeDepthMax: 1_000,
  decodeDepthMax: 1_000,
  digits: 14,
  convertsSparse: "off",
  keepsBuffer: "on",
  encodesInvalid: "off",
  decodesInvalid: "on",
};
export const INT_MAX = 2 ** 31 - 1;

/** Takes the argument at this position unless it is nil, and pushes the value that is in use. */
type Option = (lua: Lua, at: number, name: string, settings: JsonSettings) => void;

function integer(field: keyof Numbers, min: number, max = INT_MAX): Option {
  return (lua, at, name, settings) => {
    if (lua.typeAt(at) !== TYPE.nil) {
      const value = Math.trunc(numberArgument(lua, at, name));
      const isValid = value >= min && value <= max;
      if (!isValid) argumentAt(1, name, `expected integer between ${min} and ${max}`);
      settings[field] = value;
    }
    lua.pushNumber(settings[field]);
  };
}

function choice(field: keyof Switches, choices: readonly Switch[] = ["off", "on"]): Option {
  return (lua, at, name, settings) => {
    const type = lua.typeAt(at);
    if (type === TYPE.boolean) settings[field] = lua.booleanAt(at) ? "on" : "off";
    else if (type !== TYPE.nil) {
      const text = textArgument(lua, at, name);
      const chosen = choices.find((one) => one === text);
      settings[field] = chosen ?? argumentAt(at, name, `invalid option '${text}'`);
    }
    if (settings[field] === "null") lua.pushText("null");
    else lua.pushBoolean(settings[field] === "on");
  };
}

const OPTIONS: Readonly<Record<string, readonly Option[]>> = {
  encode_sparse_array: [
    choice("convertsSparse"),
    integer("sparseRatio", 0),
    integer("sparseSafe", 0),
  ],
  encode_max_depth: [integer("encodeDepthMax", 1)],
  decode_max_depth: [integer("decodeDepthMax", 1)],
  encode_number_precision: [integer("digits", 1, DEFAULT_SETTINGS.digits)],
  encode_keep_buffer: [choice("keepsBuffer")],
  encode_invalid_numbers: [choice("encodesInvalid", ["off", "on", "null"])],
  decode_invalid_numbers: [choice("decodesInvalid")],
};

export function settingFunctions(settings: JsonSettings): Readonly<Record<string, HostFunction>> {
  const functions = Object.entries(OPTIONS).map(([name, options]): [string, HostFunction] => [
    name,
    (lua) => {
      const { length } = options;
      if (lua.top > length) argumentAt(length + 1, name, "found too many arguments");
      // This adds a nil for each missing argument.
      lua.cut(length);
      for (const [index, option] of options.entries()) option(lua, index + 1, name, settings);
      return length;
    },
  ]);
  return Object.fromEntries(functions);
}
