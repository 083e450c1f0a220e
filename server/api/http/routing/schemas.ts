/** Converts between zod's issues and refusals, and finds the fields of a schema. */
import * as z from "zod";
import { assert } from "../../../../raft/index.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";

/** For `transform`: a refusal becomes an issue that keeps its code and its message. */
export function refusing<In, Out>(convert: (input: In) => Out | RequestRefusal) {
  return (input: In, context: z.RefinementCtx): Out => {
    const output = convert(input);
    if (!(output instanceof RequestRefusal)) return output;
    context.issues.push({ code: "custom", input, params: { refusal: output } });
    return z.NEVER;
  };
}

/** The message of a field continues a sentence that begins with `kind` and the field's name. */
export function outputOf<Output>(
  schema: z.ZodType<Output>,
  input: unknown,
  kind: string,
  name?: string,
): Output | RequestRefusal {
  const parsed = schema.safeParse(input);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  assert(issue !== undefined, "a failure has an issue");
  const refusal: unknown = issue.code === "custom" && issue.params?.["refusal"];
  if (refusal instanceof RequestRefusal) return refusal;
  const field = name ?? issue.path[0]?.toString();
  return badRequest(field === undefined ? issue.message : `The ${kind} ${field} ${issue.message}.`);
}

export function shapeOf(schema: z.core.$ZodType | undefined): readonly [string, z.ZodType][] {
  if (schema === undefined) return [];
  if (schema instanceof z.ZodPipe) return shapeOf(schema.in);
  assert(schema instanceof z.ZodObject, "a query and headers are declared as objects");
  return Object.entries(schema.shape);
}

/** Returns the schema for a field that is present. */
export function unwrapped(schema: z.ZodType): z.core.$ZodType {
  return schema instanceof z.ZodOptional || schema instanceof z.ZodDefault
    ? schema.unwrap()
    : schema;
}
