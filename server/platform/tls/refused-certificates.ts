/** Tells the handshakes that failed for the client's certificate from those that only broke off. */
import { Socket } from "node:net";
import type { Server } from "node:tls";

const NO_CERTIFICATE = "ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE";

/** `refused` gets the connection of each client whose certificate is missing or rejected. */
export function onRefusedCertificate(server: Server, refused: (socket: Socket) => void): void {
  server.on("tlsClientError", (error: NodeJS.ErrnoException, socket) => {
    if (error.code !== NO_CERTIFICATE && !socket.authorizationError) return;
    // node:tls has closed its socket by now. Only the TCP socket below still knows the address.
    const below: unknown = Reflect.get(socket, "_parent");
    refused(below instanceof Socket ? below : socket);
  });
}
