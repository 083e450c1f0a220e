/**
 * Stores results in a file. A whole run takes long, so it can be done in parts: a table
 * that is measured again replaces its earlier results, and the others are kept.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import * as z from "zod";
import { loadSchema, sampleSchema } from "../loads/load.ts";
import type { MeasuredTable } from "./run.ts";

const resultsSchema = z.object({
  tables: z.array(
    z.object({
      id: z.string(),
      title: z.string(),
      rows: z.array(
        z.object({
          name: z.string(),
          guarantee: z.string(),
          load: loadSchema,
          samples: z.array(sampleSchema),
        }),
      ),
    }),
  ),
});

export function readResults(file: string): readonly MeasuredTable[] {
  if (!existsSync(file)) return [];
  return resultsSchema.parse(JSON.parse(readFileSync(file, "utf8"))).tables;
}

export function writeResults(file: string, machine: string, tables: readonly MeasuredTable[]) {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify({ machine, tables }, undefined, 2)}\n`);
}

/** Returns the tables in the given order, with the results in `newer` before those in `older`. */
export function merged(
  order: Iterable<{ readonly id: string }>,
  older: readonly MeasuredTable[],
  newer: readonly MeasuredTable[],
): readonly MeasuredTable[] {
  return [...order].flatMap(({ id }) => {
    const found = [...newer, ...older].find((table) => table.id === id);
    return found === undefined ? [] : [found];
  });
}
