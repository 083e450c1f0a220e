/**
 * The kinds of values settings have. Each takes the text of a flag or variable as well as the JSON
 * value of a config file, and refuses with a sentence.
 */
import * as z from "zod";
import { A_DURATION, durationMs, durationText, sizeBytes } from "../../../clients/contract.ts";
import { parseCluster, parseHostPort } from "../../platform/address.ts";
import { parseNetworks } from "../../platform/networks.ts";
import { parseInvitation } from "../../replica/members/invitation.ts";

export function integer(min: number, max: number = Number.MAX_SAFE_INTEGER) {
  const range =
    max === Number.MAX_SAFE_INTEGER ? `a whole number of at least ${min}` : `from ${min} to ${max}`;
  const message = `must be ${range}`;
  return z
    .union([z.number(), z.string().regex(/^\d+$/u).transform(Number)], { error: message })
    .pipe(z.number(message).int(message).min(min, message).max(max, message));
}

/** `30s`; a lone number counts milliseconds. */
export function milliseconds(min: number, max: number) {
  const message = `must be ${A_DURATION}, from ${durationText(min)} to ${durationText(max)}`;
  const typed = z
    .string()
    .transform((text) => (/^\d+$/u.test(text) ? Number(text) : (durationMs(text) ?? Number.NaN)));
  return z
    .union([z.number(), typed], { error: message })
    .pipe(z.number(message).int(message).min(min, message).max(max, message));
}

/** `16777216` or `16MiB`. */
export function byteCount(min: number, max: number) {
  const message = `must be a number of bytes such as 65536 or 16MiB, from ${min} to ${max}`;
  const typed = z.string().transform((text) => sizeBytes(text) ?? Number.NaN);
  return z
    .union([z.number(), typed], { error: message })
    .pipe(z.number(message).int(message).min(min, message).max(max, message));
}

/** A share of a whole: 0 to below 1. */
export function fraction() {
  const message = "must be a fraction from 0 to below 1, such as 0.01";
  return z
    .union(
      [
        z.number(),
        z
          .string()
          .regex(/^\d*\.?\d+$/u)
          .transform(Number),
      ],
      { error: message },
    )
    .pipe(z.number(message).min(0, message).lt(1, message));
}

export function truth() {
  return z.union([z.boolean(), z.stringbool()], { error: "must be true or false" });
}

export function text() {
  const message = "must not be empty";
  return z.string(message).min(1, message);
}

export function choice<const Names extends readonly [string, ...string[]]>(names: Names) {
  return z.enum(names, { error: `must be one of ${names.join(", ")}` });
}

/** `a,b` or `["a","b"]`. */
function list() {
  const message = "must be names separated by commas";
  return z.union(
    [
      z.array(z.string()),
      z.string().transform((names) =>
        names
          .split(",")
          .map((name) => name.trim())
          .filter((name) => name !== ""),
      ),
    ],
    { error: message },
  );
}

/** `kv.example,10.0.0.1`: as they stand in a Host header, whose port does not count. Or `*`. */
export function hostNames() {
  const message = "must be host names separated by commas, such as kv.example, or * for any";
  const name = z.string().regex(/^(?:\*|(?:[\w.-]+|\[[\da-f:.]+\])(?::\d{1,5})?)$/iu, message);
  return list().pipe(z.array(name.transform((host) => host.replace(/:\d+$/u, ""))));
}

/** `https://app.example,http://localhost:3000`; as browsers write them. */
export function origins() {
  const message = "must be origins separated by commas, such as https://app.example";
  const origin = z.string().transform((given, context) => {
    const url = URL.canParse(given) ? new URL(given) : undefined;
    if (url !== undefined && /^https?:\/\/[^/]+\/$/u.test(url.href)) return url.origin;
    context.addIssue(message);
    return z.NEVER;
  });
  return list().pipe(z.array(origin));
}

/** `10.0.0.0/8,192.0.2.1` or a list of such. */
export function networks() {
  return list().transform((names, context) => {
    const parsed = parseNetworks(names);
    if (parsed !== undefined) return parsed;
    context.addIssue("must be addresses or networks separated by commas, such as 10.0.0.0/8");
    return z.NEVER;
  });
}

