/** One request of the run `memory`, sent in one way. */

/** `crowd`: twenty clients send the request at once. */
export const WAYS = ["alone", "multi", "script", "crowd"] as const;

export interface Outcome {
  /** `lost`: the connection ended first, or the outcome is unknown. */
  readonly kind: "answered" | "refused" | "lost";
  readonly text: string;
}

export interface Attempt {
  readonly title: string;
  readonly way: (typeof WAYS)[number];
  /** The request is made up without regard to its call, and only measures the parser. */
  readonly isMalformed?: boolean;
  /** Creates the data, unless it is there. */
  readonly prepare: () => Promise<void>;
  readonly send: () => Promise<Outcome>;
}

export const VALUE_BYTES = 4 * 1024 * 1024;
/** The default budget. */
export const MANY = 200_000;
/** The last client of a crowd waits for the long work of all others: minutes on the disk engine. */
export const SILENCE_MS = 1_800_000;
