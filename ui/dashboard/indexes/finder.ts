/**
 * Finds keys by the fields of an index. A query counts as a use of its keys, which delays their
 * eviction, so it is only repeated when the user asks.
 */
import { type ComponentChild, h } from "preact";
import type { IndexInfo, IndexValue, KeyRecord } from "../../../clients/contract.ts";
import { call, isRefused, parseExactly, type Refused } from "../api.ts";
import { escaped, keyOf, shown, shownText } from "../bytes.ts";
import { onText, pager } from "../controls.ts";
import { draftsOf } from "../drafts.ts";
import { labelled } from "../labels.ts";
import { useInSight } from "../opening.ts";
import { failedRead } from "../outcome.ts";
import { useLive } from "../reading.ts";
import { keysHash, shownDatabase } from "../route.ts";
import { counted, grouped } from "../words.ts";

const PAGE_ITEMS = 50;
const SHOWN_CHARACTERS = 400;
const LABELS = { start: "From", end: "Before" } as const;
const TYPES = 'Type a text in quotes if it looks like a number, true, false or null: "42".';

interface Query {
  readonly equal: readonly IndexValue[];
  readonly start: IndexValue | undefined;
  readonly end: IndexValue | undefined;
}

/** It stays while the user looks at one of the keys. */
interface Form {
  readonly equal: readonly string[];
  readonly start: string;
  readonly end: string;
  /** Each press of the button makes a new one. */
  readonly asked?: Query;
  readonly cursor?: string | undefined;
}

const BLANK: Form = { equal: [], start: "", end: "" };
const useForm = draftsOf<Form>(() => false);

export function finder({ index }: { readonly index: IndexInfo }): ComponentChild {
  const { name, on } = index;
  const [form = BLANK, setForm] = useForm(JSON.stringify([name, on]));
  const edit = (part: Partial<Form>): void => setForm((now = BLANK) => ({ ...now, ...part }));
  // An index serves values for its first fields, and a range for the next one.
  const next = [...on.map((_, at) => form.equal[at] ?? ""), ""].indexOf("");
  const ranged = on[next];
  const field = (label: string, value: string, take: (text: string) => void, disabled = false) =>
    h("label", {}, label, h("input", { class: "mono", value, disabled, onInput: onText(take) }));
  const equals = on.map((each, at) => {
    const take = (text: string): void =>
      edit({ equal: on.map((_, other) => (other === at ? text : (form.equal[other] ?? ""))) });
    return field(shownText(each), at > next ? "" : (form.equal[at] ?? ""), take, at > next);
  });
  const bound = (text: string) => (ranged === undefined || text === "" ? undefined : valueIn(text));
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const equal = form.equal.slice(0, next).map(valueIn);
    edit({ asked: { equal, start: bound(form.start), end: bound(form.end) }, cursor: undefined });
  };
  const title = `Find keys by ${shownText(name)}`;
  const { asked, cursor } = form;
  return h(
    "section",
    { class: "card finder", "aria-label": title, ref: useInSight() },
    h("header", {}, h("h2", {}, title)),
    h(
      "form",
      { class: "quota-form", onSubmit },
      equals,
      ranged !== undefined &&
        (["start", "end"] as const).map((end) =>
          field(`${LABELS[end]} (${shownText(ranged)})`, form[end], (text) =>
            edit({ [end]: text }),
          ),
        ),
      h("button", { class: "main" }, "Find"),
      h("p", { class: "note" }, TYPES),
    ),
    asked && h(found, { index, asked, cursor, go: (to) => edit({ cursor: to }), key: asked }),
  );
}

function valueIn(text: string): IndexValue {
  try {
    const value: IndexValue | object = JSON.parse(text);
    // JSON has no infinite number, and would send null instead.
    if (typeof value === "number") return Number.isFinite(value) ? value : text;
    return typeof value !== "object" || value === null ? value : text;
  } catch {
    return text;
  }
}

interface FoundProps {
  readonly index: IndexInfo;
  readonly asked: Query;
  readonly cursor: string | undefined;
  readonly go: (cursor: string | undefined) => void;
}

interface Page {
  readonly items: readonly KeyRecord[];
  readonly revision: number;
  readonly cursor?: string;
}

function found({ index, asked, cursor, go }: FoundProps): ComponentChild {
  const { data: page, refused } = useLive<Page>(
    async (last) => last ?? query(index, { ...asked, cursor, limit: PAGE_ITEMS }),
    [cursor],
  );
  const { data: total } = useLive<{ readonly count: number }>(
    async (last) => last ?? query(index, { ...asked, count: true }),
    [],
  );
  const folder = keyOf({ key: index.prefix });
  const items = page?.items.map((item) => {
    const key = keyOf(item);
    const value = String(item.value);
    const link = h("a", { class: "mono", href: keysHash(folder, key) }, shown(key));
    const cut = value.length > SHOWN_CHARACTERS ? "…" : "";
    return h("li", { key }, link, h("pre", { tabIndex: 0 }, value.slice(0, SHOWN_CHARACTERS), cut));
  });
  const summary =
    page &&
    total &&
    `${counted(total.count, "key")} found, as of revision ${grouped(page.revision)}.`;
  return [
    failedRead(refused && labelled(refused, LABELS)),
    h("p", { class: "choice note", role: "status" }, summary),
    h("ul", { class: "jobs" }, items),
    pager(cursor, page?.cursor, go),
  ];
}

async function query<Answer>({ name }: IndexInfo, wanted: object): Promise<Answer | Refused> {
  const path = `v1/indexes/${escaped(keyOf({ key: name }))}/query?db=${shownDatabase()}`;
  const answer = await call(path, { method: "POST", body: JSON.stringify(wanted) });
  return isRefused(answer) ? answer : parseExactly<Answer>(await answer.response.text());
}
