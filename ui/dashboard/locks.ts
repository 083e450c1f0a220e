/**
 * Shows the holders of locks and leases, and can release them. A holder only notices this when it
 * writes, so the page asks for a confirmation.
 */
import { type ComponentChild, h } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { LeaseState, LockState } from "../../clients/contract.ts";
import { call, outcomeText, type Refused } from "./api.ts";
import { escaped, keyOf, shownText } from "./bytes.ts";
import { everySeen } from "./seen.ts";
import { type Act, sure } from "./sure.ts";
import { scrollingTable } from "./table.ts";
import { duration, grouped } from "./words.ts";

const EVERY_MS = 2_000;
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
  const [held, setHeld] = useState<Held | Refused>();
  const [refused, setRefused] = useState<Refused>();
  const look = (): void => void read().then(setHeld);
  useEffect(() => {
    look();
    return everySeen(EVERY_MS, look);
  }, []);
  const end = async (path: string): Promise<void> => {
    const answer = await call(path, { method: "DELETE" });
    setRefused(answer.kind === "refused" ? answer : undefined);
    look();
  };
  const problem = refused ?? (held !== undefined && "kind" in held ? held : undefined);
  return h(
    "div",
    { class: "view" },
    h("h1", {}, "Leases and locks"),
    problem && h("p", { class: "banner", role: "alert" }, outcomeText(problem)),
    held !== undefined && "locks" in held && tables(held, end),
  );
}

function tables({ locks, leases, more }: Held, end: (path: string) => Promise<void>) {
  const lockRows = locks.map(({ name, owner, token, expiresInMs, waiting }) =>
    row(
      shownText(name),
      [shownText(owner), grouped(token), duration(expiresInMs), grouped(waiting)],
      {
        text: "Take it away",
        act: () => end(`v1/locks/${escaped(keyOf({ key: name }))}?token=${token}`),
      },
    ),
  );
  const leaseRows = leases.map(({ id, ttlMs, expiresInMs }) =>
    row(String(id), [duration(ttlMs), duration(expiresInMs)], {
      text: "End it with its keys",
      act: () => end(`v1/leases/${id}`),
    }),
  );
  return [
    table("Locks", ["Name", "Holder", "Token", "Ends in", "Waiting"], lockRows),
    table("Leases", ["Id", "Lives for", "Ends in"], leaseRows),
    more && h("p", { class: "note" }, `Only the first ${grouped(LIMIT)} are shown.`),
  ];
}

function row(name: string, cells: readonly string[], { text, act }: Act): ComponentChild {
  return h(
    "tr",
    { key: name },
    h("th", { scope: "row" }, name),
    cells.map((cell) => h("td", {}, cell)),
    h("td", {}, h(sure, { text, act, name })),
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
