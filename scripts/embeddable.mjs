/**
 * Makes a bundle a good guest in another program: the bundle needs no file beside it, so the program
 * can bundle it again, and it leaves the process's signals alone.
 */
import { existsSync, readFileSync } from "node:fs";
import { LUA } from "./build-command.mjs";

const ROOT = new URL("..", import.meta.url);

/**
 * proper-lockfile removes its locks at the exit through signal-exit, which ends the process at a
 * signal unless another listener remains. One that was added with `once` has just been removed.
 */
const EXIT_ONLY = 'module.exports = (run) => void process.on("exit", run);';

/** For esbuild. */
export const embeddable = {
  name: "embeddable",
  setup({ initialOptions, onLoad, onResolve }) {
    const { version } = JSON.parse(readFileSync(new URL("package.json", ROOT), "utf8"));
    const lua = new URL(LUA, ROOT);
    initialOptions.define = {
      ...initialOptions.define,
      PACKAGE_VERSION: JSON.stringify(version),
      // Everything else works without Lua.
      ...(existsSync(lua) && { LUA_BASE64: JSON.stringify(readFileSync(lua, "base64")) }),
    };
    const namespace = "exit-only";
    onResolve({ filter: /^signal-exit$/ }, ({ path }) => ({ path, namespace }));
    onLoad({ filter: /./, namespace }, () => ({ contents: EXIT_ONLY }));
  },
};
