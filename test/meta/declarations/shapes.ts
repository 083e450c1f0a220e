/**
 * The stored form of a package's declarations: a graph of resolved types. It has no comments, paths
 * or names of internal types, so these may change freely. Recorded files depend on this form.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { gunzipSync, gzipSync } from "node:zlib";

/** A position in `Declarations.shapes`. */
export type ShapeId = number;

/** A field, a parameter or a type parameter. */
export interface Slot {
  readonly name: string;
  readonly type: ShapeId;
  readonly isOptional: boolean;
  /** Such as `readonly`, or `...` for a rest parameter. */
  readonly modifier: string;
}

export interface Signature {
  /** The type of a type parameter is a term with its constraint and its default. */
  readonly typeParameters: readonly Slot[];
  readonly parameters: readonly Slot[];
  readonly result: ShapeId;
}

export interface ObjectShape {
  readonly kind: "object";
  /** Only the package can create such an object, so every new field is as harmless as an export. */
  readonly isSealed: boolean;
  readonly fields: readonly Slot[];
  readonly calls: readonly Signature[];
  readonly constructors: readonly Signature[];
}

export interface SetShape {
  readonly kind: "union" | "intersection";
  readonly members: readonly ShapeId[];
}

/** Any other type, such as `string`, `"add"`, or `Promise` with its argument as a part. */
export interface TermShape {
  readonly kind: "term";
  readonly text: string;
  readonly parts: readonly ShapeId[];
}

export type Shape = ObjectShape | SetShape | TermShape;

export interface Exported {
  /** The entry point and the name: `raft-kv/client KvClient`. */
  readonly name: string;
  /** A class is exported in both ways. */
  readonly meaning: "type" | "value";
  readonly typeParameters: readonly Slot[];
  readonly type: ShapeId;
}

export interface Declarations {
  readonly exports: readonly Exported[];
  readonly shapes: readonly Shape[];
}

export const DECLARATIONS_FILE = "declarations.json.gz";

export function saveDeclarations(path: string, declarations: Declarations): void {
  writeFileSync(path, gzipSync(JSON.stringify(declarations), { level: 9 }));
}

export function loadDeclarations(path: string): Declarations {
  return JSON.parse(gunzipSync(readFileSync(path)).toString());
}
