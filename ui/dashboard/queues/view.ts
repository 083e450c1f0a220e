/** Shows all queues of a database with their counts. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { QueueListPage } from "../../../clients/contract.ts";
import { type ByteString, keyOf, shown, typed } from "../bytes.ts";
import { databaseChoice, onText, pager } from "../controls.ts";
import { failedRead } from "../outcome.ts";
import { useLive } from "../reading.ts";
import { queuesHash } from "../route.ts";
import { readQueues } from "./calls.ts";
import { countsView } from "./counts.ts";

export function queuesView(): ComponentChild {
  const [text, setText] = useState("");
  const [after, setAfter] = useState<ByteString>();
  const prefix = typed(text);
  const { data: page, refused } = useLive(() => readQueues(prefix, after), [prefix, after]);
  const onInput = onText((given) => {
    setText(given);
    setAfter(undefined);
  });
  const field = { value: text, placeholder: "Name begins with", "aria-label": "Name begins with" };
  return h(
    "div",
    { class: "view" },
    h(
      "header",
      { class: "heading" },
      h("h1", {}, "Queues"),
      databaseChoice((db) => queuesHash("", db)),
    ),
    h("div", { class: "jump" }, h("input", { ...field, onInput })),
    failedRead(refused),
    page && listOf(page, prefix, after, setAfter),
  );
}

function listOf(
  { queues, more }: QueueListPage,
  prefix: ByteString,
  after: ByteString | undefined,
  setAfter: (after: ByteString | undefined) => void,
): ComponentChild {
  const rows = queues.map((queue) => {
    const name = keyOf(queue);
    const link = h("a", { class: "mono", href: queuesHash(name) }, shown(name));
    return h("li", { key: name }, link, h(countsView, { counts: queue }));
  });
  const last = queues.at(-1);
  const start = prefix !== "" && h("a", { href: queuesHash(prefix) }, `Start ${shown(prefix)}`);
  return h(
    "section",
    { class: "card", "aria-label": "All queues" },
    rows.length === 0
      ? h(
          "p",
          { class: "empty" },
          "No queues here. The first job or schedule creates a queue. ",
          start,
        )
      : h("ul", { class: "queues" }, rows),
    pager(after, more && last !== undefined ? keyOf(last) : undefined, setAfter),
  );
}
