type Processes = readonly (readonly string[])[];

export function chosenTests(args: readonly string[]): {
  readonly heavy: Processes;
  readonly endToEnd: Processes;
  readonly others: Processes;
};
