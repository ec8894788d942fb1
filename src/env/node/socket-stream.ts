/** What TCP and TLS share: a `ByteStream` over one of Node's sockets, and a port that hands out sockets. */
import { lstatSync, rmSync } from "node:fs";
import net from "node:net";
import type { ByteStream, StreamAddress, StreamHandler, StreamListener } from "../streams.ts";

/** Bytes a socket queues before `write` says to wait. (TLS sockets of a server have Node's own, lower mark.) */
export const HIGH_WATER_MARK_BYTES: number = 256 * 1024;
export const KEEP_ALIVE_MS = 15_000;
/** How long a peer may take to close its side after we have closed ours. */
const LINGER_MS = 2_000;
const BACKLOG = 1_024;
/** In TLS 1.3 a client hears only behind the handshake what came of its certificate, and from Node's servers not even that. */
const REFUSED = "remote error: tls: bad certificate, as it seems: the connection was ended right after the handshake";

export class SocketStream implements ByteStream {
  readonly remote: string;
  readonly commonName: string | undefined;
  readonly copies = true;
  readonly #socket: net.Socket;
  readonly #connectEvent: "connect" | "secureConnect";
  #handler: StreamHandler | null = null;
  #error: Error | null = null;
  /** The other end of a dialled TLS connection has not said a word since the handshake. */
  #isSilent = false;
  #isOver = false;

  /** `connectEvent`: what a socket that was dialled says when it is ready; accepted ones say nothing. */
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
      this.#isSilent = this.#connectEvent === "secureConnect";
      handler.connected?.();
    });
    socket.on("data", (bytes) => {
      this.#isSilent = false;
      handler.data(bytes);
    });
    socket.on("drain", () => handler.drained?.());
    socket.on("error", (error) => {
      this.#error = error;
    });
    socket.on("close", () => handler.closed(this.#isSilent && !this.#isOver ? new Error(REFUSED) : this.#error));
  }

  write(bytes: Uint8Array): boolean {
    // After the end there is nobody to tell: `closed` is already on its way.
    if (this.#socket.writableEnded || this.#socket.destroyed) return true;
    return this.#socket.write(bytes);
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(lingerMs: number = LINGER_MS): void {
    const socket = this.#socket;
    this.#isOver = true;
    if (socket.destroyed || socket.writableEnded) return;
    socket.end();
    // What the peer still sends must be read and dropped, or its FIN is never seen.
    socket.resume();
    const linger = setTimeout(() => socket.destroy(), lingerMs);
    socket.once("close", () => clearTimeout(linger));
  }

  destroy(): void {
    this.#isOver = true;
    if (this.#handler === null) this.#socket.on("error", () => {});
    this.#socket.destroy();
  }
}

/** "host:port" of the other end; of a Unix socket "@", as Go has it. */
export function remoteOf(socket: net.Socket): string {
  return socket.remoteAddress === undefined ? "@" : `${socket.remoteAddress}:${socket.remotePort}`;
}

/** Of `net.connect`'s options, where to. */
export function dialledOf({ host, port, path }: StreamAddress): { path: string } | { host: string; port: number } {
  return path === undefined ? { host, port } : { path };
}

/** Listens on a TCP port, Nagle's delay off, or on a Unix socket; as `StreamNetwork.listen`, but with plain sockets. */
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
    server.listen({ ...dialledOf(address), backlog: BACKLOG }, () => {
      server.off("error", reject);
      // From here on only accept() itself can fail (out of file descriptors): the connection is lost, the listener stays.
      server.on("error", () => {});
      const bound = server.address() as net.AddressInfo | string;
      resolve({
        address: typeof bound === "string" ? address : { host: bound.address, port: bound.port },
        close: () => new Promise((closed) => closeListener(server, closed)),
      });
    });
  });
}

/** `Server.close` calls back only when every connection is gone too; ours belong to their owners, so the port alone counts. */
function closeListener(server: net.Server, closed: () => void): void {
  server.close();
  setImmediate(closed);
}

/** A Unix socket that a killed process has left is in the way of the next one; one that somebody listens on stays. */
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
