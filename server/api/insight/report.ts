/** Checks what other members tell of themselves, since it comes from another process. */
import {
  type NodeClients,
  nodeActivitySchema,
  type Report,
  reportSchema,
} from "../../../clients/contract.ts";
import { parseJson } from "../../platform/json.ts";
import type { Reported } from "../../replica/peer/index.ts";

/** Returns undefined for an invalid report. */
export function readReport(text: string): Report | undefined {
  const said = parseJson(text);
  return reportSchema.accepts(said) ? said : undefined;
}

export function readActivity(nodeId: number, told: Reported): NodeClients {
  const said = told.kind === "report" ? parseJson(told.text) : undefined;
  if (nodeActivitySchema.accepts(said)) return { nodeId, activity: said, reason: null };
  return {
    nodeId,
    activity: null,
    reason: told.kind === "silent" ? told.reason : "its answer is invalid",
  };
}
