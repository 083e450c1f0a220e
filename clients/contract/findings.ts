/**
 * What is worth a look in a cluster: a part of the public contract (contract.ts). It stands apart
 * from the rest that is said of a cluster, which the client does not load.
 */
import {
  type Infer,
  listOf,
  nullable,
  object,
  optional,
  type Schema,
  text,
  whole,
  wordLike,
} from "./schema.ts";

const findingFields = {
  /** error: writes wait, or soon will. */
  level: wordLike("error", "warning"),
  /** Programs should use this field. */
  code: text,
  /** null if the finding concerns the whole cluster. */
  nodeId: nullable(whole),
  text,
  /** A command that solves the problem, or an instruction. */
  advice: text,
  /**
   * For programs, since the words may change. lost-disk: the member may have lost its disk.
   * old-cluster: the member's version is too new for a rolling upgrade of this cluster.
   */
  adviceKind: optional(wordLike("lost-disk", "old-cluster")),
} as const;
export interface Finding extends Infer<typeof findingFields> {}
export const findingSchema: Schema<Finding> = object(findingFields);
/** The part of a cluster's view that the client reads. */
export const findingsSchema = object({ findings: listOf(findingSchema) });
/** `doctor` also examines a cluster before its upgrade, and the oldest nodes send no advice. */
export const checkupSchema = object({
  findings: listOf(findingSchema),
  advice: optional(listOf(findingSchema)),
});
