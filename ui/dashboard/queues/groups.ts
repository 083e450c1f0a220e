/** Shows the groups of a queue and why they wait, and lets the user limit, pause or cancel one. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { ListedGroup } from "../../../clients/contract.ts";
import { isRefused, type Refused } from "../api.ts";
import { type ByteString, keyOf, shown, typed } from "../bytes.ts";
import { onText, pager } from "../controls.ts";
import { massDeletion } from "../mass-deletion.ts";
import { failedRead } from "../outcome.ts";
import { useLive } from "../reading.ts";
import { grouped } from "../words.ts";
import { cancelGroup, readGroups } from "./calls.ts";
import { reasonView } from "./counts.ts";
import { controlsView } from "./limits.ts";
import { useDraftedGroups } from "./limits-form.ts";

const NONE = "No group has jobs, limits or a pause. Type a name to limit or pause that group.";

export function groupsView({ name }: { readonly name: ByteString }): ComponentChild {
  const [text, setText] = useState("");
  const [cursor, setCursor] = useState<string>();
  const [asked, setAsked] = useState<readonly ByteString[]>([]);
  const drafted = [...useDraftedGroups(name), ...asked];
  const from = typed(text);
  const named = cursor === undefined && from !== "" ? [from] : [];
  const { data: page, refused } = useLive(
    () => readWith(name, cursor === undefined ? { from } : { cursor }, [...named, ...drafted]),
    [text, cursor, JSON.stringify(drafted)],
  );
  const onInput = onText((given) => {
    setText(given);
    setCursor(undefined);
  });
  const field = { value: text, placeholder: "From the name", "aria-label": "From the name" };
  // A form stays even if an answer comes that was asked for before it opened.
  const groups = new Map([
    ...drafted.map((group) => [group, IDLE] as const),
    ...(page?.groups ?? []),
  ]);
  const items = [...groups]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([group, listed]) =>
      groupItem(name, group, listed, {
        isOpen: asked.includes(group),
        onToggle: (isOpen) =>
          setAsked((all) => (isOpen ? [...all, group] : all.filter((each) => each !== group))),
      }),
    );
  return h(
    "section",
    { class: "card", "aria-label": "Groups" },
    h("header", {}, h("h2", {}, "Groups"), h("input", { ...field, onInput })),
    failedRead(refused),
    items.length === 0
      ? page &&
          h("p", { class: "hint last" }, cursor === undefined ? NONE : "No groups on this page.")
      : h("ul", { class: "jobs" }, items),
    pager(cursor, page?.cursor, setCursor),
  );
}

type Figures = Omit<ListedGroup, "group">;

/** The API does not list a group without jobs, limits and a pause. */
const IDLE: Figures = { waiting: 0, delayed: 0, claimed: 0 };

interface Groups {
  readonly groups: ReadonlyMap<ByteString, Figures>;
  readonly cursor: string | undefined;
}

/** Reads a page, and the `wanted` groups, whether they are on that page, on another or idle. */
async function readWith(
  name: ByteString,
  place: Parameters<typeof readGroups>[1],
  wanted: readonly ByteString[],
): Promise<Groups | Refused> {
  const page = await readGroups(name, place);
  if (isRefused(page)) return page;
  const nameOf = ({ group }: ListedGroup): ByteString => keyOf({ key: group });
  const groups = new Map<ByteString, Figures>(page.groups.map((each) => [nameOf(each), each]));
  for (const group of wanted.filter((each) => !groups.has(each))) {
    const own = await readGroups(name, { from: group }, 1);
    if (isRefused(own)) return own;
    groups.set(group, own.groups.find((each) => nameOf(each) === group) ?? IDLE);
  }
  return { groups, cursor: page.cursor };
}

/** The form that cancels the jobs of a group. */
interface Question {
  readonly isOpen: boolean;
  readonly onToggle: (isOpen: boolean) => void;
}

function groupItem(
  name: ByteString,
  group: ByteString,
  listed: Figures,
  { isOpen, onToggle }: Question,
): ComponentChild {
  const { waiting, delayed, claimed, paused, limits = {} } = listed;
  const jobs = `${grouped(waiting)} waiting, ${grouped(delayed)} delayed, ${grouped(claimed)} claimed`;
  const cancelling =
    (listed !== IDLE || isOpen) &&
    h(massDeletion, {
      onToggle,
      text: "Cancel its jobs…",
      name: shown(group),
      count: async () => "This deletes all jobs of the group, also running ones.",
      remove: (tell) => cancelGroup({ name, group }, tell),
    });
  const title = shown(group) || "(no group)";
  return h(
    "li",
    { key: group, "aria-label": title },
    h("div", { class: "about" }, h("b", { class: "mono" }, title), h("span", {}, jobs)),
    reasonView(listed),
    group !== "" &&
      h(controlsView, { target: { name, group }, limits, isPaused: paused === true }, cancelling),
  );
}
