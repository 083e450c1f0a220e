/** Lets the simulator's long runs write their logs with the checksum kernel, as production does. */
import { BYTES_BEFORE_KERNEL, kernelFor } from "../../../../storage/encoding/checksum-kernel.ts";

/**
 * Loads the kernel now, so that a seed meets it whether or not other seeds ran before. A bundle has
 * the kernel's code, and unbundled sources must pass it.
 */
export function useKernel(base64?: string): void {
  Object.assign(globalThis, { CHECKSUM_KERNEL_BASE64: base64 });
  if (kernelFor(BYTES_BEFORE_KERNEL) === undefined) {
    console.error("The checksum kernel cannot run here, so the simulation uses the fallback.");
  }
}
