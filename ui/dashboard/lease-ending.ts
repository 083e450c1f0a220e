/**
 * Ends a lease after it has shown its keys. The API has no condition for that, so the page reads
 * the keys again right before the write, and asks again if there is a new one.
 */
import { type ComponentChild, h } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { call, isRefused, jsonOf, type Refused, refusalIn } from "./api.ts";
import { keyOf, shown } from "./bytes.ts";
import { useDismissal } from "./opening.ts";
import { failedRead } from "./outcome.ts";
import { useLive } from "./reading.ts";
import { counted, grouped } from "./words.ts";
import { type Change, OUTDATED, useWrite } from "./writing.ts";

const SHOWN_MAX = 100;
const UNLISTED = "Keys in other databases than 0, or that you may not read, are deleted unlisted.";

/** The names of the keys, as they are shown. */
type Keys = readonly string[];

interface EndingProps {
  readonly id: number;
  readonly close: () => void;
}

export function leaseEnding({ id, close }: EndingProps): ComponentChild {
  // The list must not change between the user's look and the click.
  const { data: seen, refused } = useLive<Keys>(async (last) => last ?? readKeys(id), [id]);
  const writer = useWrite<Keys>();
  const card = useRef<HTMLElement>(null);
  // The button that has opened it may be far below, in a long table.
  useEffect(() => card.current?.focus(), []);
  useDismissal(card, writer.at === "sending" ? undefined : close);
  const confirmation = (keys: Keys): ComponentChild => {
    const onClick = (): void => writer.run({ ...ending(id, keys), done: close });
    const attributes = { class: "danger", "aria-label": `Yes, do it: ${id}`, onClick };
    return h("button", { ...attributes, disabled: writer.at === "sending" }, "Yes, do it");
  };
  const title = `End lease ${id}`;
  return h(
    "section",
    { class: "card ending", "aria-label": title, tabIndex: -1, ref: card },
    h("header", {}, h("h2", {}, title)),
    failedRead(refused),
    writer.outcome(),
    writer.at !== "conflict" && [
      seen && keyList(seen),
      h(
        "p",
        { class: "choice" },
        h("button", { onClick: close }, "Keep it"),
        seen && confirmation(seen),
      ),
    ],
  );
}

function keyList(keys: Keys): ComponentChild {
  const left = keys.length - SHOWN_MAX;
  return [
    h("p", { class: "choice" }, h("b", {}, `It has ${counted(keys.length, "key")}.`), UNLISTED),
    keys.length > 0 &&
      h(
        "pre",
        { class: "value", tabIndex: 0 },
        keys.slice(0, SHOWN_MAX).join("\n"),
        left > 0 && `\n… and ${grouped(left)} more`,
      ),
  ];
}

async function readKeys(id: number): Promise<Keys | Refused> {
  type Leased = { readonly keys: readonly Parameters<typeof keyOf>[0][] };
  const lease = await jsonOf<Leased>(call(`v1/leases/${id}`));
  return isRefused(lease)
    ? lease
    : lease.keys.map((key) => shown(keyOf(key))).sort((one, other) => one.localeCompare(other));
}

function ending(id: number, seen: Keys): Change<Keys> {
  return {
    seen,
    read: () => readKeys(id),
    write: async (state) => {
      const present = await readKeys(id);
      if (isRefused(present)) return { ...present, outcome: "not_applied" };
      const known = new Set(state);
      if (present.some((key) => !known.has(key))) return OUTDATED;
      return refusalIn(call(`v1/leases/${id}`, { method: "DELETE" }));
    },
    explain: (present) => ({
      text: "Someone has attached a key to the lease.",
      seen: seen.join("\n"),
      present: present.join("\n"),
      insist: `End it with ${counted(present.length, "key")}`,
    }),
  };
}
