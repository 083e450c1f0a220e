/** Asks for a token if the node requires one. It is kept only for this tab, and never in a URL. */
import { type ComponentChild, h } from "preact";
import { useRef, useState } from "preact/hooks";
import { hasToken, setToken } from "./api.ts";

export function signIn({ done }: { readonly done: () => void }): ComponentChild {
  const field = useRef<HTMLInputElement>(null);
  const [stray, setStray] = useState<string>();
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const token = field.current?.value.trim() ?? "";
    // A browser refuses to send most of these characters, which would look like a lost node.
    const [found] = /[^!-~]/u.exec(token) ?? [];
    setStray(found);
    if (found !== undefined) return;
    setToken(token);
    done();
  };
  const state = hasToken() ? "This node does not accept the token." : "This node requires a token.";
  const fault = `This is not a token: it contains “${stray}”. Copy the whole token, and nothing else.`;
  const input = { ref: field, id: "token", type: "password", autocomplete: "off", required: true };
  return h(
    "form",
    { class: "card sign-in", onSubmit },
    h("h1", {}, "Who are you?"),
    h("p", { role: "status" }, stray === undefined ? state : fault),
    h("label", { for: "token" }, "Token"),
    h("input", input),
    h("button", { class: "main" }, "Sign in"),
  );
}
