/** Lists all leases, and all locks with their holders. */

import { LIMITS } from "../../../../clients/contract.ts";
import type { ByteString, KvReader } from "../../../kv/index.ts";
import { bytesOf, textOf } from "../../../kv/utf8.ts";
import type { Need } from "../../access/principal.ts";
import type { Gateway } from "../../gateway.ts";
import { parseRead, READ_PARAMETERS, runRead } from "../keys/read.ts";
import { integerParameter, parseQuery, type Query } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { type Answering, jsonAnswer, readHeaders } from "../response/answer.ts";
import { forbidden, refuse } from "../response/error-response.ts";
import { badKey, RequestRefusal } from "../response/refusal.ts";
import { leftMs } from "./call.ts";

const PARAMETERS: ReadonlySet<string> = new Set(["after", "limit", ...READ_PARAMETERS]);
const LIMIT = { absent: 100, min: 1, max: 1_000 } as const;
const ID = { absent: 0, min: 0, max: Number.MAX_SAFE_INTEGER } as const;

/** Requests one more than is shown, to find out whether there are more. */
type Find<Place> = (reader: KvReader, after: Place, limit: number) => readonly object[];

export function listLeases(gateway: Gateway, request: RequestView): Answering {
  const after = (query: Query) => integerParameter(query, "after", ID);
  return answerList(gateway, request, "leases", "some-writes", after, (reader, id, limit) =>
    reader
      .leasesAfter(id, limit)
      .filter((lease) => typeof lease.id === "number")
      .map(({ expiresAt, ...lease }) => ({ ...lease, expiresInMs: leftMs(gateway, expiresAt) })),
  );
}

export function listLocks(gateway: Gateway, request: RequestView): Answering {
  const need = { right: "lock", start: "", end: undefined } as const;
  return answerList(gateway, request, "locks", need, nameIn, (reader, name, limit) =>
    reader.locksAfter(name, limit).map(({ expiresAt, waiting, token, ...lock }) => ({
      name: textOf(lock.name),
      owner: textOf(lock.owner),
      ...{ token, expiresInMs: leftMs(gateway, expiresAt), waiting },
    })),
  );
}

function answerList<Place>(
  gateway: Gateway,
  request: RequestView,
  name: string,
  need: Need,
  afterIn: (query: Query) => Place | RequestRefusal,
  find: Find<Place>,
): Answering {
  const query = parseQuery(request.target, PARAMETERS);
  if (query instanceof RequestRefusal) return refuse(request, query);
  const read = parseRead(query);
  if (read instanceof RequestRefusal) return refuse(request, read);
  const after = afterIn(query);
  if (after instanceof RequestRefusal) return refuse(request, after);
  const limit = integerParameter(query, "limit", LIMIT);
  if (limit instanceof RequestRefusal) return refuse(request, limit);
  const missing = gateway.guard?.missing(need);
  if (missing !== undefined) return forbidden(missing);
  return runRead(gateway, read, (reader, used) => {
    const found = find(reader, after, limit + 1);
    const { revision } = reader;
    const body = { [name]: found.slice(0, limit), revision, more: found.length > limit };
    return jsonAnswer(JSON.stringify(body), readHeaders(revision, used));
  });
}

function nameIn(query: Query): ByteString | RequestRefusal {
  const name = query.get("after") ?? "";
  if (name.length > LIMITS.keyBytesMax) {
    return badKey(`a name has at most ${LIMITS.keyBytesMax} bytes`);
  }
  return bytesOf(textOf(name)) === name ? name : badKey("it is not UTF-8");
}
