/**
 * Redis commands as JSON, in the REST protocol of Upstash. Each request is a short Redis
 * connection, which checks the rights and limits of its commands, and counts them. There is no GET,
 * because any web page can cause one.
 */
import * as z from "zod";
import { SESSION_HEADER } from "../../../../clients/contract.ts";
import { UNKNOWN } from "../../resp/index.ts";
import { redisReplies, redisResult } from "../openapi/answers.ts";
import { json } from "../openapi/call.ts";
import { type PlainResponse, respond } from "../response/answer.ts";
import { Resource } from "../routing/resource.ts";
import { answerReplies, errorAnswer, type RedisCall } from "./answer.ts";
import { ONE_COMMAND, PIPELINE, respOf, TRANSACTION } from "./commands.ts";
import type { Encoding } from "./json-replies.ts";
import { RequestConnection } from "./request-connection.ts";

export const redisRoutes = new Resource("Redis");

/** To ignore these headers would promise a safety that Redis commands do not have. */
const refused = z.never("does not apply to Redis commands").optional();

const SHARED = {
  method: "POST",
  right: "command",
  protocol: "redis",
  header: z
    .object({
      "Upstash-Encoding": z
        .literal("base64", "must be base64")
        .optional()
        .describe("Encodes the strings of results, except for the status OK."),
      "Upstash-Response-Format": z
        .literal("json", "must be json; for RESP, use the Redis port")
        .optional()
        .describe("Replies are always JSON."),
      "Idempotency-Key": refused,
      "If-Lock": refused,
      [SESSION_HEADER]: refused,
    })
    .transform((headers): Encoding => headers["Upstash-Encoding"] ?? "utf8"),
  errors: ["BAD_JSON", "FORBIDDEN", "STARTING"],
} as const;

redisRoutes.add(
  {
    ...SHARED,
    path: "/v1/redis",
    id: "redisCommand",
    summary: "Execute a Redis command",
    body: ONE_COMMAND,
    answers: [json(redisResult, "The reply. An error of the command has the status 400.")],
  },
  (c) => respond(execute(c.var)),
);

redisRoutes.add(
  {
    ...SHARED,
    path: "/v1/redis/pipeline",
    id: "redisPipeline",
    summary: "Execute Redis commands in order",
    body: PIPELINE,
    answers: [json(redisReplies, "The reply to each command.")],
  },
  (c) => respond(execute(c.var)),
);

redisRoutes.add(
  {
    ...SHARED,
    path: "/v1/redis/multi-exec",
    id: "redisTransaction",
    summary: "Execute Redis commands atomically",
    body: TRANSACTION,
    answers: [json(redisReplies, "The reply to each command. A refusal has the status 400.")],
  },
  (c) => respond(executeAtomically(c.var)),
);

function execute(call: RedisCall): Promise<PlainResponse> {
  const connection = new RequestConnection(call.deps, call.request);
  connection.sendAll(respOf(call.body));
  return answerReplies(call, connection);
}

/** Each step waits for its replies: after a refused MULTI, the commands would run one by one. */
async function executeAtomically(call: RedisCall): Promise<PlainResponse> {
  const connection = new RequestConnection(call.deps, call.request);
  const steps = [
    { send: () => connection.send("MULTI\r\n"), lines: 1 },
    { send: () => connection.sendAll(respOf(call.body)), lines: call.body.lengths.length },
    // After its first line, the reply to EXEC is like the replies to a pipeline.
    { send: () => connection.send("EXEC\r\n"), lines: 1 },
  ];
  for (const { send, lines } of steps) {
    send();
    const error = await firstError(connection, lines);
    if (error === undefined) continue;
    connection.close();
    return errorAnswer(error);
  }
  return answerReplies(call, connection);
}

async function firstError(
  connection: RequestConnection,
  lines: number,
): Promise<string | undefined> {
  for (let left = lines; left > 0; left -= 1) {
    let line = "";
    while (!line.endsWith("\n")) {
      const text = await connection.read("\n");
      if (text === undefined) return UNKNOWN;
      line += text;
    }
    if (line.startsWith("-")) return Buffer.from(line.slice(1, -2), "latin1").toString();
  }
  return undefined;
}
