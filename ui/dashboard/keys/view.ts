/** Shows keys in folders, and next to them the selected key. */
import { type ComponentChild, h } from "preact";
import { useEffect, useState } from "preact/hooks";
import { type ByteString, shown, typed } from "../bytes.ts";
import { keysHash, shownDatabase, watchHash } from "../route.ts";
import { collectionView } from "./collection-view.ts";
import { editor } from "./editor.ts";
import { describe } from "./elements.ts";
import { keyList } from "./key-list.ts";
import { recordView } from "./record-view.ts";
import type { Search } from "./search.ts";

interface KeysProps {
  readonly search: Search;
  readonly target: ByteString | undefined;
}

export function keysView({ search, target }: KeysProps): ComponentChild {
  const { prefix } = search;
  const [version, setVersion] = useState(0);
  const [isNew, setNew] = useState(false);
  const changed = (): void => setVersion(version + 1);
  return h(
    "div",
    { class: "view" },
    h(
      "header",
      { class: "heading" },
      h("h1", {}, "Keys"),
      shownDatabase() === 0 &&
        search.parts.length === 0 &&
        h("a", { href: watchHash(prefix) }, "Watch these"),
      h("button", { type: "button", class: "main", onClick: () => setNew(!isNew) }, "New key"),
    ),
    h(
      "div",
      { class: "browser" },
      h(keyList, { search, selected: target, version }),
      h("div", { class: "beside" }, beside()),
    ),
  );

  function beside(): ComponentChild {
    if (isNew) {
      const made = (key: ByteString): void => {
        setNew(false);
        changed();
        location.hash = keysHash(search, key);
      };
      return h(newKey, { prefix, made });
    }
    if (target !== undefined) return h(keyView, { target, changed, key: target });
    const words = "Choose a key to view or edit its value, or to see its history.";
    return h("p", { class: "card empty" }, words);
  }
}

/** A key that does not exist may have a history, which the view of a value shows. */
function keyView(props: {
  readonly target: ByteString;
  readonly changed: () => void;
}): ComponentChild {
  const [isCollection, setCollection] = useState<boolean>();
  useEffect(() => {
    void describe(props.target).then((about) => setCollection(about?.length !== undefined));
  }, [props.target]);
  return isCollection !== undefined && h(isCollection ? collectionView : recordView, props);
}

const KEY_BYTES_MAX = 16 * 1_024;

interface NewProps {
  readonly prefix: ByteString;
  readonly made: (key: ByteString) => void;
}

function newKey({ prefix, made }: NewProps): ComponentChild {
  const [name, setName] = useState(shown(prefix));
  const key = typed(name);
  const isValid = key.length > 0 && key.length <= KEY_BYTES_MAX;
  const onInput = (event: Event): void => {
    if (event.currentTarget instanceof HTMLInputElement) setName(event.currentTarget.value);
  };
  const field = { id: "new-key", class: "mono", value: name, onInput, autocomplete: "off" };
  return h(
    "section",
    { class: "card record", "aria-labelledby": "new" },
    h("header", {}, h("h2", { id: "new" }, "New key")),
    h("p", { class: "name" }, h("label", { for: "new-key" }, "Key"), h("input", field)),
    h("p", { class: "hint" }, "Bytes that are not text are typed as \\xHH."),
    h(editor, { target: isValid ? key : undefined, value: undefined, done: () => made(key) }),
  );
}
