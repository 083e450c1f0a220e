/** The service grpc.health.v1.Health, for probes and balancers. It says the same as /readyz. */
import type { Clock, Timer } from "../../../../raft/index.ts";
import type { NodeGateway } from "../../gateway.ts";
import { type Inlet, type Method, type Outlet, read, unary } from "../method.ts";
import { CODES, Status } from "../status.ts";
import type { Form } from "../wire/form.ts";
import { choice, message, text } from "../wire/message.ts";

export interface HealthParts {
  readonly gateway: Pick<NodeGateway, "isReady">;
  readonly clock: Pick<Clock, "every">;
}

export const HEALTH_REQUEST = message({ service: text(1) });
export const HEALTH_RESPONSE = message({
  status: choice(1, ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"]),
});

const SERVING = 1;
const NOT_SERVING = 2;
const SERVICE_UNKNOWN = 3;
const UNKNOWN_SERVICE = new Status(CODES.notFound, "unknown service");
const LOOK_MS = 500;

export function healthMethods(parts: HealthParts): Record<string, Method> {
  const check = unary(HEALTH_REQUEST, HEALTH_RESPONSE, (_visitor, { service }, answer) => {
    answer(service === "" ? { status: statusOf(parts, service) } : UNKNOWN_SERVICE);
  });
  return {
    Check: { ...check, isForStrangers: true },
    Watch: {
      kind: "stream",
      isForStrangers: true,
      open: (_visitor, form, outlet) => watch(parts, form, outlet),
    },
  };
}

/** As in etcd, only the whole server has a status, under the empty name. */
function statusOf({ gateway }: HealthParts, service: string): number {
  if (service !== "") return SERVICE_UNKNOWN;
  return gateway.isReady() ? SERVING : NOT_SERVING;
}

function watch(parts: HealthParts, form: Form, outlet: Outlet): Inlet {
  let timer: Timer | undefined;
  let told: number | undefined;
  const tell = (service: string): void => {
    const status = statusOf(parts, service);
    if (status !== told) outlet.send(form.encode(HEALTH_RESPONSE, { status }));
    told = status;
  };
  return {
    receive: (body) => {
      const asked = read(form, HEALTH_REQUEST, body);
      if (asked instanceof Status) return outlet.end(asked);
      timer ??= parts.clock.every(LOOK_MS, () => tell(asked.service));
      tell(asked.service);
    },
    finished: () => {},
    drained: () => {},
    closed: () => timer?.cancel(),
  };
}
