/** `GET /v1/backup`: a backup (server/api/backup.ts), sent as fast as the client reads it. */
import { ARCHIVE_TYPE, type KvReader } from "../../../kv/index.ts";
import { type Backup, beginBackup } from "../../backup.ts";
import { NO_KEYS } from "../../due/shown.ts";
import { readOf, runRead } from "../keys/read.ts";
import { READING } from "../openapi/call.ts";
import { readQuery } from "../request/parameters.ts";
import { type PlainResponse, readHeaders, respond, type Used } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { RequestRefusal } from "../response/refusal.ts";
import { Resource } from "../routing/resource.ts";
import type { RouteCall } from "../routing/route.ts";

export const backupRoutes = new Resource("Nodes");

backupRoutes.add(
  {
    method: "GET",
    path: "/v1/backup",
    id: "getBackup",
    summary: "Download a backup of everything",
    right: "backup",
    audit: "always",
    query: readQuery,
    answers: [
      {
        status: 200,
        says: "A file for `raft-kv verify` and `raft-kv server --restore`.",
        content: { "application/vnd.raft-kv.backup": "bytes" },
      },
    ],
    errors: READING,
  },
  (c) => {
    const { gateway, query } = c.var;
    return respond(
      runRead(gateway, readOf(query, NO_KEYS), (reader, used) => answer(c.var, reader, used)),
    );
  },
);

function answer({ deps, request }: RouteCall, reader: KvReader, used: Used): PlainResponse {
  let begun: Backup | undefined;
  const place = deps.answers.begin(request, "backup", 0, {
    ended: () => begun?.release(),
    schedule: (work, create) => begun?.pace.schedule(work, create),
  });
  if (place instanceof RequestRefusal) return refuse(request, place);
  begun = beginBackup(deps, reader, used);
  const headers = {
    ...readHeaders(begun.revision, used),
    "Content-Type": ARCHIVE_TYPE,
    "Content-Disposition": `attachment; filename="raft-kv-${begun.revision}.backup"`,
  };
  return place.send(headers, begun.pieces);
}
