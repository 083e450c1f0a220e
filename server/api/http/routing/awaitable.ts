/** A promise costs time, so frequently called functions only return one if they must wait. */
export type Awaitable<Value> = Value | Promise<Value>;

export function andThen<Value, Next>(
  value: Awaitable<Value>,
  next: (value: Value) => Awaitable<Next>,
): Awaitable<Next> {
  return value instanceof Promise ? value.then(next) : next(value);
}
