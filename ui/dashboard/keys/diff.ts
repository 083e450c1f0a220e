/** Finds the lines that differ between two texts, with some context. */

export interface Line {
  /** `cut` stands for omitted lines that are the same. */
  readonly kind: "same" | "gone" | "new" | "cut";
  readonly text: string;
}

const CONTEXT = 3;
/** For larger texts, everything between the first and the last difference counts as changed. */
const COMPARED_MAX = 4_000_000;

export function diffOf(before: string, after: string): readonly Line[] {
  return withoutTheSame(linesCompared(before, after));
}

/** Returns all lines of both texts. Within a change, the lines that are gone come first. */
export function linesCompared(before: string, after: string): readonly Line[] {
  const old = before.split("\n");
  const now = after.split("\n");
  const shorter = Math.min(old.length, now.length);
  let head = 0;
  while (head < shorter && old[head] === now[head]) head++;
  let tail = 0;
  while (tail < shorter - head && old.at(-1 - tail) === now.at(-1 - tail)) tail++;
  const end = now.length - tail;
  return [
    ...now.slice(0, head).map(as("same")),
    ...changed(old.slice(head, old.length - tail), now.slice(head, end)),
    ...now.slice(end).map(as("same")),
  ];
}

function as(kind: Line["kind"]) {
  return (text: string): Line => ({ kind, text });
}

/** Finds a longest common subsequence of lines. */
function changed(old: readonly string[], now: readonly string[]): readonly Line[] {
  if (old.length * now.length > COMPARED_MAX)
    return [...old.map(as("gone")), ...now.map(as("new"))];
  // The number of common lines from each pair of positions on.
  const width = now.length + 1;
  const common = new Uint16Array((old.length + 1) * width);
  const at = (from: number, to: number): number => common[from * width + to] ?? 0;
  for (let from = old.length - 1; from >= 0; from--) {
    for (let to = now.length - 1; to >= 0; to--) {
      common[from * width + to] =
        old[from] === now[to]
          ? at(from + 1, to + 1) + 1
          : Math.max(at(from + 1, to), at(from, to + 1));
    }
  }
  const lines: Line[] = [];
  let from = 0;
  let to = 0;
  while (from < old.length || to < now.length) {
    const was = old[from];
    const is = now[to];
    if (was !== undefined && was === is) {
      lines.push({ kind: "same", text: was });
      from++;
      to++;
    } else if (was !== undefined && (is === undefined || at(from + 1, to) >= at(from, to + 1))) {
      lines.push({ kind: "gone", text: was });
      from++;
    } else {
      lines.push({ kind: "new", text: is ?? "" });
      to++;
    }
  }
  return lines;
}

function withoutTheSame(lines: readonly Line[]): readonly Line[] {
  const isNear = lines.map(() => false);
  for (const [at, { kind }] of lines.entries()) {
    if (kind !== "same") isNear.fill(true, Math.max(0, at - CONTEXT), at + CONTEXT + 1);
  }
  return lines.flatMap((line, at) => {
    if (isNear[at]) return line;
    // One mark for each gap between differences, and none at the ends.
    const isGap = at > 0 && isNear[at - 1] === true && isNear.indexOf(true, at) !== -1;
    return isGap ? { kind: "cut", text: "…" } : [];
  });
}
