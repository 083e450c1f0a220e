/** The application for a port or a program, which outlive the states of their node. */
import { assert } from "../../../raft/index.ts";
import type { App } from "./app.ts";

/** `present` returns the application of the current state. All of them have the same options. */
export function presentApp(present: () => App): App {
  const accelerator = (): NonNullable<App["accelerator"]> => {
    const found = present().accelerator;
    assert(found !== undefined, "the fast path stays on");
    return found;
  };
  return {
    fetch: (request, view) => present().fetch(request, view),
    accelerator: present().accelerator && {
      routeOf: (method, target) => accelerator().routeOf(method, target),
      answer: (route, request) => accelerator().answer(route, request),
    },
    memory: present().memory,
    get waiting() {
      return present().waiting;
    },
    tellProgress: () => present().tellProgress(),
    end: () => present().end(),
  };
}
