/** The calls that take or return many keys, for a comparison of two servers. */
import { createHash } from "node:crypto";
import { until } from "../cluster-process.ts";
import { EtcdClient } from "./client.ts";
import type { MethodName } from "./messages.ts";
import { isMessage, listOf, type Message } from "./wire.ts";

const PUTS_PER_TRANSACTION = 125;
const LEASE = "7";
const ALL = { key: "k/", range_end: "k0" };
const OWN = new Set(["cluster_id", "member_id", "raft_term", "TTL"]);

/** Returns a digest of each answer, and of what two watches have heard. Needs an empty server. */
export async function answersToLargeCalls(
  address: string,
  keys: number,
): Promise<ReadonlyMap<string, string>> {
  const client = new EtcdClient(address);
  const answers = new Map<string, string>();
  const note = (title: string, value: unknown): void => {
    const text = JSON.stringify(value, (name, each) => (OWN.has(name) ? undefined : each));
    const digest = createHash("sha256").update(text).digest("hex").slice(0, 12);
    answers.set(title, `${text.length} bytes, ${text.length < 200 ? text : digest}`);
  };
  const call = async (title: string, name: MethodName, request: Message): Promise<Message> => {
    const result = await client.call(name, request, "grpc");
    if ("error" in result) throw new Error(`${title}: ${JSON.stringify(result.error)}`);
    note(
      title,
      name === "LeaseTimeToLive" ? listOf(result.answer["keys"]).toSorted(byText) : result,
    );
    return result.answer;
  };
  const fill = async (lease: string): Promise<void> => {
    for (let from = 0; from < keys; from += PUTS_PER_TRANSACTION) {
      const success = Array.from({ length: PUTS_PER_TRANSACTION }, (_, at) => ({
        request_put: { key: `k/${from + at}`, value: `value ${from + at}`, lease },
      }));
      await call(`the last puts with lease ${lease}`, "Txn", { success });
    }
  };
  /** Notes the events of one large revision, which must come in one message or its fragments. */
  const watched = async (title: string, wishes: Message, act: () => Promise<unknown>) => {
    const messages: Message[] = [];
    const stream = client.watch((message) => messages.push(message));
    stream.send({ create_request: { ...ALL, ...wishes } });
    await until({ what: "a watch begins", limitMs: 20_000 }, async () => messages[0]);
    await act();
    await until({ what: title, limitMs: 120_000 }, async () =>
      messages.find((message) => message["events"] !== undefined && !message["fragment"]),
    );
    stream.cancel();
    note(title, messages.flatMap((message) => listOf(message["events"])).toSorted(byText));
  };
  try {
    await fill("0");
    await call("a range", "Range", ALL);
    await call("a range in a transaction", "Txn", { success: [{ request_range: ALL }] });
    await call("a comparison of all keys", "Txn", {
      compare: [{ ...ALL, target: "VERSION", result: "EQUAL", version: "1" }],
      success: [{ request_put: { key: "other", value: "v" } }],
    });
    let revision = "";
    await watched("the events of a delete", { prev_kv: true }, async () => {
      const { header } = await call("a delete", "DeleteRange", { ...ALL, prev_kv: true });
      revision = isMessage(header) ? String(header["revision"]) : "";
    });
    await watched("these events from the history", { start_revision: revision }, async () => {});
    await call("a lease", "LeaseGrant", { ID: LEASE, TTL: "3600" });
    await fill(LEASE);
    await call("the keys of the lease", "LeaseTimeToLive", { ID: LEASE, keys: true });
    await watched("the events of a revocation", { fragment: true }, () =>
      call("a revocation", "LeaseRevoke", { ID: LEASE }),
    );
    await call("what is left", "Range", { key: "\0", range_end: "\0" });
  } finally {
    client.close();
  }
  return answers;
}

function byText(one: unknown, other: unknown): number {
  const keyOf = (value: unknown): string =>
    String((value as { kv?: Message }).kv?.["key"] ?? value);
  return keyOf(one) < keyOf(other) ? -1 : 1;
}