/** `redis=7.4.0,etcd=3.6.0`, or one of the two. Libraries fail to parse other forms. */
export function versions() {
  const message = "must be versions with three numbers, such as redis=7.4.0,etcd=3.6.0";
  const pair = z.string().regex(/^(?:redis|etcd)=[1-9]\d*(?:\.(?:0|[1-9]\d*)){2}$/u, message);
  const byName = (pairs: string[]): { readonly redis?: string; readonly etcd?: string } =>
    Object.fromEntries(pairs.map((each) => each.split("=")));
  return list().pipe(z.array(pair).min(1, message)).transform(byName);
}

/** Parses a list of member ids: `2,3` or `[2,3]`. */
export function identifiers() {
  const message = "must be ids of members separated by commas";
  const split = z.string().transform((ids) => ids.split(",").map(Number));
  return z
    .union([z.array(z.number()), split], { error: message })
    .pipe(z.array(z.number(message).int(message).min(1, message)));
}

/** What `raft-kv member add` prints. */
export function invitation() {
  const message = "must be the line that `raft-kv member add` printed: ID=PEER/CLIENT@CLUSTER";
  return z.string(message).transform((given, context) => {
    const parsed = parseInvitation(given);
    if (parsed !== undefined) return parsed;
    context.addIssue({ code: "custom", message });
    return z.NEVER;
  });
}

/** `host:port`; port 0 lets the system choose one. */
export function hostPort() {
  return z.string("must be host:port").transform((given, context) => {
    const parsed = parseHostPort(given);
    if (parsed !== undefined) return parsed;
    context.addIssue("must be host:port, such as 127.0.0.1:8001");
    return z.NEVER;
  });
}

/** `a:9001,b:9001` or a list of such. */
export function hostPorts() {
  return list().pipe(z.array(hostPort()).min(1, "must be host:port, separated by commas"));
}

/** A number, or the name of a StatefulSet's pod. Pods are numbered from 0, and nodes from 1. */
export function nodeId() {
  const ofPod = (given: unknown): unknown => {
    const [, ordinal] = /^[a-z0-9][a-z0-9.-]*-(\d+)$/u.exec(String(given)) ?? [];
    return ordinal === undefined ? given : Number(ordinal) + 1;
  };
  return z.preprocess(ofPod, integer(1));
}

/** `PEER/CLIENT`, as in the list of a cluster. */
export function ownAddresses() {
  const message = "must be PEER/CLIENT, two different host:port that other machines can reach";
  return z.string(message).transform((given, context) => {
    const [peer = "", client = "", ...rest] = given.split("/");
    const isComplete = [peer, client].every((each) => parseHostPort(each)?.port);
    if (isComplete && peer !== client && rest.length === 0) return { peer, client };
    context.addIssue(message);
    return z.NEVER;
  });
}

const memberSchema = z.strictObject({
  id: z.number().int().min(1),
  peer: z.string(),
  client: z.string(),
});

/** `ID=PEER/CLIENT,…`, or `[{"id":1,"peer":"host:port","client":"host:port"},…]`. */
export function cluster() {
  const message =
    'must be ID=PEER/CLIENT,… or [{"id":1,"peer":"host:port","client":"host:port"},…]';
  return z
    .union([z.string().transform((line) => parseCluster(line)), z.array(memberSchema)], {
      error: message,
    })
    .pipe(z.array(memberSchema, message).min(1, message))
    .superRefine((members, context) => {
      const seen = new Set<string>();
      for (const { id, peer, client } of members) {
        for (const address of [peer, client]) {
          const parsed = parseHostPort(address);
          if (parsed === undefined || parsed.port === 0) {
            context.addIssue(`"${address}" is not a host:port that other machines can reach`);
          }
        }
        for (const name of [`id ${id}`, peer, client]) {
          if (seen.has(name)) context.addIssue(`${name} is used twice`);
          seen.add(name);
        }
      }
    });
}
