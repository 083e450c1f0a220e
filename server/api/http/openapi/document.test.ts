import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import * as z from "zod";
import { BATCH_TYPE, ERRORS, type ErrorCode } from "../../../../clients/contract.ts";
import { ROUTES } from "../app.ts";
import type { AddedRoute } from "../routing/resource.ts";
import { errorCode, type Fixture, request, startFixture } from "../testing/http-fixture.ts";
import { compacted, conditionFailed, errorBody } from "./answers.ts";
import { apiDocument, CALLS, errorsOf, parametersOf } from "./document.ts";

/** These pages are only for people, so the document does not have them. */
const PLACES = ["/", "/docs", "/dashboard", "/playground"];

describe("the API document", () => {
  test("has a call for each route, and a route for each call", () => {
    const routes = ROUTES.filter(
      ({ path }) => !PLACES.some((place) => path === place || path.startsWith(`${place}/`)),
    ).map(nameOf);
    assert.deepEqual(new Set(routes), new Set(CALLS.map(nameOf)));
  });

  test("names every error that there is", () => {
    const named = new Set<string>(CALLS.flatMap(errorsOf));
    const elsewhere = ["NO_SUCH_ROUTE", "METHOD_NOT_ALLOWED", "SEND_ALONE"];
    assert.deepEqual([...named, ...elsewhere].sort(byText), Object.keys(ERRORS).sort(byText));
    const { info } = z
      .object({ info: z.object({ description: z.string() }) })
      .parse(apiDocument("1"));
    for (const code of elsewhere) assert.ok(info.description.includes(code));
  });

  test("leads nowhere that is not in it, and names each call once", () => {
    const text = JSON.stringify(apiDocument("1.2.3"));
    const document = JSON.parse(text);
    for (const [, path = ""] of text.matchAll(/"\$ref":"#\/([^"]+)"/gu)) {
      const target = path.split("/").reduce((node, name) => node?.[name], document);
      assert.ok(target, path);
    }
    const schemes = document.security.flatMap(Object.keys);
    assert.deepEqual(schemes, Object.keys(document.components.securitySchemes));
    assert.equal(new Set(CALLS.map(({ id }) => id)).size, CALLS.length);
    assert.equal(document.info.version, "1.2.3");
  });

  test("names no path, parameter or header that the HTTP reference leaves out", () => {
    const text = ["http", "http-reference", "queues-reference", "redis-reference"]
      .map((name) => readFileSync(new URL(`../../../../docs/${name}.md`, import.meta.url), "utf8"))
      .join("");
    const missing = CALLS.flatMap((call) => [
      ...(call.path.split(/:\w+/u).every((part) => text.includes(part)) ? [] : [call.path]),
      ...parametersOf(call)
        .filter((each) => each.in !== "path" && !new RegExp(`\\b${each.name}\\b`, "u").test(text))
        .map(({ name }) => name),
    ]);
    assert.deepEqual(missing, []);
  });
});

function nameOf({ method, path }: AddedRoute): string {
  return `${method} ${path}`;
}

function byText(one: string, other: string): number {
  return one < other ? -1 : 1;
}

let fixture: Fixture;
before(async () => {
  fixture = await startFixture();
});
after(() => fixture.close());

test("every call takes the parameters that the document gives it, and no others", async () => {
  for (const call of CALLS) {
    const { method, path } = call;
    const target = path.replace(/:\w+/u, "1");
    const answer = await request(fixture.port, `${method} ${target}?nonsense=1`);
    const [, known = ""] = /Known here: (.*)\./u.exec(answer.body) ?? [];
    // If the key is in the path, it is not a parameter.
    const taken = known.split(", ").filter((name) => name !== "none" && name !== "key");
    const documented = parametersOf(call)
      .filter((each) => each.in === "query")
      .map(({ name }) => name);
    const others = documented.filter((name) => name !== "key");
    assert.deepEqual(new Set(taken), new Set(others), `${method} ${path}: ${answer.body}`);
  }
});

