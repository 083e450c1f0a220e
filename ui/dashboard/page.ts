/**
 * The dashboard: shows the cluster as seen by the node that served it. Keys: `g` and the
 * letter of a view, `/` to search for a key, `D` for light or dark.
 */

import { type ComponentChild, h, render } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { changeTheme, restoreTheme } from "../theme.ts";
import { keepAim } from "./aim.ts";
import { hasToken, setToken, signals, UNAUTHENTICATED } from "./api.ts";
import { backupView } from "./backup.ts";
import { clientsView } from "./clients.ts";
import { nowMs } from "./clock.ts";
import { timeline } from "./events.ts";
import { indexesView } from "./indexes/view.ts";
import { keysView } from "./keys/view.ts";
import { Live, NOTHING } from "./live.ts";
import { locksView } from "./locks.ts";
import { membersView } from "./members/view.ts";
import type { World } from "./model.ts";
import { otherNodes, overview } from "./overview.ts";
import { queueView } from "./queues/queue-view.ts";
import { queuesView } from "./queues/view.ts";
import { quotasView } from "./quotas/view.ts";
import {
  indexesHash,
  keysHash,
  queuesHash,
  type Route,
  routeOf,
  shownDatabase,
  watchHash,
} from "./route.ts";
import { plainKey } from "./shortcut.ts";
import { signIn } from "./sign-in.ts";
import { isLed, type Verdict, verdictOf } from "./verdict.ts";
import { watchView } from "./watch.ts";

const VIEWS = [
  ["overview", "Overview", "#/", "o"],
  ["keys", "Keys", keysHash("", undefined, 0), "k"],
  ["indexes", "Indexes", indexesHash("", 0), "i"],
  ["queues", "Queues", queuesHash("", 0), "j"],
  ["watch", "Watch", watchHash("", 0), "w"],
  ["locks", "Leases and locks", "#/locks", "l"],
  ["quotas", "Quotas", "#/quotas", "q"],
  ["clients", "Clients", "#/clients", "c"],
  ["timeline", "Timeline", "#/timeline", "t"],
  ["members", "Members", "#/members", "m"],
  ["backup", "Backup", "#/backup", "b"],
] as const;

function useWorld(): readonly [World, () => void] {
  const [world, setWorld] = useState<World>({ ...NOTHING, heardMs: nowMs() });
  const live = useMemo(() => new Live(setWorld), []);
  useEffect(() => live.look(), [live]);
  return [world, () => live.look()];
}

function useRoute(): Route {
  const [route, setRoute] = useState(() => routeOf(location.hash));
  useEffect(() => {
    const changed = (): void => setRoute(routeOf(location.hash));
    addEventListener("hashchange", changed);
    return () => removeEventListener("hashchange", changed);
  }, []);
  return route;
}

/** Ignored while the user is typing. */
function useShortcuts(route: Route): void {
  const isSearchWanted = useRef(false);
  useLayoutEffect(() => {
    if (isSearchWanted.current) findKeys();
    isSearchWanted.current = false;
  }, [route]);
  useEffect(() => {
    let isGoing = false;
    const pressed = (event: KeyboardEvent): void => {
      const key = plainKey(event);
      if (key === undefined) return;
      const view = isGoing ? VIEWS.find(([, , , letter]) => letter === key) : undefined;
      isGoing = key === "g";
      if (view !== undefined) location.hash = view[2];
      else if (key === "D") changeTheme();
      else if (key === "/") {
        event.preventDefault();
        // At once if possible: whoever types fast loses a letter otherwise.
        if (!findKeys()) {
          location.hash = keysHash("");
          isSearchWanted.current = true;
          // The browser's own event may come after the next letter.
          dispatchEvent(new Event("hashchange"));
        }
      }
    };
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  }, []);
}

/**
 * The cursor is after the current folder, so that the user can type the rest. Returns false if the
 * field is not on the page.
 */
function findKeys(): boolean {
  const field = document.getElementById("find");
  if (!(field instanceof HTMLInputElement)) return false;
  field.focus();
  field.setSelectionRange(field.value.length, field.value.length);
  return true;
}

