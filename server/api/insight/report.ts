/** Encodes what a member tells of itself, and checks it, since it comes from another process. */
import { nodeActivitySchema } from "../../../clients/contract/client-contract.ts";
import { reportSchema } from "../../../clients/contract/insight-contract.ts";
import type { NodeClients, Report } from "../../../clients/contract.ts";
import { parseJson } from "../../platform/json.ts";
import type { Reported } from "../../replica/peer/index.ts";

/** Node.js refuses an answer whose headers have more than 16 KiB. */
const REPORT_LENGTH_MAX = 12_000;

/** A report is sent as a header, but its advice may quote any path, name or error. */
export function writeReport(report: Report): string {
  const text = JSON.stringify(report).replaceAll(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  const { advice = [] } = report;
  const fits = text.length <= REPORT_LENGTH_MAX || advice.length === 0;
  return fits ? text : writeReport({ ...report, advice: advice.slice(0, -1) });
}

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
