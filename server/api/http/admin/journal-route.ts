/**
 * `GET /v1/journal?after=INDEX`: stored log entries, for the journal between two backups
 * (server/node/backup/journal.ts). The client repeats the call after the last entry. Each entry
 * names the previous one, so a gap is always noticed.
 */
import type { Gateway } from "../../gateway.ts";
import { parseForward } from "../coordination/call.ts";
import { DEFAULT_READ, runRead } from "../keys/read.ts";
import { integerParameter } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { type Answering, plainHeaders } from "../response/answer.ts";
import { errorResponse, forbidden, refuse } from "../response/error-response.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";

const JOURNAL_TYPE = "application/vnd.raft-kv.journal";
const INDEXES = { absent: -1, min: 0, max: Number.MAX_SAFE_INTEGER - 1 } as const;
const GONE = "The log no longer has the next entry. Begin again with a new backup.";
const NO_LOG = "This store is in memory and has no log.";

export function journal(gateway: Gateway, request: RequestView): Answering {
  const call = parseForward(request, ["after"]);
  if (call instanceof RequestRefusal) return refuse(request, call);
  const after = integerParameter(call.query, "after", INDEXES);
  if (after instanceof RequestRefusal) return refuse(request, after);
  if (after < 0)
    return refuse(request, badRequest("after must be the index of the last entry that you have."));
  const missing = gateway.guard?.missing("backup");
  if (missing !== undefined) return forbidden(missing);
  // An empty answer must prove that there was no newer entry at the time of the request.
  const read = { ...DEFAULT_READ, forward: call.forward };
  return runRead(gateway, read, () => entriesAfter(gateway, after));
}

function entriesAfter({ readLog }: Gateway, after: number): Answering {
  if (readLog === undefined) return errorResponse("BAD_REQUEST", NO_LOG);
  return new Promise((resolve) => {
    readLog(after + 1, (entries) => {
      if (entries === "compacted") {
        resolve(errorResponse("COMPACTED", GONE));
        return;
      }
      const headers = { ...plainHeaders(), "Content-Type": JOURNAL_TYPE };
      const bytes = entries.map(({ encoded }) => encoded ?? new Uint8Array());
      resolve({ status: 200, headers, body: Buffer.concat(bytes) });
    });
  });
}
