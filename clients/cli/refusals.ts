/**
 * Says at once that nobody listens at any address, while the client goes on trying: the cluster may
 * be on its way, or the address be wrong, and only the person who typed it knows.
 */
import type { Fetch } from "../transport/http-try.ts";
import { failureCode } from "./diagnosis.ts";

/** Calls `tell` once for each time that all of `endpoints` have refused a connection. */
export function tellingOfRefusals(
  fetch: Fetch,
  endpoints: readonly string[],
  tell: () => void,
): Fetch {
  const refusing = new Set<string>();
  return async (url, init) => {
    const endpoint = endpoints.find((each) => url.startsWith(`${each}/`)) ?? "";
    try {
      const response = await fetch(url, init);
      refusing.clear();
      return response;
    } catch (error) {
      const isNews = failureCode(error) === "ECONNREFUSED" && !refusing.has(endpoint);
      if (isNews) refusing.add(endpoint);
      if (isNews && endpoints.every((each) => refusing.has(each))) tell();
      throw error;
    }
  };
}
