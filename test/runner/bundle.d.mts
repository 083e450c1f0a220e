export function bundleOne(file: string, outfile: string): Promise<void>;
