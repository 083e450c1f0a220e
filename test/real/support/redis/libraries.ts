/** Programs with libraries for Redis, which `test/real/libraries/install.sh` installs. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../cluster-process.ts";
import { canRun } from "../programs.ts";

export const LIBRARIES = join(ROOT, "test/real/libraries");
const GO = join(LIBRARIES, "dist/go-libraries");
const JARS = join(LIBRARIES, "dist/jars");
const DOTNET = join(LIBRARIES, "dist/dotnet/Failover.dll");
const OWN_PYTHON = join(LIBRARIES, "dist/python/bin/python");
const PYTHON = existsSync(OWN_PYTHON) ? OWN_PYTHON : "python3";
const INSTALL = "test/real/libraries/install.sh";
/** Java's optimizing compiler costs these programs more than it saves. */
const SHORT_LIVED = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];

/** The command takes the Redis ports behind it. */
export interface LibraryProgram {
  readonly command: readonly string[];
  /** Why it cannot run here. */
  readonly skip: string | false;
}

/** For programs that are part of a test. */
export function skipWithout(library: string): string | false {
  return existsSync(join(LIBRARIES, "node_modules", library)) ? false : `needs ${INSTALL}`;
}

/** The files are in `test/real/libraries`. */
export function inNode(file: string, library: string): LibraryProgram {
  return { command: [process.execPath, join(LIBRARIES, file)], skip: skipWithout(library) };
}

export function inPython(file: string, ...libraries: readonly string[]): LibraryProgram {
  const isInstalled = canRun(PYTHON, "-c", `import ${libraries.join()}`);
  const skip = isInstalled ? false : `needs Python 3 and ${INSTALL}`;
  return { command: [PYTHON, join(LIBRARIES, file)], skip };
}

export function inRuby(file: string, library: string): LibraryProgram {
  const skip = canRun("ruby", "-e", `require "${library}"`) ? false : `needs Ruby and ${library}`;
  return { command: ["ruby", join(LIBRARIES, file)], skip };
}

export function inPhp(file: string, extension: string): LibraryProgram {
  const skip = canRun("php", "--ri", extension)
    ? false
    : `needs PHP and its extension ${extension}`;
  return { command: ["php", join(LIBRARIES, file)], skip };
}

export function inDotnet(): LibraryProgram {
  const skip = existsSync(DOTNET) ? false : `needs .NET, NuGet and ${INSTALL}`;
  return { command: ["dotnet", DOTNET], skip };
}

export function inGo(...words: readonly string[]): LibraryProgram {
  const skip = existsSync(GO) ? false : `needs Go and ${INSTALL}`;
  return { command: [GO, ...words], skip };
}

export function inJava(file: string, ...options: readonly string[]): LibraryProgram {
  const isInstalled =
    existsSync(JARS) && readdirSync(JARS).length > 0 && canRun("java", "-version");
  const skip = isInstalled ? false : `needs Java, Maven and ${INSTALL}`;
  const source = join(LIBRARIES, "java", file);
  return { command: ["java", ...SHORT_LIVED, ...options, "-cp", join(JARS, "*"), source], skip };
}
