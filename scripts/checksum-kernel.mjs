/** Assembles the checksum kernel, and puts its code into a bundle as a constant. */
import { readFileSync } from "node:fs";

const SOURCE = new URL("../storage/encoding/checksum-kernel.wat", import.meta.url);

let assembled;

/** For esbuild. A bundle without this plugin computes the same checksums more slowly. */
export const withChecksumKernel = {
  name: "checksum-kernel",
  async setup({ initialOptions }) {
    assembled ??= assembleKernel();
    const CHECKSUM_KERNEL_BASE64 = JSON.stringify(await assembled);
    initialOptions.define = { ...initialOptions.define, CHECKSUM_KERNEL_BASE64 };
  },
};

/** Resolves with the code as base64. */
export async function assembleKernel() {
  const { default: loadWabt } = await import("wabt");
  const wabt = await loadWabt();
  const module = wabt.parseWat("checksum-kernel.wat", readFileSync(SOURCE, "utf8"));
  module.validate();
  return Buffer.from(module.toBinary({}).buffer).toString("base64");
}
