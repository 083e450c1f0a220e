/**
 * Creates the API document (OpenAPI 3.1) from the declarations of the routes. This happens
 * once, during the build; a node serves the file (../pages.ts).
 */
import * as z from "zod";
import {
  CLUSTER_HEADER,
  ERRORS,
  type ErrorCode,
  NODE_HEADER,
  REVISION_HEADER,
} from "../../../../clients/contract.ts";
import { ROUTES } from "../app.ts";
import * as bodies from "../coordination/bodies.ts";
import { PathPattern } from "../routing/path-pattern.ts";
import type { AddedRoute } from "../routing/resource.ts";
import type { Route } from "../routing/route.ts";
import { shapeOf, unwrapped } from "../routing/schemas.ts";
import * as answers from "./answers.ts";
import { type DocumentedAnswer, GROUPS } from "./call.ts";
import { transaction } from "./transaction-body.ts";

type Json = Readonly<Record<string, unknown>>;

export const CALLS: readonly AddedRoute[] = ROUTES.filter(({ id }) => id !== undefined);

/** The name of a schema is that of its variable: `record` becomes `Record`. */
const NAMED = new Map<z.ZodType, string>(
  Object.entries({ ...answers, ...bodies, transaction }).map(([name, schema]) => [
    schema,
    name.charAt(0).toUpperCase() + name.slice(1),
  ]),
);

const REGISTRY = z.registry<{ id: string }>();
for (const [schema, id] of NAMED) REGISTRY.add(schema, { id });

function refTo(name: string): string {
  return `#/components/schemas/${name}`;
}

/** Allows additional fields in answers, but not in requests. */
function open(answer: Json): void {
  if (answer["additionalProperties"] === false) {
    Reflect.deleteProperty(answer, "additionalProperties");
  }
}

function namedSchemas(): Json {
  const isSent = new Set(Object.values({ ...bodies, transaction }).map((each) => NAMED.get(each)));
  const make = (io: "input" | "output") =>
    z.toJSONSchema(REGISTRY, {
      uri: refTo,
      io,
      override: ({ jsonSchema }) => (io === "output" ? open(jsonSchema) : undefined),
    }).schemas;
  const sent = make("input");
  return Object.fromEntries(
    Object.entries(make("output")).map(([name, answer]) => {
      const {
        $schema: _schema,
        $id: _id,
        ...schema
      } = isSent.has(name) ? { ...sent[name] } : answer;
      return [name, schema];
    }),
  );
}

/** Returns the schema, or a reference if it has a name. */
function schemaOf(schema: z.ZodType): Json {
  const name = NAMED.get(schema);
  if (name !== undefined) return { $ref: refTo(name) };
  if (schema instanceof z.ZodUnion) {
    return {
      anyOf: schema.options.map((option) => schemaOf(z.instanceof(z.ZodType).parse(option))),
    };
  }
  const { $schema: _schema, ...json } = z.toJSONSchema(schema, { io: "input" });
  return json;
}

/** Headers that are only declared in order to refuse them are left out. */
export function parametersOf({ path, param, query, header }: Route) {
  const { name } = new PathPattern(path);
  const inPath = name === undefined || param === undefined ? [] : [[name, param] as const];
  const places = { path: inPath, query: shapeOf(query), header: shapeOf(header) };
  return Object.entries(places).flatMap(([place, fields]) =>
    fields
      .filter(([, field]) => !(unwrapped(field) instanceof z.ZodNever))
      .map(([name, field]) => {
        // A generated client would send a default, even where it excludes another parameter.
        const { description, default: _default, ...schema } = schemaOf(field);
        const required = field.safeParse(undefined).success ? {} : { required: true };
        return { name, in: place, description, ...required, schema };
      }),
  );
}

const BYTES: Json = {};
const TEXT: Json = { type: "string" };

function answerOf({ says, content }: DocumentedAnswer): Json {
  const headers = Object.fromEntries(
    [CLUSTER_HEADER, NODE_HEADER, REVISION_HEADER].map((name) => [
      name,
      { $ref: `#/components/headers/${name}` },
    ]),
  );
  if (content === undefined) return { description: says, headers };
  const entries = Object.entries(content).map(([type, schema]) => [
    type,
    { schema: schema === "bytes" ? BYTES : schema === "text" ? TEXT : schemaOf(schema) },
  ]);
  return { description: says, headers, content: Object.fromEntries(entries) };
}

