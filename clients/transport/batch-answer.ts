/** Reads the answer to a batch, which has one line for each call. */
import { BATCH_PATH, BATCH_TYPE } from "../contract.ts";
import { fromBase64 } from "../encoding/bytes.ts";
import {
  clusterOf,
  type HttpRequest,
  isSuccess,
  NO_CLUSTER,
  resultOfJson,
  type SendResponse,
  type TryResult,
} from "./http-try.ts";

/** A call's own JSON is cut out of its line, since parsing the line could round its numbers. */
const HEAD = /^\{"call":(\d+),"status":(\d+)(?:,"retryAfter":(\d+))?,"(body|text|base64)":/u;
const ADVICE = `Nodes before 3.0.0, a proxy or a mock of fetch may not know ${BATCH_PATH}; pass batch: false`;

export interface Line {
  readonly call: number;
  readonly resultAs: (expects: HttpRequest["expects"]) => TryResult;
}

interface Listener {
  readonly answered: (line: Line) => void;
  /** Called for each chunk of a streamed response. */
  readonly arrived: (bytes: number) => void;
  readonly keepJsonText: ((json: string) => string) | undefined;
}

/** Passes each line on as soon as it is complete. Returns whether the body is that of a batch. */
export async function readLines(response: SendResponse, listener: Listener): Promise<boolean> {
  const { headers } = response;
  const cluster = clusterOf(response);
  if (headers.get("content-type")?.startsWith(BATCH_TYPE) !== true) {
    await response.text();
    return false;
  }
  const take = (text: string): string => {
    const lines = text.split("\n");
    const rest = lines.pop() ?? "";
    for (const line of lines) listener.answered(lineOf(line, cluster, listener));
    return rest;
  };
  const reader = response.isComplete === true ? undefined : response.body?.getReader();
  if (reader === undefined) {
    take(new TextDecoder().decode(await response.arrayBuffer()));
    return true;
  }
  const decoder = new TextDecoder();
  let rest = "";
  for (let { value } = await reader.read(); value !== undefined; { value } = await reader.read()) {
    listener.arrived(value.length);
    const text = decoder.decode(value, { stream: true });
    // A long line is scanned once, and not again for each chunk.
    rest = text.includes("\n") ? take(rest + text) : rest + text;
  }
  return true;
}

function lineOf(line: string, cluster: string | undefined, { keepJsonText }: Listener): Line {
  const [head, call, code, retryAfter = null, form] = HEAD.exec(line) ?? [];
  if (head === undefined) throw new TypeError("the answer to a batch has an unknown line");
  const status = Number(code);
  const resultAs: Line["resultAs"] = (expects) => {
    const member = line.slice(head.length, -1);
    const json = form === "body" ? member : String(JSON.parse(member));
    if (expects === "bytes" && isSuccess(status)) {
      const body = form === "base64" ? fromBase64(json) : new TextEncoder().encode(`${json}\n`);
      return { kind: "answer", status, cluster, body };
    }
    return resultOfJson({ status, cluster, retryAfter }, keepJsonText?.(json) ?? json);
  };
  return { call: Number(call), resultAs };
}

/** The result of each call that has no line, from the result of the batch's own request. */
export function resultOfWhole(whole: TryResult): TryResult {
  if (whole.kind === "lost") return whole;
  if (whole.kind === "answer" && whole.body === true) {
    const message = "the answer to a batch ended early";
    return { kind: "lost", how: "no-answer", message, cause: undefined };
  }
  // These statuses would tell a call that its key is absent, or that it was applied.
  const isAboutPath = whole.kind === "answer" || whole.status === 404 || whole.status === 405;
  if (!isAboutPath) return whole;
  const { status, cluster, body } = whole;
  const outcome = whole.kind === "answer" ? "unknown" : whole.outcome;
  const message = `HTTP status ${status} is no answer to a batch. ${ADVICE}`;
  const refusal = { kind: "refusal", code: "unrecognized", leader: undefined } as const;
  return {
    ...refusal,
    status,
    cluster: cluster ?? NO_CLUSTER,
    message,
    outcome,
    retryAfterMs: 0,
    body,
  };
}
