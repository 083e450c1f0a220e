/** Common parts of all admin calls: the check of the caller, and changes of the system space. */
import type * as z from "zod";
import type { TokenRole } from "../../../../clients/contract.ts";
import { COMPACTION_LEVEL, LEVEL_6 } from "../../../kv/index.ts";
import { type Changed, changeSystem, type Decide } from "../../access/system-change.ts";
import type { TokenRefusal } from "../../access/tokens.ts";
import type { Gateway } from "../../gateway.ts";
import { parseForward, withFields } from "../coordination/call.ts";
import { parsePlainRead, runRead } from "../keys/read.ts";
import type { Query } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import {
  type Answer,
  type Answering,
  jsonAnswer,
  readHeaders,
  writeHeaders,
} from "../response/answer.ts";
import {
  errorResponse,
  forbidden,
  readRefusedResponse,
  refuse,
  writeFailedResponse,
} from "../response/error-response.ts";
import { RequestRefusal } from "../response/refusal.ts";

export function readByAdmin(gateway: Gateway, request: RequestView, show: () => object): Answering {
  const read = parsePlainRead(request);
  if (read instanceof RequestRefusal) return refuse(request, read);
  const missing = gateway.guard?.missing("admin");
  if (missing !== undefined) return forbidden(missing);
  return runRead(gateway, read, ({ revision }, used) =>
    jsonAnswer(JSON.stringify(show()), readHeaders(revision, used)),
  );
}

/** Returns the feature level from which on all nodes can read these rights. */
export function levelOfRights(roles: readonly TokenRole[] = []): number {
  if (roles.some(({ db }) => db !== undefined)) return LEVEL_6;
  return roles.some(({ may }) => may.includes("compact")) ? COMPACTION_LEVEL : 0;
}

/** A change of the system space. */
interface Change {
  readonly decide: Decide<AdminRefusal>;
  /** The feature level from which on all nodes can read it. */
  readonly level?: number;
  /** By default, the answer has only the revision. */
  readonly answer?: (revision: number) => Answer;
}

interface AdminCall<Fields> {
  readonly body: z.ZodType<Fields>;
  readonly parameters?: readonly string[];
  readonly need?: "admin" | "backup";
}

export function byAdmin<Fields>(
  gateway: Gateway,
  request: RequestView,
  { body, parameters, need = "admin" }: AdminCall<Fields>,
  changeOf: (fields: Fields, query: Query) => Change | RequestRefusal,
): Answering {
  const call = parseForward(request, parameters);
  if (call instanceof RequestRefusal) return refuse(request, call);
  const missing = gateway.guard?.missing(need);
  if (missing !== undefined) return forbidden(missing);
  return withFields(request, body, (fields, respond) => {
    const change = changeOf(fields, call.query);
    if (change instanceof RequestRefusal) return respond(refuse(request, change));
    const { decide, level = 0, answer = revisionAnswer } = change;
    if (gateway.reader.featureLevel < level) return respond(writeFailedResponse(UPGRADING));
    changeSystem(gateway, call.forward, decide, (changed) => {
      respond(changed.kind === "changed" ? answer(changed.revision) : failed(changed));
    });
  });
}

const UPGRADING = { kind: "not-applied", reason: "upgrading", leader: undefined } as const;

function revisionAnswer(revision: number): Answer {
  return jsonAnswer(`{"revision":${revision}}`, writeHeaders(revision));
}

const REFUSALS = {
  "no-such-token": ["NOT_FOUND", "There is no such token."],
  "no-such-role": ["NOT_FOUND", "There is no such role."],
  "no-quota": ["NOT_FOUND", "There is no such quota."],
  "last-admin": [
    "LAST_ADMIN",
    "While tokens are required, one admin's token without an expiry must remain. Create another one first.",
  ],
  "no-backups": ["NOT_FOUND", "No backups are recorded for that place."],
  "too-many": [
    "NO_ROOM",
    "The maximum is reached: 10,000 tokens, 1,000 roles, 100 quotas or 100 places for backups. Remove some.",
  ],
} as const satisfies Record<AdminRefusal, unknown>;

type AdminRefusal = TokenRefusal | "no-such-role" | "no-quota" | "no-backups";

function failed(changed: Exclude<Changed<AdminRefusal>, { readonly kind: "changed" }>): Answer {
  if (changed.kind !== "decided-not-to") return changeFailed(changed);
  const [code, message] = REFUSALS[changed.refusal];
  return errorResponse(code, message);
}

/** Answers a change that failed for a reason outside the decision. */
export function changeFailed(
  changed: Exclude<Changed<never>, { readonly kind: "changed" | "decided-not-to" }>,
): Answer {
  switch (changed.kind) {
    case "no-room":
      return errorResponse("NO_ROOM", "There is no room for more tokens and settings.");
    case "refused":
      return readRefusedResponse(changed);
    default:
      return writeFailedResponse(changed);
  }
}
