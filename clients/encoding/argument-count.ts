/** JavaScript drops surplus arguments, such as a condition in a second object of options. */
import { durationMs } from "../contract/duration.ts";
import { InvalidArgumentError } from "../errors.ts";

/** The names of methods, by the number of their parameters. */
type Methods<Owner> = Readonly<Record<number, readonly (keyof Owner & string)[]>>;

/** Makes each of these methods throw for a surplus argument other than undefined. */
export function limitArguments<Owner extends object>(
  prototype: Owner,
  methods: Methods<Owner>,
): void {
  for (const [count, names] of Object.entries(methods)) {
    for (const name of names) limit(prototype, name, Number(count));
  }
}

function limit(prototype: object, name: string, most: number): void {
  const method: (...given: unknown[]) => unknown = Reflect.get(prototype, name);
  function limited(this: unknown, ...given: unknown[]): unknown {
    if (given.length > most && given.slice(most).some((surplus) => surplus !== undefined))
      throw new InvalidArgumentError(`${name} got ${given.length} arguments, but takes ${most}`);
    return method.apply(this, given);
  }
  Reflect.set(prototype, name, limited);
}

const EXIT_CODE_MAX = 255;

/** As a listener, `close` gets a signal's name, an exit code or an event. */
export function refuseTimeout(given: unknown): void {
  const isTime =
    typeof given === "number" || typeof given === "string"
      ? Number(given) > EXIT_CODE_MAX || durationMs(String(given)) !== undefined
      : given instanceof AbortSignal ||
        ["timeout", "timeoutMs"].some((name) => Object.hasOwn(Object(given), name));
  if (isTime)
    throw new InvalidArgumentError("close takes no timeout; first await worker.stop({ timeout })");
}
