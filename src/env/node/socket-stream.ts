/** Code shared by TCP and TLS: a `ByteStream` over a Node socket, and a listener for raw sockets. */
import { lstatSync, rmSync } from "node:fs";
import net from "node:net";
import type { ByteStream, StreamAddress, StreamHandler, StreamListener } from "../streams.ts";
import { DirectSocket } from "./direct-socket.ts";

/** `write` returns false above this many queued bytes. (Server-side TLS sockets keep Node's lower default.) */
export const HIGH_WATER_MARK_BYTES: number = 256 * 1024;
export const KEEP_ALIVE_MS = 15_000;
/** How long a peer may take to close its side after we have closed ours. */
export const LINGER_MS = 2_000;
const BACKLOG = 1_024;
/**
 * The error for a TLS connection that closes right after the handshake. In TLS 1.3 that is when a client certificate is
 * rejected, and Node's servers send no alert for it.
 */
export class ClosedAfterHandshake extends Error {
  constructor() {
    super(
      "remote error: tls: bad certificate (presumably: the server closed the connection right after the handshake)",
    );
  }
}

export class SocketStream implements ByteStream {
  readonly remote: string;
  readonly commonName: string | undefined;
  readonly copies = true;
  readonly #socket: net.Socket;
  readonly #connectEvent: "connect" | "secureConnect";
  #handler: StreamHandler | null = null;
  #error: Error | null = null;
  /** True while a dialled TLS connection has received no data since its handshake. */
  #awaitsFirstByte = false;
  #closedLocally = false;

  /** `connectEvent`: the event that signals a dialled socket is ready. Accepted sockets never emit it. */
  constructor(socket: net.Socket, remote: string, connectEvent: "connect" | "secureConnect", commonName?: string) {
    this.#socket = socket;
    this.remote = remote;
    this.commonName = commonName;
    this.#connectEvent = connectEvent;
  }

  get isSecure(): boolean {
    return this.#connectEvent === "secureConnect";
  }

  get queuedBytes(): number {
    return this.#socket.writableLength;
  }

  handle(handler: StreamHandler): void {
    const socket = this.#socket;
    this.#handler = handler;
    socket.on(this.#connectEvent, () => {
      this.#awaitsFirstByte = this.#connectEvent === "secureConnect";
      handler.connected?.();
    });
    socket.on("data", (bytes: Buffer) => {
      this.#awaitsFirstByte = false;
      handler.data(bytes);
    });
    socket.on("drain", () => handler.drained?.());
    socket.on("error", (error) => {
      this.#error = error;
    });
    socket.on("close", () =>
      handler.closed(this.#awaitsFirstByte && !this.#closedLocally ? new ClosedAfterHandshake() : this.#error),
    );
  }

  write(bytes: Uint8Array): boolean {
    // Drop writes to an ended socket: the handler is about to get `closed` anyway.
    if (this.#socket.writableEnded || this.#socket.destroyed) return true;
    return this.#socket instanceof DirectSocket ? this.#socket.send(bytes) : this.#socket.write(bytes);
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(lingerMs: number = LINGER_MS): void {
    const socket = this.#socket;
    this.#closedLocally = true;
    if (socket.destroyed || socket.writableEnded) return;
    socket.end();
    // Keep reading, or we would never see the peer's FIN.
    socket.resume();
    const linger = setTimeout(() => socket.destroy(), lingerMs);
    socket.once("close", () => clearTimeout(linger));
  }

  destroy(): void {
    this.#closedLocally = true;
    if (this.#handler === null) this.#socket.on("error", () => {});
    this.#socket.destroy();
  }
}

/**
 * The peer's IP address. Undefined for a Unix socket. A listener on "::" gets the address of an IPv4 peer in the form
 * `::ffff:192.0.2.1`, which neither certificates nor DNS know.
 */
export function remoteIpOf(socket: net.Socket): string | undefined {
  return socket.remoteAddress?.replace(/^::ffff:(?=.*\.)/i, "");
}

/** The peer's "host:port", or "@" for a Unix socket, as in Go. */
export function remoteOf(socket: net.Socket): string {
  const ip = remoteIpOf(socket);
  return ip === undefined ? "@" : `${ip}:${socket.remotePort}`;
}

/** The address in the form that `net.connect` and `Server.listen` take. */
export function socketAddress(address: StreamAddress): { path: string } | { host: string; port: number } {
  const { host, port, path, ip } = address;
  return path === undefined ? { host: ip ?? host, port } : { path };
}

/** Like `StreamNetwork.listen`, but yields raw sockets. Listens on a TCP port (with TCP_NODELAY) or a Unix socket. */
export async function listenSockets(
  address: StreamAddress,
  accept: (socket: net.Socket) => void,
): Promise<StreamListener> {
  if (address.path !== undefined) await removeStale(address.path);
  const server = net.createServer({
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: KEEP_ALIVE_MS,
    highWaterMark: HIGH_WATER_MARK_BYTES,
  });
  server.on("connection", accept);
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen({ ...socketAddress(address), backlog: BACKLOG }, () => {
      server.off("error", reject);
      // From here on only accept() can fail (EMFILE). That loses one connection, and the listener keeps running.
      server.on("error", () => {});
      const bound = server.address() as net.AddressInfo | string;
      resolve({
        address: typeof bound === "string" ? address : { host: bound.address, port: bound.port },
        close: () => new Promise((closed) => closeListener(server, closed)),
      });
    });
  });
}

/**
 * Stops listening without waiting for open connections. `Server.close` would call back only after all of them have
 * closed.
 */
function closeListener(server: net.Server, closed: () => void): void {
  server.close();
  setImmediate(closed);
}

/** Removes a socket file left behind by a killed process. A socket with a live listener is kept. */
async function removeStale(path: string): Promise<void> {
  if (!lstatSync(path, { throwIfNoEntry: false })?.isSocket()) return;
  const isStale = await new Promise<boolean>((resolve) => {
    const socket = net.connect({ path }, () => {
      socket.destroy();
      resolve(false);
    });
    socket.on("error", (error: NodeJS.ErrnoException) => resolve(error.code === "ECONNREFUSED"));
  });
  if (isStale) rmSync(path, { force: true });
}
