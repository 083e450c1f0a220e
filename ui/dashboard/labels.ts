/** Puts a refusal of the API into the words of the form that has caused it. */
import type { Refused } from "./api.ts";

/** The label of a form's field, by the words with which the API's messages name it. */
export type Labels = Readonly<Record<string, string>>;

/** Advice on the syntax of requests, which the user of a form does not write. */
const SYNTAX =
  /\. For milliseconds, use \w+| \(milliseconds; or [^)]*\)|, such as "\w+":"\w+"|; DELETE [^.]*/gu;

export function labelled(refused: Refused, labels: Labels): Refused {
  const names = Object.keys(labels).join("|");
  if (refused.status !== 400 || names === "") return refused;
  const named = new RegExp(`(?:The (?:field|parameter) )?(eachGroup\\.)?\\b(${names})\\b`, "gu");
  const message = refused.message
    .replace(SYNTAX, "")
    .replace(named, (_all, ofEach, name) => `“${labels[name]}”${ofEach ? " of each group" : ""}`);
  return { ...refused, message };
}
