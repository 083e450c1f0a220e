export const IN_GATE: readonly string[];
