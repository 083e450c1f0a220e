export const IN_GATE: readonly string[];
export const ONLY_AT_NIGHT: readonly string[];
