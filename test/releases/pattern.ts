/**
 * Compares an answer with that of a release. `<name>` stands for a value that differs between runs:
 * it matches anything at first, and then only the same value, which is also inserted into later
 * requests. `<any>` always matches anything. JSON may have additional fields.
 */

const PLACE = /<([a-z]\w*)>/gu;
const ANYTHING = "any";

export class Values {
  readonly #known = new Map<string, string>();

  /** Inserts the known values into a text. */
  fill(text: string): string {
    return text.replace(PLACE, (place, name: string) => this.#known.get(name) ?? place);
  }

  /** Whether `actual` matches `expected`. Stores the values of new names. */
  match(expected: string, actual: string): boolean {
    const wanted = parsed(expected);
    const found = parsed(actual);
    if (wanted === undefined || found === undefined) return this.#matchText(expected, actual);
    return this.#matchJson(wanted.json, found.json);
  }

  #matchJson(expected: unknown, actual: unknown): boolean {
    if (typeof expected === "string") {
      const text = typeof actual === "string" ? actual : JSON.stringify(actual);
      const isPlace = expected.replace(PLACE, "") === "";
      return (isPlace || typeof actual === "string") && this.#matchText(expected, text ?? "");
    }
    if (typeof expected !== "object" || expected === null) return expected === actual;
    if (typeof actual !== "object" || actual === null) return false;
    if (Array.isArray(expected) !== Array.isArray(actual)) return false;
    if (Array.isArray(expected) && expected.length !== Object.keys(actual).length) return false;
    const fields = new Map<string, unknown>(Object.entries(actual));
    return Object.entries(expected).every(([name, value]) => {
      return fields.has(name) && this.#matchJson(value, fields.get(name));
    });
  }

  #matchText(expected: string, actual: string): boolean {
    const names: string[] = [];
    const pattern = this.fill(expected)
      .split(PLACE)
      .map((part, index) => {
        if (index % 2 === 0) return part.replace(/[\\^$.*+?()[\]{}|]/gu, "\\$&");
        const again = names.indexOf(part);
        if (part !== ANYTHING && again >= 0) return `(?:\\${again + 1})`;
        names.push(part);
        return "(.+?)";
      });
    const found = new RegExp(`^${pattern.join("")}$`, "su").exec(actual);
    if (found === null) return false;
    names.forEach((name, index) => {
      if (name !== ANYTHING) this.#known.set(name, found[index + 1] ?? "");
    });
    return true;
  }
}

function parsed(text: string): { readonly json: unknown } | undefined {
  if (!/^[[{]/u.test(text)) return undefined;
  try {
    return { json: JSON.parse(text) };
  } catch {
    return undefined;
  }
}
