/** Reads the members of a valid JSON object from its text, which shows what parsing would lose. */

export function memberText(json: string, wanted: string): string {
  for (const [name, text] of membersOf(json)) if (name === wanted) return text.trim();
  return "";
}

/**
 * Parsing keeps only the last member of such a name. Also looks at the objects in the members that
 * `lists` names.
 */
export function repeatedName(json: string, lists?: (name: string) => boolean): string | undefined {
  const names = new Set<string>();
  for (const [name, text] of membersOf(json)) {
    if (names.has(name)) return name;
    names.add(name);
    for (const object of lists?.(name) === true ? objectsIn(text) : []) {
      const repeated = repeatedName(object);
      if (repeated !== undefined) return repeated;
    }
  }
  return undefined;
}

function* objectsIn(json: string): Generator<string> {
  if (!json.trimStart().startsWith("[")) return;
  for (let start = json.indexOf("[") + 1; start < json.length; ) {
    const end = endOfValue(json, start);
    const item = json.slice(start, end).trimStart();
    if (item.startsWith("{")) yield item;
    if (json[end] === "]") return;
    start = end + 1;
  }
}

function* membersOf(json: string): Generator<readonly [name: string, text: string]> {
  for (let at = json.indexOf('"'); at !== -1; ) {
    const nameEnd = endOfString(json, at);
    const start = json.indexOf(":", nameEnd) + 1;
    const end = endOfValue(json, start);
    yield [JSON.parse(json.slice(at, nameEnd)), json.slice(start, end)];
    at = json.indexOf('"', end);
  }
}

/** Returns the position after the quote that closes the string at `start`. */
function endOfString(json: string, start: number): number {
  for (let end = json.indexOf('"', start + 1); ; end = json.indexOf('"', end + 1)) {
    let slashes = 0;
    while (json[end - 1 - slashes] === "\\") slashes += 1;
    if (slashes % 2 === 0) return end + 1;
  }
}

/** Returns the position of the comma or brace after the value. */
function endOfValue(json: string, start: number): number {
  let depth = 0;
  for (let at = start; ; at += 1) {
    switch (json[at]) {
      case '"':
        at = endOfString(json, at) - 1;
        break;
      case "{":
      case "[":
        depth += 1;
        break;
      case "}":
      case "]":
        if (depth === 0) return at;
        depth -= 1;
        break;
      case ",":
        if (depth === 0) return at;
        break;
      default:
    }
  }
}