function page(): ComponentChild {
  const [world, look] = useWorld();
  const route = useRoute();
  const [isStranger, setStranger] = useState(false);
  useShortcuts(route);
  useEffect(() => signals.addEventListener(UNAUTHENTICATED, () => setStranger(true)), []);
  const verdict = verdictOf(world, nowMs());
  useEffect(() => {
    document.title = `${verdict.word} · raft-kv`;
  }, [verdict.word]);
  const known = (): void => {
    setStranger(false);
    look();
  };
  return h(
    "div",
    { class: "page" },
    h("a", { class: "skip", href: "#main", onClick: skip }, "Skip to the content"),
    navigation(route, verdict, world),
    h(
      "main",
      { id: "main", tabIndex: -1, class: world.isLost ? "lost" : "" },
      isStranger
        ? h(signIn, { done: known })
        : [trouble(route, world, verdict), viewOf(route, world, verdict, look)],
    ),
    // Screen readers announce only changes of the state, never numbers.
    h(
      "p",
      { class: "spoken", role: "status" },
      world.cluster && `${verdict.word}. ${leaderText(world)}`,
    ),
  );
}

function leaderText({ cluster }: World): string {
  return cluster && isLed(cluster) ? `Node ${cluster.leaderId} leads in term ${cluster.term}.` : "";
}

function skip(event: Event): void {
  event.preventDefault();
  document.getElementById("main")?.focus();
}

function navigation({ view }: Route, { tone, word }: Verdict, { cluster }: World): ComponentChild {
  const links = VIEWS.map(([name, title, href]) =>
    h("li", {}, h("a", { href, "aria-current": name === view ? "page" : undefined }, title)),
  );
  const signOut = (): void => {
    setToken("");
    location.reload();
  };
  return h(
    "header",
    { class: "bar" },
    h("strong", {}, "raft-kv"),
    h("span", { class: `pill ${tone}` }, word),
    h("nav", { "aria-label": "Views" }, h("ul", {}, links)),
    h(
      "p",
      { class: "note" },
      cluster && `At node ${cluster.nodeId} · `,
      h("a", { href: "docs" }, "API"),
      " · ",
      h("a", { href: "playground" }, "Playground"),
    ),
    h(
      "button",
      {
        type: "button",
        onClick: changeTheme,
        "aria-label": "Light or dark",
        title: "Light or dark",
      },
      "◐",
    ),
    hasToken() && h("button", { type: "button", onClick: signOut }, "Sign out"),
  );
}

/** Problems at the top of the overview are also shown in other views, if they matter there. */
function trouble({ view }: Route, world: World, verdict: Verdict): ComponentChild {
  const { cluster, isLost } = world;
  const isWell = cluster === undefined || (isLed(cluster) && !isLost);
  if (view === "overview" || isWell) return false;
  return h(
    "div",
    { class: "trouble" },
    h("p", { class: "banner" }, h("b", {}, verdict.headline), ` ${verdict.detail}`),
    isLost && otherNodes(cluster),
  );
}

function viewOf(route: Route, world: World, verdict: Verdict, look: () => void): ComponentChild {
  switch (route.view) {
    case "keys":
      return h(keysView, { search: route.search, target: route.key, key: shownDatabase() });
    case "indexes":
      return h(indexesView, { name: route.name, key: shownDatabase() });
    case "queues":
      return route.name === ""
        ? h(queuesView, { key: shownDatabase() })
        : h(queueView, { name: route.name, key: queuesHash(route.name) });
    case "watch":
      return h(watchView, { search: route.search, key: watchHash(route.search) });
    case "locks":
      return h(locksView, {});
    case "quotas":
      return h(quotasView, { world });
    case "clients":
      return h(clientsView, {});
    case "timeline":
      return h(timeline, { world });
    case "backup":
      return h(backupView, {});
    case "members":
      return h(membersView, { world, look });
    default:
      return h(overview, { world, verdict });
  }
}

restoreTheme();
keepAim();
render(h(page, {}), document.body);
