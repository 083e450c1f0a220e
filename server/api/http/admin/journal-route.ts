/**
 * `GET /v1/journal?after=INDEX`: stored log entries, for the journal between two backups
 * (server/node/backup/journal.ts). The client repeats the call after the last entry. Each entry
 * names the previous one, so a gap is always noticed.
 */
import type { AppliedEntries } from "../../../replica/index.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import type { Gateway } from "../../gateway.ts";
import { runRead } from "../keys/read.ts";
import { UNSERVED } from "../openapi/call.ts";
import { forwardQuery, integer } from "../request/parameters.ts";
import { type PlainResponse, plainHeaders, respond } from "../response/answer.ts";
import { errorResponse } from "../response/error-response.ts";
import { Resource } from "../routing/resource.ts";

const JOURNAL_TYPE = "application/vnd.raft-kv.journal";
const GONE = "The log no longer has the next entry. Begin again with a new backup.";
const NO_LOG = "This store is in memory and has no log.";

export const journalRoutes = new Resource("Nodes");

journalRoutes.add(
  {
    method: "GET",
    path: "/v1/journal",
    id: "getJournal",
    summary: "Download the log entries since a backup, to restore any moment",
    right: "backup",
    audit: "hourly",
    query: forwardQuery.extend({
      after: integer(0, Number.MAX_SAFE_INTEGER - 1).describe(
        "Only entries after the one with this index.",
      ),
    }),
    answers: [
      {
        status: 200,
        says:
          "Log entries for `raft-kv rewind`; empty if there are no " +
          "newer ones. Their format is experimental, and may change.",
        content: { "application/vnd.raft-kv.journal": "bytes" },
      },
    ],
    errors: [...UNSERVED, "READ_TIMEOUT", "FORBIDDEN", "COMPACTED"],
  },
  (c) => {
    const { gateway, query } = c.var;
    // An empty answer must prove that there was no newer entry at the time of the request.
    const read = { ...READ_OF_NO_KEYS, forward: query.forward };
    return respond(runRead(gateway, read, () => entriesAfter(gateway, query.after)));
  },
);

async function entriesAfter({ readLog }: Gateway, after: number): Promise<PlainResponse> {
  if (readLog === undefined) return errorResponse("BAD_REQUEST", NO_LOG);
  const entries = await new Promise<AppliedEntries>((resolve) => readLog(after + 1, resolve));
  if (entries === "compacted") return errorResponse("COMPACTED", GONE);
  const headers = { ...plainHeaders(), "Content-Type": JOURNAL_TYPE };
  const bytes = entries.map(({ encoded }) => encoded ?? new Uint8Array());
  return { status: 200, headers, body: Buffer.concat(bytes) };
}
