/** Shows the quotas, and how well those that evict work as a cache. */
import { type ComponentChild, h } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import type { ClusterResponse, QuotaInfo } from "../../../clients/contract.ts";
import { shown } from "../bytes.ts";
import type { World } from "../model.ts";
import { failedRead } from "../outcome.ts";
import { useLive } from "../reading.ts";
import { sure } from "../sure.ts";
import { scrollingTable } from "../table.ts";
import { bytesText, grouped } from "../words.ts";
import { useWrite } from "../writing.ts";
import {
  pathOf,
  placeOf,
  type QuotaState,
  quotaRemoval,
  readQuotas,
  whenFullText,
} from "./change.ts";
import { isTyped, quotaForm, useQuotaDraft } from "./form.ts";

export function quotasView({ world }: { readonly world: World }): ComponentChild {
  const { data: quotas, refused } = useLive(readQuotas, []);
  const [draft, setDraft] = useQuotaDraft();
  const writer = useWrite<QuotaState>();
  const remove = (seen: QuotaInfo): void => writer.run(quotaRemoval(seen));
  const [wanted, setWanted] = useState<QuotaInfo>();
  const hasText = draft !== undefined && isTyped(draft);
  const open = (seen: QuotaInfo): void => {
    setDraft(() => ({ form: Symbol(), seen, typed: {} }));
    setWanted(undefined);
  };
  const edit = (seen: QuotaInfo): void => {
    if (hasText) setWanted(seen);
    else open(seen);
    document.querySelector(".quota-form")?.scrollIntoView({ block: "nearest" });
  };
  // The question ends with the draft, and must not come back with the next one.
  useLayoutEffect(() => setWanted(undefined), [hasText]);
  return h(
    "div",
    { class: "view" },
    h("h1", {}, "Quotas"),
    failedRead(refused),
    writer.outcome(),
    world.cluster && cacheCard(world.cluster),
    quotas && quotaCard(quotas, remove, edit),
    card(
      draft?.seen ? "Change a quota" : "Set a quota",
      wanted &&
        draftQuestion(
          wanted,
          () => setWanted(undefined),
          () => open(wanted),
        ),
      h(quotaForm, { key: draft?.form }),
    ),
  );
}

function draftQuestion(wanted: QuotaInfo, keep: () => void, discard: () => void): ComponentChild {
  const text = `This form has a draft. Discard it to change ${nameOf(wanted)}?`;
  return h(
    "div",
    {},
    h("p", { class: "banner", role: "alert" }, text),
    h(
      "p",
      { class: "choice" },
      h("button", { type: "button", onClick: keep }, "Keep my draft"),
      h("button", { type: "button", class: "danger", onClick: discard }, "Discard my draft"),
    ),
  );
}

function nameOf(quota: QuotaInfo): string {
  return shown(placeOf(quota).prefix) || "(all keys)";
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
  remove: (quota: QuotaInfo) => void,
  edit: (quota: QuotaInfo) => void,
): ComponentChild {
  const rows = quotas.map((quota) => {
    const { db = 0, bytes, bytesMax, keys, keysMax, warned } = quota;
    const name = nameOf(quota);
    const cells = [
      String(db),
      usageText(bytesText, bytes, bytesMax, quota.bytesWarn),
      usageText(grouped, keys, keysMax, quota.keysWarn),
      (bytesMax ?? keysMax) === undefined ? "Never full" : whenFullText(quota),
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
        h(sure, { text: "Remove", name, act: () => remove(quota) }),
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
