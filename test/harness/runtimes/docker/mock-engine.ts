/** A mock Docker engine for tests of engine discovery. */
import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import type { TlsOptions } from "node:tls";

/** Implements just enough of Docker's API for a client to connect. */
export interface MockEngine {
  /** "host:port", or the path of a socket. */
  readonly at: string;
  /** The requests received, in order, such as "GET /version". */
  readonly requests: string[];
}

/**
 * Listens on a free port of 127.0.0.1 or on a socket, until the test ends. `also` handles requests that the mock does
 * not know.
 */
export async function mockEngine(
  t: TestContext,
  options: { readonly socket?: string; readonly tls?: TlsOptions; readonly also?: RequestListener } = {},
): Promise<MockEngine> {
  const requests: string[] = [];
  const listener: RequestListener = (request, response) => {
    requests.push(`${request.method} ${request.url}`);
    const answer = ANSWERS[request.url ?? ""];
    if (answer !== undefined) response.end(JSON.stringify(answer));
    else if (options.also !== undefined) options.also(request, response);
    else response.writeHead(404).end('{"message":"not here"}');
  };
  const server: Server = options.tls === undefined ? createServer(listener) : createTlsServer(options.tls, listener);
  if (options.socket === undefined) server.listen(0, "127.0.0.1");
  else server.listen(options.socket);
  await once(server, "listening");
  t.after(async () => {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  });
  return { at: options.socket ?? `127.0.0.1:${(server.address() as AddressInfo).port}`, requests };
}

const ANSWERS: Readonly<Record<string, object>> = {
  "/_ping": {},
  "/version": { Version: "28.1.0", ApiVersion: "1.49" },
  "/info": { ServerVersion: "28.1.0", OperatingSystem: "mock", OSType: "linux", Architecture: "x86_64", NCPU: 2 },
  "/networks/bridge": { IPAM: { Config: [{ Gateway: "127.0.0.1" }] } },
};
