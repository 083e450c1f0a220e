/** Shows keys in folders, and next to them the selected key or the form for a new one. */
import { type ComponentChild, h } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { type ByteString, shown, typed } from "../bytes.ts";
import { onText } from "../controls.ts";
import { draftsOf } from "../drafts.ts";
import { useInSight } from "../opening.ts";
import { keysHash, shownDatabase, watchHash } from "../route.ts";
import { editor } from "./editor.ts";
import { ttlField } from "./expiry.ts";
import { keyList } from "./key-list.ts";
import { ABSENT } from "./key-state.ts";
import { keyView } from "./key-view.ts";
import type { Search } from "./search.ts";

interface KeysProps {
  readonly search: Search;
  readonly target: ByteString | undefined;
}

export function keysView({ search, target }: KeysProps): ComponentChild {
  // Each press of "New key" brings its form into sight; 0 while that is closed.
  const [presses, setPresses] = useState(0);
  useLayoutEffect(() => {
    if (target !== undefined) setPresses(0);
  }, [target]);
  return h(
    "div",
    { class: "view" },
    h(
      "header",
      { class: "heading" },
      h("h1", {}, "Keys"),
      shownDatabase() === 0 && h("a", { href: watchHash(search) }, "Watch these"),
      h(
        "button",
        { type: "button", class: "main", onClick: () => setPresses(presses + 1) },
        "New key",
      ),
    ),
    h(
      "div",
      { class: "browser" },
      h(keyList, { search, selected: target }),
      h("div", { class: "beside" }, beside()),
    ),
  );

  function beside(): ComponentChild {
    if (presses > 0) return h(newKey, { search, presses, close: () => setPresses(0) });
    if (target !== undefined) return h(keyView, { target, key: target });
    const words = "Choose a key to view or edit its value, or to see its history.";
    return h("p", { class: "card empty" }, words);
  }
}

const KEY_BYTES_MAX = 16 * 1_024;
/** The draft of the value needs a name, and no key has this one. */
const NO_KEY = "";

const useNewKeyDraft = draftsOf<{ readonly name?: string; readonly ttl?: string }>(() => true);

interface NewProps {
  readonly search: Search;
  readonly presses: number;
  readonly close: () => void;
}

function newKey({ search, presses, close }: NewProps): ComponentChild {
  const [{ name = shown(search.prefix), ttl = "" } = {}, setDraft] = useNewKeyDraft();
  const key = typed(name);
  const isValid = key.length > 0 && key.length <= KEY_BYTES_MAX;
  const cancelled = (): void => {
    setDraft(() => undefined);
    close();
  };
  const written = (): void => {
    cancelled();
    location.hash = keysHash(search, key);
  };
  const onInput = onText((text) => setDraft(() => ({ name: text, ttl })));
  const field = { id: "new-key", class: "mono", value: name, onInput, autocomplete: "off" };
  return h(
    "section",
    { class: "card record", "aria-labelledby": "new", ref: useInSight(presses) },
    h("header", {}, h("h2", { id: "new" }, "New key")),
    h("p", { class: "name" }, h("label", { for: "new-key" }, "Key"), h("input", field)),
    h("p", { class: "hint" }, "Bytes that are not text are typed as \\xHH."),
    h(
      "p",
      { class: "choice" },
      ttlField(ttl, (text) => setDraft(() => ({ name, ttl: text })), false),
      h("span", { class: "note" }, "Without a time, the key stays."),
    ),
    h(editor, {
      target: isValid ? key : undefined,
      draftName: NO_KEY,
      present: ABSENT,
      ttl: ttl.trim() === "" ? null : ttl,
      written,
      cancelled,
      // A conflict belongs to one name.
      key,
    }),
  );
}
