/**
 * HTTP requests as they were sent (`>`), each with its response (`<`): the status, and the headers
 * and the body that programs may rely on. An empty line separates the headers from the body.
 *
 *   > PUT /v1/kv/color
 *   >
 *   > blue
 *   < 200
 *   <
 *   < {"key":"color","revision":"<first>"}
 */
import { Values } from "./pattern.ts";

/** Sends the requests in order. Returns the responses that differ from the recorded ones. */
export async function requestProblems(text: string, url: string): Promise<readonly string[]> {
  const values = new Values();
  const problems: string[] = [];
  for (const [exchange] of text.matchAll(/(?:^>.*\n)+(?:^<.*\n)+/gmu)) {
    const sent = messageOf(exchange, ">");
    const received = messageOf(exchange, "<");
    const [method = "", target = ""] = values.fill(sent.first).split(" ");
    const answer = await fetch(url + target, {
      method,
      headers: sent.headers.map(([name, value]) => [name, values.fill(value)]),
      ...(sent.body === "" ? {} : { body: values.fill(sent.body) }),
      redirect: "manual",
    });
    const body = await answer.text();
    const isSame =
      String(answer.status) === received.first &&
      received.headers.every(([name, value]) => {
        return values.match(value, answer.headers.get(name) ?? "");
      }) &&
      (received.body === "" || values.match(received.body, body.trimEnd()));
    if (isSame) continue;
    const headers = received.headers.map(([name]) => `${name}: ${answer.headers.get(name)}`);
    problems.push([`> ${sent.first}`, answer.status, ...headers, "", body].join("\n< "));
  }
  return problems;
}

interface Message {
  /** The method with the target, or the status. */
  readonly first: string;
  readonly headers: readonly (readonly [string, string])[];
  readonly body: string;
}

function messageOf(exchange: string, mark: string): Message {
  const lines = exchange
    .split("\n")
    .filter((line) => line.startsWith(mark))
    .map((line) => line.slice(2));
  const end = lines.indexOf("");
  const [first = "", ...headers] = end < 0 ? lines : lines.slice(0, end);
  return {
    first,
    headers: headers.map((line) => {
      const [name = "", ...value] = line.split(": ");
      return [name, value.join(": ")];
    }),
    body: end < 0 ? "" : lines.slice(end + 1).join("\n"),
  };
}
