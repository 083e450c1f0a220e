/** The results of backups, reported by the command that makes them, and shown to admins. */
import * as z from "zod";
import { textOf } from "../../../kv/utf8.ts";
import { backupsIn, forgetBackups, tellBackup } from "../../access/backup-notes.ts";
import * as schemas from "../openapi/answers.ts";
import { json, READING, WRITING } from "../openapi/call.ts";
import { jsonFields } from "../request/json-fields.ts";
import { forwardQuery, readQuery } from "../request/parameters.ts";
import { respondError } from "../response/error-response.ts";
import { Resource } from "../routing/resource.ts";
import { readSystem, writeSystem } from "./admin-call.ts";
import { backupTold } from "./bodies.ts";

/** The place is a part of a record's name. */
const PLACE_BYTES_MAX = 1_000;
const PLACE = `must be the place of the backups, with 1 to ${PLACE_BYTES_MAX} bytes`;

const placeQuery = forwardQuery.extend({
  place: z
    .string(PLACE)
    .min(1)
    .max(PLACE_BYTES_MAX)
    .transform(textOf)
    .describe("The place of the backups."),
});

export const backupNoteRoutes = new Resource("Access");

backupNoteRoutes.add(
  {
    method: "GET",
    path: "/v1/backups",
    id: "listBackups",
    summary: "List the scheduled backups and their last results",
    right: "admin",
    query: readQuery,
    answers: [json(schemas.backups, "The results, as the backup commands reported them.")],
    errors: ["FORBIDDEN", ...READING],
  },
  (c) => readSystem(c.var, ({ system }) => ({ backups: backupsIn(system) })),
);

backupNoteRoutes.add(
  {
    method: "PUT",
    path: "/v1/backups",
    id: "putBackupNote",
    summary: "Record the result of a backup",
    right: "backup",
    query: placeQuery,
    body: jsonFields(backupTold),
    answers: [json(schemas.changed, "The result is recorded.")],
    errors: ["BAD_JSON", "NO_ROOM", "READ_TIMEOUT", ...WRITING],
  },
  (c) => {
    const { gateway, query, body } = c.var;
    if ((body.kept === undefined) === (body.failure === undefined)) {
      return respondError("BAD_REQUEST", "Give either kept or failure.");
    }
    return writeSystem(c.var, tellBackup(query.place, body, gateway.clocks.wallTimeMs));
  },
);

backupNoteRoutes.add(
  {
    method: "DELETE",
    path: "/v1/backups",
    id: "deleteBackupNote",
    summary: "Remove the schedule of a place",
    right: "admin",
    audit: "always",
    query: placeQuery,
    answers: [json(schemas.changed, "The schedule is removed. Its backups are kept.")],
    errors: ["BAD_JSON", "NOT_FOUND", "READ_TIMEOUT", ...WRITING],
  },
  (c) => writeSystem(c.var, forgetBackups(c.var.query.place)),
);
