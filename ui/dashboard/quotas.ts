/** Shows the quotas and how well those that evict work as a cache, and changes a quota. */
import { type ComponentChild, h } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { ClusterResponse, QuotaInfo } from "../../clients/contract.ts";
import { type CallOptions, call, outcomeText, type Refused } from "./api.ts";
import { type ByteString, escaped, keyOf, shownText, typed } from "./bytes.ts";
import type { World } from "./model.ts";
import { everySeen } from "./seen.ts";
import { sure } from "./sure.ts";
import { scrollingTable } from "./table.ts";
import { bytesText, grouped } from "./words.ts";

const EVERY_MS = 2_000;
const LIMITS = [
  ["bytesMax", "Max bytes"],
  ["keysMax", "Max keys"],
  ["bytesWarn", "Warn at bytes"],
  ["keysWarn", "Warn at keys"],
] as const;
const WHEN_FULL = [
  ["", "Refuse writes"],
  ["allkeys", "Evict any key"],
  ["volatile", "Evict keys with an expiry"],
] as const;

interface Place {
  readonly db: number;
  readonly prefix: ByteString;
}

type Change = (place: Place, options: CallOptions) => Promise<void>;

async function read(): Promise<readonly QuotaInfo[] | Refused> {
  const answer = await call("v1/quotas");
  return answer.kind === "refused" ? answer : (await answer.response.json()).quotas;
}

export function quotasView({ world }: { readonly world: World }): ComponentChild {
  const [quotas, setQuotas] = useState<readonly QuotaInfo[] | Refused>();
  const [refused, setRefused] = useState<Refused>();
  const [edited, setEdited] = useState<QuotaInfo>();
  const look = (): void => void read().then(setQuotas);
  useEffect(() => {
    look();
    return everySeen(EVERY_MS, look);
  }, []);
  const change: Change = async (place, options) => {
    const answer = await call(pathOf(place), options);
    setRefused(answer.kind === "refused" ? answer : undefined);
    look();
  };
  const unread = quotas !== undefined && "kind" in quotas ? quotas.message : undefined;
  const problem = refused === undefined ? unread : outcomeText(refused);
  return h(
    "div",
    { class: "view" },
    h("h1", {}, "Quotas"),
    problem && h("p", { class: "banner", role: "alert" }, problem),
    world.cluster && cacheCard(world.cluster),
    quotas !== undefined && !("kind" in quotas) && quotaCard(quotas, change, setEdited),
    h(quotaForm, { edited, change, refuse: setRefused, key: edited && pathOf(placeOf(edited)) }),
  );
}

function placeOf({ db = 0, prefix }: QuotaInfo): Place {
  return { db, prefix: keyOf({ key: prefix }) };
}

function pathOf({ db, prefix }: Place): string {
  return `v1/quotas?db=${db}&prefix=${escaped(prefix)}`;
}

function card(title: string, ...content: ComponentChild[]): ComponentChild {
  const header = h("header", {}, h("h2", {}, title));
  return h("section", { class: "card", "aria-label": title }, header, ...content);
}

function cacheCard({ members }: ClusterResponse): ComponentChild {
  const rows = members.flatMap(({ id, report }) => {
    if (report?.cache === undefined) return [];
    const { hits, misses, evictions } = report.cache;
    const ratio = hits + misses === 0 ? "–" : `${((100 * hits) / (hits + misses)).toFixed(1)} %`;
    const cells = [grouped(hits), grouped(misses), ratio, grouped(evictions)];
    const name = h("th", { scope: "row" }, `Node ${id}`);
    return h("tr", { key: id }, name, ...cells.map((cell) => h("td", {}, cell)));
  });
  const names = ["Since the start of", "Hits", "Misses", "Hit ratio", "Evicted in the cluster"];
  return rows.length > 0 && card("Cache", scrollingTable({ names }, rows));
}

