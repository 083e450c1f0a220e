/**
 * The API page: shows /openapi.json of its node. `/` searches for a call, and `D` changes between
 * light and dark.
 */
import { type Child, element, prose } from "../element.ts";
import { changeTheme, restoreTheme } from "../theme.ts";
import { curlOf, exampleOf } from "./example.ts";
import type { ApiDocument, Content, Operation, Parameter } from "./open-api.ts";
import { SchemaView } from "./schema-view.ts";
import { tryIt } from "./try-it.ts";

interface Call {
  readonly method: string;
  readonly path: string;
  readonly operation: Operation;
}

/** The beginning of the document's paths, which is next to this page. */
const BASE = new URL(".", location.href).href.slice(0, -1);

const main = element("main", { id: "document", tabindex: "-1" });
const nav = element("nav", { id: "calls", "aria-label": "Calls" });
const filter = element("input", {
  type: "search",
  placeholder: "Call, parameter, error… ( / )",
  "aria-label": "Find a call",
});

function contentView(content: Content | undefined, view: SchemaView): readonly Child[] {
  return Object.entries(content ?? {}).map(([type, { schema }]) =>
    element(
      "div",
      {},
      element("code", {}, type),
      " ",
      ...(schema === undefined || Object.keys(schema).length === 0 ? [] : [view.show(schema)]),
    ),
  );
}

function parameterRow(parameter: Parameter, view: SchemaView): HTMLElement {
  const { name, in: place, required, description, schema } = parameter;
  const how = `${place}${required ? ", needed" : ""}`;
  return element(
    "tr",
    {},
    element(
      "th",
      { scope: "row" },
      element("code", {}, name),
      element("div", { class: "type" }, how),
    ),
    element("td", {}, ...prose(description), " ", view.show(schema)),
  );
}

function rows(title: string, entries: readonly HTMLElement[]): readonly HTMLElement[] {
  if (entries.length === 0) return [];
  return [element("h4", {}, title), element("table", {}, element("tbody", {}, ...entries))];
}

function curlView(text: string): HTMLElement {
  const copy = element("button", { type: "button" }, "Copy");
  copy.addEventListener("click", () => {
    const done = () => {
      copy.textContent = "Copied";
    };
    // Without HTTPS, a browser does not let pages use the clipboard. Then the line is selected.
    if (navigator.clipboard === undefined) getSelection()?.selectAllChildren(line);
    else navigator.clipboard.writeText(text).then(done, () => undefined);
  });
  const line = element("code", {}, text);
  return element("pre", { class: "curl" }, line, copy);
}

function callView({ method, path, operation }: Call, view: SchemaView): HTMLElement {
  const { operationId, summary, parameters = [], requestBody, responses } = operation;
  const example = exampleOf(method, path, operation);
  const answers = Object.entries(responses);
  const isError = (status: string) => Number(status) >= 400;
  const statusRow = (status: string, ...children: readonly Child[]) =>
    element("tr", {}, element("th", { scope: "row" }, status), element("td", {}, ...children));
  const good = answers
    .filter(([status]) => !isError(status))
    .map(([status, { description, content }]) =>
      statusRow(status, ...prose(description), ...contentView(content, view)),
    );
  const bad = answers
    .filter(([status]) => isError(status))
    .map(([status, { description }]) =>
      statusRow(
        status,
        ...description
          .replaceAll("`", "")
          .split(", ")
          .map((code) => element("code", { class: "code" }, code)),
      ),
    );
  const name = method.toUpperCase();
  const heading = element("h3", {}, element("span", { class: `method ${method}` }, name), path);
  const errors = element(
    "details",
    {},
    element("summary", {}, "Errors"),
    ...rows("", bad).slice(1),
  );
  return element(
    "article",
    { id: operationId },
    heading,
    element("p", {}, summary),
    curlView(curlOf(example, BASE)),
    tryIt(BASE, example),
    ...rows(
      "Parameters",
      parameters.map((each) => parameterRow(each, view)),
    ),
    ...(requestBody === undefined ? [] : [element("h4", {}, "Body")]),
    ...contentView(requestBody?.content, view),
    ...rows("Answers", good),
    errors,
  );
}

