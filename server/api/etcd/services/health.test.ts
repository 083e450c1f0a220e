import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { closeServer, startServer } from "../testing/etcd-port.ts";
import { GrpcClient } from "../testing/grpc-client.ts";
import { HEALTH_REQUEST, HEALTH_RESPONSE } from "./health.ts";

test("the health service follows the readiness of the node, and changes nothing", async (context) => {
  const gateway = new FakeGateway();
  const clock = new ManualClock();
  const server = await startServer(gateway, { clock });
  const client = new GrpcClient(server.port);
  context.after(() => {
    client.session.destroy();
    return closeServer(server);
  });
  const check = (service: string) =>
    client.call("/grpc.health.v1.Health/Check", [HEALTH_REQUEST, HEALTH_RESPONSE], { service });
  assert.deepEqual(await check(""), { status: 1 });
  assert.deepEqual(await check("other"), { code: 5, text: "unknown service" });
  const watch = client.open("/grpc.health.v1.Health/Watch");
  watch.send(HEALTH_REQUEST, {});
  assert.deepEqual(await watch.take(HEALTH_RESPONSE, 1), [{ status: 1 }]);
  gateway.ready = false;
  clock.advance(500);
  assert.deepEqual(await watch.take(HEALTH_RESPONSE, 1), [{ status: 2 }]);
  assert.equal(gateway.submitted, 0);
});
