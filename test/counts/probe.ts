/**
 * Is loaded into a real node before its code. It answers each message of the parent process with
 * V8's coverage of the server since the previous one.
 */
import { Session } from "node:inspector";
import { isMainThread } from "node:worker_threads";

if (isMainThread) {
  const session = new Session();
  session.connect();
  session.post("Profiler.enable");
  session.post("Profiler.startPreciseCoverage", { callCount: true });
  process.on("message", () => {
    session.post("Profiler.takePreciseCoverage", (error, { result }) => {
      if (error !== null) throw error;
      const server = result.find(({ url }) => url.endsWith("server-process.cjs"));
      process.send?.(JSON.stringify(server?.functions ?? []));
    });
  });
}
