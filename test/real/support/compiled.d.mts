export function serverScript(): string;
export function isThisBuild(script: string): boolean;
