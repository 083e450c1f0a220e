/** The few parts of WebAssembly that are used here, and for which Node.js has no types. */

export interface Memory {
  readonly buffer: ArrayBuffer;
  grow(pages: number): number;
}

export interface FunctionTable {
  grow(count: number): number;
  set(at: number, entry: unknown): void;
  get(at: number): unknown;
}

type Exports = Readonly<Record<string, unknown>>;
type Imports = Readonly<Record<string, Readonly<Record<string, unknown>>>>;
export type Module = object;

interface WebAssemblyApi {
  readonly Module: new (bytes: Uint8Array) => Module;
  readonly Instance: new (module: Module, imports: Imports) => { readonly exports: Exports };
}

export const { Module, Instance } = (globalThis as unknown as { WebAssembly: WebAssemblyApi })
  .WebAssembly;

const INT = 0x7f;

/**
 * Turns a function into one that WebAssembly can call through its table. All parameters are
 * integers, and so is the result, if there is one.
 */
export function callable(
  work: (...values: number[]) => number | undefined,
  parameters: number,
  hasResult: boolean,
): unknown {
  const results = hasResult ? [1, INT] : [0];
  const type = [1, 0x60, parameters, ...new Array<number>(parameters).fill(INT), ...results];
  const header = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0];
  const typeSection = [1, type.length, ...type];
  // Imports the function "f" of the module "e", and exports it as "f".
  const importSection = [2, 7, 1, 1, 0x65, 1, 0x66, 0, 0];
  const exportSection = [7, 5, 1, 1, 0x66, 0, 0];
  const bytes = [...header, ...typeSection, ...importSection, ...exportSection];
  const module = new Module(Uint8Array.from(bytes));
  return new Instance(module, { e: { f: work } }).exports["f"];
}
