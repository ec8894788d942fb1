/** Binds a proxy's listener. */
import type { Server } from "node:net";
import { type Address, formatAddress, resolveAddress } from "./address.ts";
import { ApiError, systemError } from "./errors.ts";

/** Resolves to the bound address. Throws ApiError 500 with the text of Go's net.Listen. */
export async function bind(server: Server, listen: string): Promise<Address> {
  const address = await resolveAddress(listen).catch((error: unknown) => {
    throw error instanceof ApiError ? systemError(`listen tcp: ${error.message}`) : error;
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", (error: NodeJS.ErrnoException) => reject(bindError(error, address)));
    // As in Go, 0.0.0.0 listens on both IPv4 and IPv6.
    const everywhere = address.host === "" || address.host === "0.0.0.0";
    server.listen(everywhere ? { port: address.port } : address, resolve);
  });
  const bound = server.address();
  if (bound === null || typeof bound === "string") throw systemError("listen tcp: no address bound");
  // Ignore accept errors such as EMFILE; the listener keeps running.
  server.on("error", () => undefined);
  return { host: bound.address, port: bound.port };
}

const BIND_TEXTS: Readonly<Record<string, string>> = {
  EADDRINUSE: "address already in use",
  EADDRNOTAVAIL: "cannot assign requested address",
  EACCES: "permission denied",
};

function bindError(error: NodeJS.ErrnoException, address: Address): Error {
  const reason = BIND_TEXTS[error.code ?? ""] ?? error.message;
  return systemError(`listen tcp ${formatAddress(address)}: bind: ${reason}`);
}
