/** Looks at a state that has all acknowledged writes, although this node may be behind. */
import { type Features, featuresAt } from "../../../platform/features.ts";
import { NO_KEYS, type Shown } from "../../due/shown.ts";
import type { Gateway } from "../../gateway.ts";
import type { PlainResponse } from "../response/answer.ts";
import { readRefusedResponse, writeFailedResponse } from "../response/error-response.ts";

export function afterRead<Result>(
  gateway: Gateway,
  forward: boolean,
  shows: Shown,
  look: () => Result,
): Promise<Result | PlainResponse> {
  return new Promise((resolve) => {
    gateway.read({ consistency: "linearizable", minRevision: 0, forward, shows }, (outcome) =>
      resolve(outcome.kind === "granted" ? look() : readRefusedResponse(outcome)),
    );
  });
}

/** Returns a refusal unless the cluster has the feature. */
export async function refusalWithout(
  feature: keyof Features,
  gateway: Gateway,
  forward: boolean,
): Promise<PlainResponse | undefined> {
  const isSupported = (): boolean => featuresAt(gateway.reader.featureLevel)[feature];
  if (isSupported()) return undefined;
  // The client takes this refusal as proof that no earlier attempt was applied.
  return afterRead(gateway, forward, NO_KEYS, () =>
    isSupported()
      ? undefined
      : writeFailedResponse({ kind: "not-applied", reason: "upgrading", leader: undefined }),
  );
}
