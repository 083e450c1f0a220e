/** The results of backups, reported by the command that makes them, and shown to admins. */
import { backupsIn, forgetBackups, tellBackup } from "../../access/backup-notes.ts";
import type { Gateway } from "../../gateway.ts";
import { nothing } from "../coordination/bodies.ts";
import type { Query } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import type { Answering } from "../response/answer.ts";
import { badRequest } from "../response/refusal.ts";
import { byAdmin, readByAdmin } from "./admin-call.ts";
import { backupTold } from "./bodies.ts";

/** The place is a part of a record's name. */
const PLACE_BYTES_MAX = 1_000;

export function listBackups(gateway: Gateway, request: RequestView): Answering {
  return readByAdmin(gateway, request, () => ({ backups: backupsIn(gateway.reader.system) }));
}

export function putBackupNote(gateway: Gateway, request: RequestView): Answering {
  const call = { body: backupTold, parameters: ["place"], need: "backup" } as const;
  return byAdmin(gateway, request, call, (told, query) => {
    const place = placeIn(query);
    if (place === undefined) return badRequest(PLACE);
    if ((told.kept === undefined) === (told.failure === undefined)) {
      return badRequest("Give either kept or failure.");
    }
    return { decide: tellBackup(place, told, gateway.clocks.wallTimeMs) };
  });
}

export function deleteBackupNote(gateway: Gateway, request: RequestView): Answering {
  return byAdmin(gateway, request, { body: nothing, parameters: ["place"] }, (_fields, query) => {
    const place = placeIn(query);
    return place === undefined ? badRequest(PLACE) : { decide: forgetBackups(place) };
  });
}

const PLACE = `Give the place of the backups as place=, with at most ${PLACE_BYTES_MAX} bytes.`;

function placeIn(query: Query): string | undefined {
  const bytes = query.get("place") ?? "";
  const isPlace = bytes.length > 0 && bytes.length <= PLACE_BYTES_MAX;
  return isPlace ? Buffer.from(bytes, "latin1").toString() : undefined;
}
