/** The flags for processes of tests and simulations, which save an eighth of their CPU time. */
export const V8_FLAGS = [
  // Most objects of a test are short-lived, so a larger young generation saves collections.
  "--max-semi-space-size=32",
  // Several such processes already use all cores, so V8's work in the background does not pay off.
  "--single-threaded-gc",
  "--max-inlined-bytecode-size-cumulative=200",
];
