/** The newest feature level, which no release has yet (docs/design/kv.md). */
export const LEVEL_6 = 6;