/** Requests with their headers and bodies, and the expected status. */
const SCRIPT: readonly (readonly [number, string, string?, string?])[] = [
  [200, "PUT /v1/kv/a", "", "1"],
  [200, "PUT /v1/kv/a?prev=true&ttlMs=5000", "Content-Type: application/json", "[2]"],
  [200, "PUT /v1/kv/t?ttl=5s", "", "1"],
  [200, "POST /v1/batch", "", '{"calls":[{"method":"GET","path":"/v1/kv/t"}]}'],
  [400, "POST /v1/batch", "", '{"calls":[]}'],
  [200, "POST /v1/tunnel", "", "GET /v1/kv/t"],
  [200, "PUT /v1/kv/%FF", "Content-Type: application/octet-stream", "x"],
  [412, "PUT /v1/kv/a", "If-None-Match: *", "1"],
  [412, "PUT /v1/kv/b", 'If-Match: "7"', "1"],
  [412, "PUT /v1/kv/b", "If-Lock: l;7", "1"],
  [409, "PUT /v1/kv/b?lease=7", "", "1"],
  [400, "PUT /v1/kv/b", "Content-Type: application/json", "{"],
  [200, "GET /v1/kv/a"],
  [404, "GET /v1/kv/b"],
  [400, "GET /v1/kv/b?revision=900"],
  [200, "GET /v1/kv/a?history=true"],
  [200, "GET /v1/kv?limit=1"],
  [200, "GET /v1/kv?keys=true&delimiter=/"],
  [200, "GET /v1/kv?count=true"],
  [200, "POST /v1/txn", "", '{"then":[{"op":"put","key":"c","value":"1"},{"op":"get","key":"a"}]}'],
  [
    200,
    "POST /v1/txn",
    "",
    '{"compare":[{"key":"x","target":"exists","value":true}],"else":[{"op":"range","prefix":"a"}]}',
  ],
  [200, "POST /v1/txn", "", '{"then":[{"op":"add","key":"n","by":1},{"op":"delete","key":"c"}]}'],
  [409, "POST /v1/txn", "", '{"then":[{"op":"add","key":"a","by":1}]}'],
  [400, "POST /v1/txn", "", '{"then":[{"op":"none"}]}'],
  [200, "POST /v1/rate-limit", "", '{"key":"rate","limit":1,"window":"1m"}'],
  [409, "POST /v1/rate-limit", "", '{"key":"rate","limit":1,"cost":2,"windowMs":5}'],
  [200, "PUT /v1/indexes/i", "", '{"prefix":"items/","on":["a"],"unique":true}'],
  [409, "PUT /v1/indexes/i", "", '{"prefix":"items/","on":["b"]}'],
  [200, "PUT /v1/kv/items/1", "Content-Type: application/json", '{"a":1}'],
  [409, "PUT /v1/kv/items/2", "Content-Type: application/json", '{"a":1}'],
  [422, "PUT /v1/kv/items/2", "", "text"],
  [200, "GET /v1/indexes"],
  [200, "GET /v1/indexes/i"],
  [200, "POST /v1/indexes/i/query", "", '{"equal":[1]}'],
  [200, "POST /v1/indexes/i/query", "", '{"count":true}'],
  [200, "DELETE /v1/indexes/i"],
  [404, "POST /v1/indexes/i/query"],
  [200, "GET /v1/watch?waitMs=1000&from=1"],
  [200, "GET /v1/watch?wait=1s&from=1"],
  [201, "POST /v1/leases", "", '{"ttlMs":5000}'],
  [400, "POST /v1/leases", "", '{"ttlMs":0}'],
  [200, "PUT /v1/kv/leased?lease=LEASE", "", "1"],
  [200, "GET /v1/kv/leased"],
  [200, "GET /v1/leases/LEASE"],
  [200, "GET /v1/leases?limit=1"],
  [404, "GET /v1/leases/999"],
  [409, "POST /v1/leases/999/keepalive"],
  [200, "POST /v1/locks/l", "", '{"owner":"ana","ttlMs":5000}'],
  [409, "POST /v1/locks/l", "", '{"owner":"ben","ttlMs":5000}'],
  [202, "POST /v1/locks/l", "", '{"owner":"ben","ttlMs":5000,"waitMs":1000,"detach":true}'],
  [200, "POST /v1/waits", "", '{"waits":[{"lock":"l","owner":"ben"},{"queue":"q"}]}'],
  [400, "POST /v1/waits", "", '{"waits":[{"lock":"l"}]}'],
  [200, "DELETE /v1/locks/l?owner=ben"],
  [200, "GET /v1/locks/l"],
  [200, "GET /v1/locks?after=a"],
  [400, `GET /v1/locks?after=${"a".repeat(1_025)}`],
  [412, "POST /v1/locks/l/renew", "", '{"token":999}'],
  [412, "DELETE /v1/locks/l?token=999"],
  [200, "DELETE /v1/kv/a", "Idempotency-Key: k"],
  [200, "GET /v1/requests/k"],
  [200, "GET /v1/requests/none"],
  [200, "POST /v1/requests/k2/settle"],
  [409, "DELETE /v1/kv/a", "Idempotency-Key: k2"],
  [200, "DELETE /v1/kv?prefix=a"],
  [400, "DELETE /v1/kv"],
  [201, "POST /v1/sessions"],
  [410, "DELETE /v1/kv/a", "Session: none;1;1"],
  [200, "PUT /v1/kv?key=..", "", "1"],
  [200, "GET /v1/kv?key=.."],
  [
    200,
    "POST /v1/collections/z?ttl=1h",
    "",
    '{"type":"sorted-set","add":[{"name":"a","score":"inf"}]}',
  ],
  [412, "POST /v1/collections/z", "If-None-Match: *", '{"type":"sorted-set"}'],
  [409, "POST /v1/collections/z", "", '{"type":"hash"}'],
  [200, "GET /v1/collections/z"],
  [404, "GET /v1/collections/none"],
  [200, "POST /v1/queues/q", "", "job"],
  [200, "POST /v1/queues/q/claim"],
  [200, "GET /v1/collections/q"],
  [200, "GET /v1/collections/q?group=workers"],
  [200, "POST /v1/queues/q/renew?id=1-1"],
  [200, "POST /v1/queues/q/ack?id=1-1"],
  [409, "POST /v1/queues/z/claim"],
  [200, "POST /v1/queues/q?delay=1h", "", "job"],
  [200, "POST /v1/queues/q", "", "job"],
  [200, "POST /v1/queues/q/claim?receipts&maxDeliveries=3"],
  [412, "POST /v1/jobs/q/release?receipt=1-1.1"],
  [200, "POST /v1/jobs/q/redrive"],
  [200, "GET /v1/jobs/q/ready"],
  [200, "GET /v1/queues/q"],
  [200, "GET /v1/queues"],
  [200, "GET /v1/jobs/q/list?state=delayed"],
  [200, "POST /v1/jobs/q/promote?id=1-1"],
  [200, "GET /v1/jobs/q/get?id=1-1"],
  [412, "POST /v1/jobs/q/rerun?receipt=1-1.1"],
  [200, "POST /v1/queues/g?group=a", "", "job"],
  [200, "PUT /v1/jobs/g/limits", "", '{"rate":5,"per":"1s","eachGroup":{"ordered":true}}'],
  [200, "GET /v1/jobs/g/limits"],
  [200, "PUT /v1/quotas?prefix=&dryRun", "", '{"keysMax":1,"evict":"allkeys"}'],
  [200, "POST /v1/jobs/g/pause?group=a&for=1h"],
  [200, "GET /v1/jobs/g/groups"],
  [200, "POST /v1/jobs/g/resume?group=a"],
  [200, "GET /v1/jobs/g/held?receipt=1-1.1"],
  [200, "POST /v1/jobs/g/cancel?group=a"],
  [200, "GET /v1/keys?delimiter=/:"],
  [200, "POST /v1/redis", "Upstash-Encoding: base64", '["GET","n"]'],
  [200, "POST /v1/redis/pipeline", "", '[["GET","n"],["GET","z"]]'],
  [200, "POST /v1/redis/multi-exec", "", '[["INCR","n"],["GET","z"]]'],
  [200, "GET /v1/members"],
  [200, "POST /v1/members", "", '{"id":2,"peerAddress":"a:1","clientAddress":"a:2"}'],
  [200, "POST /v1/members/2/promote"],
  [200, "PATCH /v1/members/2", "", '{"peerAddress":"a:3"}'],
  [200, "DELETE /v1/members/2?dryRun=true"],
  [200, "POST /v1/cluster/transfer", "", '{"to":2}'],
  [200, "GET /v1/status"],
  [200, "GET /livez"],
  [200, "GET /readyz"],
];

