/**
 * Shows the holders of locks and leases, and can release them. A holder only notices this when it
 * writes, so the page asks for a confirmation.
 */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { LeaseState, LockState } from "../../clients/contract.ts";
import { call, type Refused, refusalIn } from "./api.ts";
import { escaped, keyOf, shownText } from "./bytes.ts";
import { leaseEnding } from "./lease-ending.ts";
import { failedRead } from "./outcome.ts";
import { useLive } from "./reading.ts";
import { sure } from "./sure.ts";
import { scrollingTable } from "./table.ts";
import { duration, grouped } from "./words.ts";
import { useWrite } from "./writing.ts";

const LIMIT = 1_000;

interface Held {
  readonly locks: readonly LockState[];
  readonly leases: readonly LeaseState[];
  readonly more: boolean;
}

async function read(): Promise<Held | Refused> {
  const answers = await Promise.all([
    call(`v1/locks?limit=${LIMIT}`),
    call(`v1/leases?limit=${LIMIT}`),
  ]);
  const [locks, leases] = answers;
  if (locks.kind === "refused") return locks;
  if (leases.kind === "refused") return leases;
  const held = await locks.response.json();
  const alive = await leases.response.json();
  return { locks: held.locks, leases: alive.leases, more: held.more || alive.more };
}

export function locksView(): ComponentChild {
  const { data: held, refused } = useLive(read, []);
  const writer = useWrite();
  const [asked, ask] = useState<number>();
  const close = (): void => ask((now) => (now === asked ? undefined : now));
  const end = (path: string): void =>
    writer.send(() => refusalIn(call(path, { method: "DELETE" })));
  return h(
    "div",
    { class: "view" },
    h("h1", {}, "Leases and locks"),
    failedRead(refused),
    writer.outcome(),
    asked !== undefined && h(leaseEnding, { id: asked, close, key: asked }),
    held && tables(held, end, ask),
  );
}

function tables(
  { locks, leases, more }: Held,
  end: (path: string) => void,
  ask: (id: number) => void,
) {
  const lockRows = locks.map(({ name, owner, token, expiresInMs, waiting }) =>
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
  const leaseRows = leases.map(({ id, ttlMs, expiresInMs }) => {
    const text = "End it with its keys";
    const attributes = { class: "danger", "aria-label": `${text}: ${id}`, onClick: () => ask(id) };
    return row(String(id), [duration(ttlMs), duration(expiresInMs)], h("button", attributes, text));
  });
  return [
    table("Locks", ["Name", "Holder", "Token", "Ends in", "Waiting"], lockRows),
    table("Leases", ["Id", "Lives for", "Ends in"], leaseRows),
    more && h("p", { class: "note" }, `Only the first ${grouped(LIMIT)} are shown.`),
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

function table(title: string, names: readonly string[], rows: readonly ComponentChild[]) {
  return h(
    "section",
    { class: "card", "aria-label": title },
    h("header", {}, h("h2", {}, title)),
    rows.length === 0
      ? h("p", { class: "empty" }, `There are no ${title.toLowerCase()}.`)
      : scrollingTable({ names, hasActs: true }, rows),
  );
}
