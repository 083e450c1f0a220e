/** The write of one value, for `kv.put` and for the items of a collection with indexes. */
import { putResponseSchema } from "../contract.ts";
import { PUT } from "../encoding/arguments.ts";
import { decode, decodeConditionFailed, decodePrevious } from "../encoding/decode.ts";
import { type Key, keyPath, withQuery } from "../encoding/key.ts";
import { conditionHeaders, putParameters } from "../encoding/request-options.ts";
import { CONTENT_TYPES, toBody } from "../encoding/value-body.ts";
import type { AnyCondition, ConditionFailed, PutOptions, Value, Written } from "../options.ts";
import type { ClusterCaller, Write } from "../transport/caller.ts";

export async function putValue(
  caller: ClusterCaller,
  key: Key,
  value: Value,
  options: PutOptions & AnyCondition,
  needs?: Write["needs"],
): Promise<Written | ConditionFailed> {
  const wanted = PUT.check(options, "put");
  const body = toBody(value);
  const contentType = CONTENT_TYPES[wanted.type ?? (typeof value === "string" ? "text" : "binary")];
  const headers = { "content-type": contentType, ...conditionHeaders(wanted) };
  const path = withQuery(keyPath(key), putParameters(wanted));
  const result = await caller.write(
    { name: "put", method: "PUT", path, body, headers, needs },
    wanted,
  );
  if (result.kind === "refusal") return decodeConditionFailed(result.body);
  const written = decode(putResponseSchema, result.body, "unknown");
  const { revision, createRevision, version } = written;
  return { ok: true, revision, createRevision, version, ...decodePrevious(written) };
}
