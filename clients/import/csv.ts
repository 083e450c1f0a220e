/**
 * Parses tables as spreadsheets save them: rows of cells, some in quotes, which may contain line
 * ends.
 */
import { invalid, RECORD_CHARACTERS_MAX } from "./record.ts";

export interface Row {
  readonly cells: readonly string[];
  /** The line on which the row begins. The first has number 1. */
  readonly line: number;
}

/** How the cells of a table are separated. */
export interface Separation {
  readonly separator: string;
  /** Whether a space follows each separator. */
  readonly isSpaced: boolean;
}

/** The positions of the wanted columns in a table. */
export interface Header {
  readonly separation: Separation;
  /** In lower case. */
  readonly names: readonly string[];
  /** The names as the file has them. */
  readonly spellings: readonly string[];
  /** The line of the header. The first has number 1. */
  readonly line: number;
}

const SEPARATORS = [",", ";", "\t", "|"];
/** A title and some empty lines may precede the header. */
const HEADER_LINES_MAX = 20;

/** Finds the first line that contains all these column names, in any order and spelling. */
export function findHeader(head: string, wanted: readonly string[]): Header | undefined {
  const lines = head.split(/\r\n|\n|\r/u, HEADER_LINES_MAX);
  for (const [index, line] of lines.entries()) {
    for (const separator of SEPARATORS) {
      const separation = { separator, isSpaced: line.includes(`${separator} `) };
      const [row] = rowsOf(line, separation);
      const spellings = (row?.cells ?? []).map((cell) => cell.trim());
      const names = spellings.map((name) => name.toLowerCase());
      if (wanted.every((name) => names.includes(name))) {
        return { separation, names, spellings, line: index + 1 };
      }
    }
  }
  return undefined;
}

function rowsOf(line: string, separation: Separation): readonly Row[] {
  try {
    const reader = new TableReader(separation);
    return [...reader.take(`${line}\n`)];
  } catch {
    // These quotes are invalid, so the file is not a table, or has another separator.
    return [];
  }
}

type Place =
  | "start"
  | "plain"
  | "quoted"
  /** After a quote, which either ends the cell or is the first of two that stand for one. */
  | "closed";

export class TableReader {
  readonly #separation: Separation;
  readonly #charactersMax: number;
  #place: Place = "start";
  /** The part of the cell that earlier texts had. */
  #cell = "";
  /** Appending each character to a string would take 32 bytes for it. */
  #characters: string[] = [];
  #cells: string[] = [];
  #line = 1;
  #startLine = 1;
  #isAfterReturn = false;

  constructor(separation: Separation, charactersMax = RECORD_CHARACTERS_MAX) {
    this.#separation = separation;
    this.#charactersMax = charactersMax;
  }

  *take(text: string): Generator<Row, void, undefined> {
    for (const character of text) {
      const isSecondHalf = character === "\n" && this.#isAfterReturn;
      this.#isAfterReturn = character === "\r";
      const isLineEnd = character === "\n" || character === "\r";
      if (isLineEnd && !isSecondHalf) this.#line += 1;
      if (this.#place === "quoted") this.#quoted(character);
      else if (isLineEnd) {
        if (!isSecondHalf) yield this.#endRow();
      } else this.#unquoted(character);
    }
    this.#join();
    if (this.#cell.length > this.#charactersMax)
      invalid(`line ${this.#startLine}: a cell is longer than any value; is a quote never closed?`);
  }

  /** Returns the last row of a file without a final line end. */
  *end(): Generator<Row, void, undefined> {
    if (this.#place === "quoted") invalid(`line ${this.#startLine}: a quote is never closed`);
    if (this.#place !== "start" || this.#cells.length > 0) yield this.#endRow();
  }

  #quoted(character: string): void {
    if (character === '"') this.#place = "closed";
    else this.#characters.push(character);
  }

  #unquoted(character: string): void {
    const { separator, isSpaced } = this.#separation;
    if (character === separator) {
      this.#endCell();
    } else if (character === '"' && this.#place !== "plain") {
      if (this.#place === "closed") this.#characters.push(character);
      this.#place = "quoted";
    } else if (this.#place === "closed") {
      if (character !== " ") invalid(`line ${this.#line}: a quote within quotes must be doubled`);
    } else if (character !== " " || this.#place === "plain" || !isSpaced) {
      this.#characters.push(character);
      this.#place = "plain";
    }
  }

  #join(): void {
    this.#cell += this.#characters.join("");
    this.#characters = [];
  }

  #endCell(): void {
    this.#join();
    this.#cells.push(this.#cell);
    this.#cell = "";
    this.#place = "start";
  }

  #endRow(): Row {
    this.#endCell();
    const row = { cells: this.#cells, line: this.#startLine };
    this.#cells = [];
    this.#startLine = this.#line;
    return row;
  }
}
