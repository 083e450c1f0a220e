import { openKv } from "../../server/node/embed/memory/memory.ts";
import { roundTrips } from "./round-trips.ts";

const kv = openKv(":memory:");

roundTrips(() => kv, 30);
