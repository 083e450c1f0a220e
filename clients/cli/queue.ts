/** The command that counts the jobs of a queue, and moves its dead letters back. */
import type { Values } from "./arguments.ts";
import { type Context, EXIT } from "./context.ts";
import { jsonLine } from "./format.ts";
import { write } from "./output.ts";

export async function queue(
  { client, io, isJson, signal }: Context,
  [name = ""]: readonly string[],
  values: Values,
): Promise<number> {
  const jobs = client.queue(name, { deadLetter: values["dead-letter"] });
  const figures = values.redrive
    ? { moved: await jobs.redrive({ signal }) }
    : await jobs.counts({ signal });
  const lines = Object.entries(figures).map((pair) => pair.join("\t"));
  await write(io.stdout, `${isJson ? jsonLine(figures) : lines.join("\n")}\n`);
  return EXIT.ok;
}
