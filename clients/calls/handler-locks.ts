/**
 * Notices the code that a job's handler runs under a lock. The worker commits after the release, so
 * the next holder would read the value from before that code's write.
 *
 * Only Node.js can tell which code a function has started. That slows down the promises of its
 * older releases, so it is on only while a lock and a handler overlap.
 */
import { newAsyncStorage } from "../transport/connections/runtime.ts";

interface Section {
  hasEnded: boolean;
}

let storage: ReturnType<typeof newAsyncStorage<Section>>;
let handlers = 0;
let sections = 0;

/** Runs the function of a lock. */
export async function underLock<Result>(run: () => Promise<Result>): Promise<Result> {
  if (handlers > 0) storage ??= newAsyncStorage();
  if (handlers === 0 || storage === undefined) return run();
  const section = { hasEnded: false };
  sections += 1;
  try {
    return await storage.run(section, run);
  } finally {
    section.hasEnded = true;
    sections -= 1;
    if (sections === 0) storage.disable();
  }
}

/** `run` gets a function that says whether its caller is under a lock of this handler. */
export async function asHandler<Result>(
  run: (isUnderLock: () => boolean) => Promise<Result>,
): Promise<Result> {
  // A lock around the whole worker outlasts the commit.
  const outer = storage?.getStore();
  handlers += 1;
  try {
    return await run(() => {
      const section = storage?.getStore();
      return section !== undefined && section !== outer && !section.hasEnded;
    });
  } finally {
    handlers -= 1;
  }
}
