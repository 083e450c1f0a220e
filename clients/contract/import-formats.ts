/** The formats that a file for an import does not always show. */
export const IMPORT_FORMATS = ["cloudflare", "consul", "etcd", "plain"] as const;
export type ImportFormat = (typeof IMPORT_FORMATS)[number];
