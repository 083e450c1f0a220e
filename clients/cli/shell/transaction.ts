/**
 * A transaction in the shell, line by line between `begin` and `commit`. This class creates the
 * JSON of POST /v1/txn and sends nothing.
 */
import { UsageError } from "../arguments.ts";
import { checkedJson } from "../context.ts";
import { jsonKey } from "../format.ts";
import { typedKey } from "../text.ts";

/** The commands between `begin` and `commit`. */
export const TRANSACTION_LINES = [
  ["if KEY exists", "a condition; if one does not hold, the lines after `else` are executed"],
  ["if KEY absent", ""],
  ["if KEY = VALUE", "also != < > <= >=; the last four compare a number as a number"],
  ["if KEY revision N", "the key is still at revision N"],
  ["put KEY VALUE", "write a value"],
  ["add KEY N", "add to a number"],
  ["del KEY", "delete a key"],
  ["get KEY", "show a record"],
  ["else", "begin the lines to execute if a condition does not hold"],
  ["commit", "execute all lines atomically"],
  ["cancel", "forget it"],
] as const;

const COMPARISONS = new Set(["=", "!=", "<", ">", "<=", ">="]);
const JSON_NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/iu;

export class TypedTransaction {
  readonly #compare: string[] = [];
  readonly #then: string[] = [];
  readonly #else: string[] = [];
  #branch = this.#then;

  /** Adds one line. An invalid one changes nothing. */
  add([name = "", key = "", ...rest]: readonly string[]): void {
    if (name === "else" && key === "") {
      this.#branch = this.#else;
      return;
    }
    if (name === "if" && this.#branch === this.#else)
      throw new UsageError('a transaction has no "else if"; give all conditions before else');
    if (key === "") throw new UsageError(`${name}: which key?`);
    const subject = jsonKey(typedKey(key));
    if (name === "if") this.#compare.push(conditionJson(subject, rest));
    else this.#branch.push(operation(name, subject, rest));
  }

  toJson(): string {
    const { length } = [...this.#then, ...this.#else];
    if (length === 0) throw new UsageError("the transaction is empty");
    const list = (steps: readonly string[]) => `[${steps.join(",")}]`;
    return `{"compare":${list(this.#compare)},"then":${list(this.#then)},"else":${list(this.#else)}}`;
  }
}

function conditionJson(subject: object, words: readonly string[]): string {
  const json = JSON.stringify({ ...subject, ...condition(words) });
  const [word = "", value = ""] = words;
  if (!/^[<>]/u.test(word) || !JSON_NUMBER.test(value)) return json;
  // The number is sent as typed, with all its digits.
  return `${JSON.stringify({ ...subject, target: "value", op: word }).slice(0, -1)},"value":${value}}`;
}

function condition([word = "", value, ...rest]: readonly string[]): object {
  if (rest.length > 0) throw new UsageError("usage: if KEY = VALUE");
  if (value === undefined && (word === "exists" || word === "absent")) {
    return { target: "exists", value: word === "exists" };
  }
  if (value !== undefined && word === "revision")
    return { target: "revision", value: whole(value) };
  if (value !== undefined && COMPARISONS.has(word)) return { target: "value", op: word, value };
  throw new UsageError("usage: if KEY exists, if KEY absent, if KEY revision N, or if KEY = VALUE");
}

function operation(name: string, subject: object, [value, ...rest]: readonly string[]): string {
  const isAlone = value === undefined;
  const step = (op: string, more: object = {}) => JSON.stringify({ op, ...subject, ...more });
  if (rest.length === 0) {
    if (name === "get" && isAlone) return step("get");
    if (name === "del" && isAlone) return step("delete");
    if (name === "add" && !isAlone) return step("add", { by: whole(value) });
    if (name === "put" && !isAlone) {
      if (!/^[{[]/u.test(value)) return step("put", { value });
      // The value is sent as typed: after parsing and printing, a large number would lose digits.
      return `${step("put").slice(0, -1)},"value":${checkedJson(value)}}`;
    }
  }
  throw new UsageError(
    "a transaction has only: if, put KEY VALUE, add KEY N, del KEY, get KEY, else",
  );
}

function whole(text: string): number {
  if (!/^-?\d{1,15}$/u.test(text)) throw new UsageError(`not a whole number: ${text}`);
  return Number(text);
}
