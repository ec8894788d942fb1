/**
 * Connects to a server of releases or an API server, directly or through a proxy. undici's ProxyAgent cannot take its
 * place: it drops the Retry-After of a refusal, and `ws` needs a plain socket.
 */
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import type { ClientRequestArgs } from "node:http";
import { connect, isIP, type Socket } from "node:net";
import { unescape as percentDecoded } from "node:querystring";
import { type ConnectionOptions, connect as tlsConnect } from "node:tls";
import type { buildConnector } from "undici";
import { AddressRace } from "../../env/node/address-race.ts";
import { hostOf } from "./proxy.ts";

const DEFAULT_PORTS: Readonly<Record<string, number>> = { "http:": 80, "https:": 443 };
const SOCKS_PORT = 1080;

interface Route {
  readonly proxy: URL | null;
  /** Applies to the server, not to the proxy. `host` is the name that the server's certificate must have. */
  readonly tls?: ConnectionOptions;
  readonly timeoutMs?: number;
  /** Ends the attempt to connect, but not a connection that has been made. */
  readonly signal: AbortSignal;
}

/** A proxy has not opened the tunnel. */
export class TunnelError extends Error {
  override readonly name = "TunnelError";
  /** The status of an HTTP proxy, or the closest one to the failure of a SOCKS proxy. */
  readonly status: number;
  /** The Retry-After header. */
  readonly retryAfter: string | undefined;

  constructor(message: string, status: number, retryAfter?: string) {
    super(message);
    this.status = status;
    this.retryAfter = retryAfter;
  }
}

/** Resolves with a socket for the caller to destroy. For HTTPS, the socket has completed its handshake. */
export async function connectTo(server: URL, { proxy, tls, timeoutMs, signal }: Route): Promise<Socket> {
  signal.throwIfAborted();
  // Aborting this closes every socket of the attempt.
  const failed = new AbortController();
  const abort = (): void => failed.abort(signal.reason);
  const giveUp = (): void => failed.abort(Object.assign(new Error("timed out"), { code: "ETIMEDOUT" }));
  const timer = timeoutMs === undefined ? undefined : setTimeout(giveUp, timeoutMs);
  signal.addEventListener("abort", abort);
  try {
    const tunnel = proxy?.protocol.startsWith("socks") ? socksTunnel : httpTunnel;
    const socket = await (proxy === null ? dial(server, failed.signal) : tunnel(proxy, server, failed.signal));
    return await secured(socket, server, failed.signal, tls);
  } catch (error) {
    failed.abort(error);
    throw failed.signal.reason;
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", abort);
  }
}

/** Adapts `open` to the `connect` option of undici. */
export function asConnector(open: (server: URL) => Promise<Socket>): buildConnector.connector {
  return ({ protocol, host }, done) =>
    void open(new URL(`${protocol}//${host}`)).then(
      (socket) => done(null, socket),
      (error: Error) => done(error, null),
    );
}

/** The options with which a request of `node:http`, or a WebSocket, takes the route. */
export function connectionOptions(server: URL, route: Route): ClientRequestArgs {
  return {
    defaultPort: DEFAULT_PORTS[server.protocol],
    createConnection: (_, done) =>
      void connectTo(server, route).then((socket) => done(null, socket), done as (error: Error) => void),
  };
}

/** The code that names an error to the user. undici has its own for what Node reports as a reset. */
export function codeOf({ code }: NodeJS.ErrnoException): string | undefined {
  return code === "UND_ERR_SOCKET" ? "ECONNRESET" : code;
}

function portOf({ port, protocol }: URL): number {
  return Number(port || (DEFAULT_PORTS[protocol] ?? SOCKS_PORT));
}

function dial(url: URL, signal: AbortSignal): Promise<Socket> {
  signal.throwIfAborted();
  return new Promise((resolve, reject) => {
    const race = new AddressRace(hostOf(url), {
      open: (host) => connect({ host, port: portOf(url), noDelay: true }),
      won: (socket) => resolve(closedOnAbort(socket, signal)),
      lost: reject,
    });
    signal.addEventListener("abort", () => {
      race.cancel();
      reject(signal.reason);
    });
  });
}

async function secured(socket: Socket, url: URL, signal: AbortSignal, tls: ConnectionOptions = {}): Promise<Socket> {
  signal.throwIfAborted();
  if (url.protocol !== "https:") return socket;
  const { host = hostOf(url) } = tls;
  const secure = closedOnAbort(tlsConnect({ ...tls, socket, host, servername: isIP(host) === 0 ? host : "" }), signal);
  await once(secure, "secureConnect", { signal });
  return secure;
}

/** The socket's next user listens for its errors, but one may come while the socket is handed over. */
function closedOnAbort(socket: Socket, signal: AbortSignal): Socket {
  signal.addEventListener("abort", () => socket.destroy());
  return socket.on("error", () => undefined);
}

async function httpTunnel(proxy: URL, server: URL, signal: AbortSignal): Promise<Socket> {
  const { Client } = await import("undici");
  const connect = asConnector(async () => await secured(await dial(proxy, signal), proxy, signal));
  const path = `${server.hostname}:${portOf(server)}`;
  const login = Buffer.from(percentDecoded(`${proxy.username}:${proxy.password}`));
  const headers = {
    host: path,
    ...(login.length > 1 && { "proxy-authorization": `Basic ${login.toString("base64")}` }),
  };
  const client = new Client(proxy.origin, { connect, headersTimeout: 0 });
  const response = await client.connect({ path, headers }).catch((error: Error) => {
    // With undici's own code for a reset, the undici agent that waits for this tunnel would connect again without end.
    throw Object.assign(error, { code: codeOf(error) });
  });
  const { statusCode: status, headers: reply, socket } = response;
  if (status >= 200 && status < 300) return socket as Socket;
  throw new TunnelError(`the proxy responded with status ${status}`, status, reply["retry-after"]?.toString());
}

async function socksTunnel(proxy: URL, server: URL, signal: AbortSignal): Promise<Socket> {
  const { SocksClient } = await import("socks");
  const { protocol, username, password } = proxy;
  // As in Go, a SOCKS5 proxy resolves the name. SOCKS4 takes only an address.
  const host = protocol === "socks4:" ? (await lookup(hostOf(server), 4)).address : hostOf(server);
  const socket = await dial(proxy, signal);
  const login = { userId: percentDecoded(username), password: percentDecoded(password) };
  await SocksClient.createConnection({
    command: "connect",
    proxy: { host: hostOf(proxy), port: portOf(proxy), type: protocol.startsWith("socks4") ? 4 : 5, ...login },
    destination: { host, port: portOf(server) },
    existing_socket: socket,
  }).catch(({ message }: Error) => {
    // The package tells its failures apart only by their messages.
    if (/authentication/i.test(message)) throw new TunnelError(message, 407);
    throw new TunnelError(message, /NotAllowed|NotSupported|Rejected|invalid/.test(message) ? 403 : 502);
  });
  return socket;
}
