/** `GET /v1/backup`: a backup (server/api/backup.ts), sent as fast as the client reads it. */
import { ARCHIVE_TYPE, type KvReader } from "../../../kv/index.ts";
import { type Backup, type BackupSource, beginBackup } from "../../backup.ts";
import { parsePlainRead, runRead } from "../keys/read.ts";
import type { RequestView } from "../request/request-view.ts";
import { type Answer, type Answering, readHeaders, type Used } from "../response/answer.ts";
import { forbidden, refuse } from "../response/error-response.ts";
import type { LargeAnswers } from "../response/large-answers.ts";
import { RequestRefusal } from "../response/refusal.ts";

export interface BackupDeps extends BackupSource {
  readonly answers: LargeAnswers;
}

export function backup(deps: BackupDeps, request: RequestView): Answering {
  const read = parsePlainRead(request);
  if (read instanceof RequestRefusal) return refuse(request, read);
  const missing = deps.gateway.guard?.missing("backup");
  if (missing !== undefined) return forbidden(missing);
  return runRead(deps.gateway, read, (reader, used) => answer(deps, request, reader, used));
}

function answer(deps: BackupDeps, request: RequestView, reader: KvReader, used: Used): Answer {
  let begun: Backup | undefined;
  const place = deps.answers.begin(request, "backup", 0, {
    ended: () => begun?.release(),
    pauseMs: (tookMs) => begun?.pauseMs(tookMs) ?? 0,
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
