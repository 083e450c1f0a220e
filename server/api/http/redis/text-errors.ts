/** Clients of `/v1/redis` print the field `error` as a text, also if no command was executed. */
import { createMiddleware } from "hono/factory";
import { errorBody } from "../openapi/answers.ts";
import { respondJson } from "../response/answer.ts";
import type { Env } from "../routing/route.ts";

/** The code becomes the first word, as in Redis. */
export function errorText({ code, message }: Readonly<Record<"code" | "message", string>>): string {
  return `${code} ${message}`;
}

/** Converts the answer to a refused request. */
export async function withTextError(response: Response): Promise<Response> {
  const { code, message } = errorBody.parse(await response.json()).error;
  const error = errorText({ code: String(code), message: String(message) });
  const headers = Object.fromEntries(response.headers);
  return respondJson({ error }, headers, response.status);
}

export const textErrors = createMiddleware<Env>(async (c, next) => {
  await next();
  const isFromHandler = c.get("body") !== undefined && c.error === undefined;
  if (!isFromHandler) c.res = await withTextError(c.res);
});