function quotaCard(
  quotas: readonly QuotaInfo[],
  change: Change,
  edit: (quota: QuotaInfo) => void,
): ComponentChild {
  const rows = quotas.map((quota) => {
    const { db = 0, prefix, bytes, bytesMax, keys, keysMax, evict = "", warned } = quota;
    const name = prefix === "" ? "(all keys)" : shownText(prefix);
    const whenFull = WHEN_FULL.find(([policy]) => policy === evict)?.[1] ?? evict;
    const cells = [
      String(db),
      usageText(bytesText, bytes, bytesMax, quota.bytesWarn),
      usageText(grouped, keys, keysMax, quota.keysWarn),
      (bytesMax ?? keysMax) === undefined ? "Never full" : whenFull,
    ];
    const label = `Change: ${name}`;
    return h(
      "tr",
      { key: pathOf(placeOf(quota)) },
      h("th", { scope: "row" }, name, warned && " (beyond its warning)"),
      cells.map((cell) => h("td", {}, cell)),
      h(
        "td",
        {},
        h("button", { type: "button", "aria-label": label, onClick: () => edit(quota) }, "Change"),
        " ",
        h(sure, { text: "Remove", name, act: () => change(placeOf(quota), { method: "DELETE" }) }),
      ),
    );
  });
  const names = ["Prefix", "Database", "Size", "Keys", "When full"];
  return card(
    "All quotas",
    rows.length === 0
      ? h("p", { class: "empty" }, "There are no quotas.")
      : scrollingTable({ names, hasActs: true }, rows),
  );
}

function usageText(
  format: (amount: number) => string,
  used: number,
  max: number | undefined,
  warn: number | undefined,
): string {
  const limit = max === undefined ? "" : ` of ${format(max)}`;
  return format(used) + limit + (warn === undefined ? "" : `, warns above ${format(warn)}`);
}

interface FormProps {
  readonly edited: QuotaInfo | undefined;
  readonly change: Change;
  readonly refuse: (refusal: Refused) => void;
}

function quotaForm({ edited, change, refuse }: FormProps): ComponentChild {
  const [evict, setEvict] = useState<string>(edited?.evict ?? "");
  const [taken, setTaken] = useState<string>();
  // A PUT also drops the limits that the form leaves empty, so the user must know of the old quota.
  const set = async (place: Place, body: string): Promise<void> => {
    const path = pathOf(place);
    const isHere = (quota: QuotaInfo): boolean => pathOf(placeOf(quota)) === path;
    const isKnown = taken === path || (edited !== undefined && isHere(edited));
    const others = isKnown ? [] : await read();
    setTaken(undefined);
    if ("kind" in others) refuse(others);
    else if (others.some(isHere)) setTaken(path);
    else await change(place, { method: "PUT", body });
  };
  const onSubmit = (event: SubmitEvent & { readonly currentTarget: HTMLFormElement }): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    const limits = LIMITS.filter(([name]) => form.get(name) !== "");
    const numbers = Object.fromEntries(limits.map(([name]) => [name, Number(form.get(name))]));
    const body = JSON.stringify(evict === "" ? numbers : { ...numbers, evict });
    const place = { db: Number(form.get("db")), prefix: typed(String(form.get("prefix"))) };
    void set(place, body);
  };
  const number = (name: string, title: string, value: number | undefined, min: number) =>
    h(
      "label",
      {},
      title,
      h("input", { name, type: "number", min, defaultValue: `${value ?? ""}` }),
    );
  const onChange = (event: { readonly currentTarget: HTMLSelectElement }): void =>
    setEvict(event.currentTarget.value);
  const action = taken === undefined ? "Set the quota" : "Replace the quota";
  const options = WHEN_FULL.map(([value, text]) => h("option", { value }, text));
  return card(
    "Set a quota",
    h(
      "form",
      { class: "quota-form", onSubmit, onChange: () => setTaken(undefined) },
      h(
        "label",
        {},
        "Prefix",
        h("input", { name: "prefix", defaultValue: shownText(edited?.prefix ?? "") }),
      ),
      number("db", "Database", edited?.db ?? 0, 0),
      LIMITS.map(([name, title]) => number(name, title, edited?.[name], 1)),
      h("label", {}, "When full", h("select", { value: evict, onChange }, options)),
      evict !== "" &&
        h(
          "p",
          { class: "note" },
          "Keys beyond the limits are deleted at once. An empty prefix stands for the whole database.",
        ),
      taken &&
        h(
          "p",
          { class: "note", role: "alert" },
          "This prefix has a quota already. Nothing was written.",
        ),
      h("button", { type: "submit" }, evict === "" ? action : `${action} and evict`),
    ),
  );
}