function callLink({ method, path, operation }: Call): HTMLElement {
  const link = element("a", { href: `#${operation.operationId}` }, operation.summary);
  link.title = `${method.toUpperCase()} ${path}`;
  return element("li", {}, link);
}

/** Returns the text in which the search looks: parameters, fields of the body, and errors. */
function textOf({ method, path, operation }: Call, view: SchemaView): string {
  const { operationId, summary, parameters = [], requestBody, responses } = operation;
  const taken = parameters.flatMap(({ name, description }) => [name, description]);
  const bodies = Object.values(requestBody?.content ?? {});
  const fields = bodies.flatMap(({ schema }) => (schema === undefined ? [] : view.wordsOf(schema)));
  const errors = Object.values(responses).map(({ description }) => description);
  return [method, path, operationId, summary, ...taken, ...fields, ...errors]
    .join(" ")
    .toLowerCase();
}

/** Shows only the calls that contain all typed words. */
function find(calls: readonly (readonly [string, readonly HTMLElement[]])[]): void {
  const words = filter.value.toLowerCase().split(/\s+/u);
  for (const [text, shown] of calls) {
    const isWanted = words.every((word) => text.includes(word));
    for (const each of shown) each.hidden = !isWanted;
  }
  for (const group of [...main.querySelectorAll("section"), ...nav.querySelectorAll("section")]) {
    group.hidden = group.querySelector("article:not([hidden]), li:not([hidden])") === null;
  }
}

function render({ info, tags, paths, components }: ApiDocument): void {
  const view = new SchemaView(components.schemas);
  const calls = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]): Call => ({ method, path, operation })),
  );
  const views = calls.map((call) => [call, [callView(call, view), callLink(call)]] as const);
  const of = (tag: string, index: 0 | 1) =>
    views
      .filter(([{ operation }]) => operation.tags.includes(tag))
      .flatMap(([, shown]) => shown[index] ?? []);
  const theme = element("button", { type: "button" }, "Light or dark ( D )");
  theme.addEventListener("click", changeTheme);
  main.append(
    element("h1", {}, `${info.title} ${info.version}`),
    element("p", {}, ...prose(info.description)),
    element("p", {}, element("a", { href: "openapi.json" }, "The same for programs"), " ", theme),
    ...tags.map(({ name }) => element("section", {}, element("h2", {}, name), ...of(name, 0))),
  );
  nav.append(
    element(
      "p",
      {},
      element("a", { href: "./" }, "Dashboard"),
      element("a", { href: "playground" }, "Playground"),
    ),
    filter,
    ...tags.map(({ name }) =>
      element("section", {}, element("h2", {}, name), element("ul", {}, ...of(name, 1))),
    ),
  );
  const found = views.map(([call, shown]) => [textOf(call, view), shown] as const);
  filter.addEventListener("input", () => find(found));
  // The address may have named a call before the calls were loaded.
  document.getElementById(location.hash.slice(1))?.scrollIntoView();
}

document.addEventListener("keydown", (event) => {
  const isTyping =
    event.target instanceof HTMLInputElement || event.target instanceof HTMLTextAreaElement;
  if (event.key === "Escape" && isTyping) main.focus();
  if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === "/") {
    event.preventDefault();
    filter.focus();
  } else if (event.key.toLowerCase() === "d") changeTheme();
});

restoreTheme();
document.getElementById("document")?.replaceWith(main);
document.getElementById("calls")?.replaceWith(nav);
try {
  const answer = await fetch("openapi.json");
  if (!answer.ok) throw new Error(`it answers ${answer.status}`);
  render(await answer.json());
} catch (error) {
  const why = error instanceof Error ? error.message : String(error);
  main.append(element("p", { role: "alert" }, `This node does not give its API document: ${why}.`));
}
