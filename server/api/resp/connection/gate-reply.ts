/**
 * The reply of a node without its state. The node closes the connection behind it, because clients
 * ignore a refused SELECT, AUTH or HELLO, and send those again only on a new connection.
 */
import type { GateRefusal } from "../../access/state-gate.ts";
import { refusalText } from "../execution/refusals.ts";
import type { CommandParser } from "../wire/parser.ts";
import type { Reply } from "../wire/reply.ts";

/** After an error for INFO, ioredis would fail the commands that wait for its connection. */
const LOADING_INFO = "# Persistence\r\nloading:1\r\n";

/** Answers the first command of the input. */
export function answerAtGate(
  parser: CommandParser,
  refusal: GateRefusal,
  reply: Reply,
): "close" | "keep" {
  const first = parser.next();
  if (first.kind === "command" && first.words[0]?.toLowerCase() === "info") {
    reply.bulk(LOADING_INFO);
    return "keep";
  }
  if (first.kind !== "foreign") reply.error(refusalText(refusal));
  return "close";
}