test("a path says which methods it takes, as the document has them", async () => {
  const { paths } = z
    .object({ paths: z.record(z.string(), z.record(z.string(), z.unknown())) })
    .parse(apiDocument("1"));
  for (const [path, methods] of Object.entries(paths)) {
    const answer = await request(fixture.port, `PROPFIND ${path.replace(/\{\w+\}/u, "1")}`);
    const names = Object.keys(methods).map((name) => name.toUpperCase());
    const allowed = answer.headers.get("allow")?.split(", ") ?? [];
    assert.equal(answer.status, 405, path);
    assert.deepEqual(new Set(allowed.filter((name) => name !== "HEAD")), new Set(names), path);
  }
});

/**
 * Returns the call with the longest matching path, because `/renew` at the end of a lock's path is
 * a separate call.
 */
function callOf(line: string): AddedRoute {
  const [method = "", target = ""] = line.split(" ");
  const [path = ""] = target.split("?");
  const fitting = CALLS.filter((call) => {
    const pattern = new RegExp(`^${call.path.replace(/:\w+/u, ".+")}$`, "u");
    return call.method === method && pattern.test(path);
  });
  const [call] = fitting.sort((one, other) => other.path.length - one.path.length);
  return call ?? assert.fail(`no call for ${line}`);
}

const ERROR_SCHEMA = z.union([errorBody, conditionFailed, compacted]);

test("the answers are those of the document, field by field", async () => {
  let lease = "";
  for (const [status, asked, header = "", body = ""] of SCRIPT) {
    const line = asked.replace("LEASE", lease);
    const call = callOf(line);
    const headers = header === "" ? [] : [header];
    const answer = await request(fixture.port, line, headers, body);
    const place = `${line} ${header}: ${answer.status} ${answer.body}`;
    assert.equal(answer.status, status, place);
    const json: unknown = JSON.parse(answer.body);
    if (status >= 400) {
      assert.ok(
        errorsOf(call).some((code: ErrorCode) => code === errorCode(answer)),
        place,
      );
      ERROR_SCHEMA.parse(json);
      continue;
    }
    const documented = call.answers.find((each) => each.status === status);
    const schema = documented?.content?.[call.id === "batch" ? BATCH_TYPE : "application/json"];
    if (!(schema instanceof z.ZodType)) assert.fail(place);
    const parsed = schema.safeParse(json);
    assert.ok(parsed.success, `${place}\n${parsed.error}`);
    if (line === "POST /v1/leases") lease = String(Object(json).id);
  }
});
