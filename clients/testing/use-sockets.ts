/** Importing this file gives all clients of `harness` in this process their own connections. */
import { overSockets } from "./fake-sockets.ts";
import { transport } from "./harness.ts";

transport.wrap = overSockets;
