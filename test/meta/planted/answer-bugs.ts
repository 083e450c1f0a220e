/** Bugs in the remembered answers to writes that may be repeated. */
import { type PlantedBug, testFile } from "./planted-bug.ts";

const KEYED = testFile("server/kv/3-execution/sessions/keyed-answers.slow.test.ts");

export const ANSWER_BUGS: readonly PlantedBug[] = [
  {
    number: 94,
    title: "ours: a write is called not applied without a mark that stops its late copy",
    edits: [
      {
        file: "server/kv/3-execution/sessions/keyed-answers.ts",
        find: "return fate(this.#keep(key, place, NOTHING), place.time);",
        replace: 'return { kind: "request-settled", leftMs: key.keepMs };',
      },
    ],
    finders: [KEYED],
  },
  {
    number: 95,
    title: "ours: a restored node does not know the writes that it answered by key",
    edits: [
      {
        file: "server/kv/5-machine/kv-state-machine.ts",
        find: "this.#state.keyedAnswers = new KeyedAnswers(keyedAnswers);",
        replace:
          "if (keyedAnswers.store.size > 0) this.#state.keyedAnswers = new KeyedAnswers(noKeyedAnswers(sum));",
      },
    ],
    finders: [KEYED],
  },
  {
    number: 96,
    title: "ours: the repeat of a transaction is done again when its answer was long",
    edits: [
      {
        file: "server/kv/3-execution/sessions/exactly-once.ts",
        find: "if (known !== undefined) {",
        replace:
          "if (known !== undefined && (known.whole !== undefined || known.result[0] !== 11)) {",
      },
    ],
    finders: [testFile("server/kv/3-execution/sessions/whole-answer.test.ts")],
  },
  {
    number: 196,
    title: "ours: a retry is called not applied, because another release compiled it differently",
    edits: [
      {
        file: "server/kv/3-execution/sessions/fingerprints.ts",
        find: "return requestFingerprint !== 0 && requestFingerprint === again.requestFingerprint;",
        replace: "return requestFingerprint < 0;",
      },
    ],
    finders: [testFile("server/kv/3-execution/sessions/fingerprints.test.ts")],
  },
];