/** Errors that can occur before the path is examined, or in any call. */
const ALWAYS: readonly ErrorCode[] = [
  "BAD_REQUEST",
  "REQUEST_TIMEOUT",
  "BODY_TOO_LARGE",
  "URL_TOO_LONG",
  "UNSUPPORTED_ENCODING",
  "UNKNOWN_HOST",
  "OTHER_CLUSTER",
  "HEADERS_TOO_LARGE",
  "INTERNAL",
  "UNSUPPORTED_TRANSFER_CODING",
  "TOO_MANY_CONNECTIONS",
  "OVERLOADED",
  "UNAUTHENTICATED",
  "LIMIT_REACHED",
];

export function errorsOf(call: AddedRoute): readonly ErrorCode[] {
  return [...new Set([...(call.errors ?? []), ...ALWAYS])].sort(
    (one, other) => ERRORS[one].status - ERRORS[other].status,
  );
}

/** Errors with additional fields. */
const FULLER: Readonly<Partial<Record<ErrorCode, z.ZodType>>> = {
  CONDITION_FAILED: answers.conditionFailed,
  COMPACTED: answers.compacted,
};

/** Returns one answer for each status, with its possible codes. */
function errorAnswers(call: AddedRoute): Json {
  const byStatus = new Map<number, ErrorCode[]>();
  for (const code of errorsOf(call)) {
    const { status } = ERRORS[code];
    byStatus.set(status, [...(byStatus.get(status) ?? []), code]);
  }
  return Object.fromEntries(
    Array.from(byStatus, ([status, codes]) => {
      const shapes = new Set(codes.map((code) => FULLER[code] ?? answers.errorBody));
      const [first = answers.errorBody, ...more] = Array.from(shapes);
      const coded = {
        ...(more.length === 0 ? schemaOf(first) : { anyOf: Array.from(shapes, schemaOf) }),
        properties: { error: { properties: { code: { enum: codes } } } },
      };
      const schema = call.protocol === "redis" ? schemaOf(answers.redisError) : coded;
      const says = codes.map((code) => `\`${code}\``).join(", ");
      return [status, { description: says, content: { "application/json": { schema } } }];
    }),
  );
}

function bodyOf(call: AddedRoute): Json {
  const body = call.body?.schema;
  if (body === undefined) return {};
  const content =
    body === "bytes"
      ? { "text/plain": { schema: TEXT }, "application/json": {}, "application/octet-stream": {} }
      : { "application/json": { schema: schemaOf(body) } };
  return { requestBody: { required: body !== bodies.nothing, content } };
}

function operationOf(call: AddedRoute): Json {
  const { id, group, summary } = call;
  const parameters = parametersOf(call);
  return {
    operationId: id,
    tags: [group],
    summary,
    ...(parameters.length > 0 ? { parameters } : {}),
    ...bodyOf(call),
    responses: {
      ...Object.fromEntries(call.answers.map((answer) => [answer.status, answerOf(answer)])),
      ...errorAnswers(call),
    },
  };
}

function pathsOf(): Json {
  const paths = new Map<string, Json>();
  for (const call of CALLS) {
    const path = call.path.replace(/:(\w+)/u, "{$1}");
    paths.set(path, { ...paths.get(path), [call.method.toLowerCase()]: operationOf(call) });
  }
  return Object.fromEntries(paths);
}

const DESCRIPTION = `Every node takes every call. Decide by an error's \`code\`; its \`outcome\` says \
whether a write was done. Paths that are unknown answer 404 \`NO_SUCH_ROUTE\`, and methods that a path \
does not take 405 \`METHOD_NOT_ALLOWED\`. A call that does not fit into a batch gets 422 \`SEND_ALONE\` \
there. HEAD is taken wherever GET is. For each field that ends in Ms \
there is one without, which takes a unit: \`{"ttl":"30s"}\` is \`{"ttlMs":30000}\`.`;

export function apiDocument(version: string): Json {
  return {
    openapi: "3.1.0",
    info: {
      title: "raft-kv",
      version,
      summary: "A replicated key-value store",
      description: DESCRIPTION,
      license: { name: "MIT", identifier: "MIT" },
    },
    servers: [{ url: "/" }],
    tags: GROUPS.map((name) => ({ name })),
    // A cluster without tokens, and a call that needs none, take a request without one.
    security: [{ token: [] }, {}],
    paths: pathsOf(),
    components: {
      securitySchemes: {
        token: {
          type: "http",
          scheme: "bearer",
          description: "A token from `raft-kv token create`, or the admin token.",
        },
      },
      headers: {
        [CLUSTER_HEADER]: { description: "The cluster that answers.", schema: TEXT },
        [NODE_HEADER]: { description: "The node that answers.", schema: { type: "integer" } },
        [REVISION_HEADER]: {
          description: "The revision of the store that the response refers to.",
          schema: { type: "integer" },
        },
      },
      schemas: namedSchemas(),
    },
  };
}
