/**
 * Shows the holders of locks and leases, and can release them. A holder only notices this when it
 * writes, so the page asks for a confirmation.
 */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { LeaseState, LockState } from "../../clients/contract.ts";
import { call, isRefused, jsonOf, refusalIn } from "./api.ts";
import { escaped, keyOf, shownText } from "./bytes.ts";
import { leaseEnding } from "./lease-ending.ts";
import { failedRead } from "./outcome.ts";
import { type Reading, useLive } from "./reading.ts";
import { sure } from "./sure.ts";
import { scrollingTable } from "./table.ts";
import { duration, grouped } from "./words.ts";
import { useWrite } from "./writing.ts";

const LIMIT = 1_000;

interface Listed<Item> {
  readonly items: readonly Item[];
  readonly more: boolean;
}

/** A token may have the right to only one of the lists, so each is read by itself. */
function useListed<Item>(name: "locks" | "leases"): Reading<Listed<Item>> {
  type Page = Record<typeof name, readonly Item[]> & { readonly more: boolean };
  return useLive(async () => {
    const page = await jsonOf<Page>(call(`v1/${name}?limit=${LIMIT}`));
    return isRefused(page) ? page : { items: page[name], more: page.more };
  }, []);
}

export function locksView(): ComponentChild {
  const locks = useListed<LockState>("locks");
  const leases = useListed<LeaseState>("leases");
  const writer = useWrite();
  const [asked, ask] = useState<number>();
  const close = (): void => ask((now) => (now === asked ? undefined : now));
  const end = (path: string): void =>
    writer.send(() => refusalIn(call(path, { method: "DELETE" })));
  return h(
    "div",
    { class: "view" },
    h("h1", {}, "Leases and locks"),
    writer.outcome(),
    asked !== undefined && h(leaseEnding, { id: asked, close, key: asked }),
    tables(locks, leases, end, ask),
  );
}

function tables(
  locks: Reading<Listed<LockState>>,
  leases: Reading<Listed<LeaseState>>,
  end: (path: string) => void,
  ask: (id: number) => void,
) {
  const lockRows = locks.data?.items.map(({ name, owner, token, expiresInMs, waiting }) =>
    row(
      shownText(name),
      [shownText(owner), grouped(token), duration(expiresInMs), grouped(waiting)],
      h(sure, {
        text: "Take it away",
        name: shownText(name),
        act: () => end(`v1/locks/${escaped(keyOf({ key: name }))}?token=${token}`),
      }),
    ),
  );
  const leaseRows = leases.data?.items.map(({ id, ttlMs, expiresInMs }) => {
    const text = "End it with its keys";
    const attributes = { class: "danger", "aria-label": `${text}: ${id}`, onClick: () => ask(id) };
    return row(String(id), [duration(ttlMs), duration(expiresInMs)], h("button", attributes, text));
  });
  return [
    table("Locks", locks, ["Name", "Holder", "Token", "Ends in", "Waiting"], lockRows),
    table("Leases", leases, ["Id", "Lives for", "Ends in"], leaseRows),
  ];
}

function row(name: string, cells: readonly string[], button: ComponentChild): ComponentChild {
  return h(
    "tr",
    { key: name },
    h("th", { scope: "row" }, name),
    cells.map((cell) => h("td", {}, cell)),
    h("td", {}, button),
  );
}

function table(
  title: string,
  { data, refused }: Pick<Reading<Listed<unknown>>, "data" | "refused">,
  names: readonly string[],
  rows: readonly ComponentChild[] | undefined,
) {
  return h(
    "section",
    { class: "card", "aria-label": title },
    h("header", {}, h("h2", {}, title)),
    failedRead(refused),
    rows?.length === 0
      ? h("p", { class: "empty" }, `There are no ${title.toLowerCase()}.`)
      : rows && scrollingTable({ names, hasActs: true }, rows),
    data?.more && h("p", { class: "hint last" }, `Only the first ${grouped(LIMIT)} are shown.`),
  );
}
