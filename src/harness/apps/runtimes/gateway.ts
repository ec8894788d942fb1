/**
 * The near end of an instance's links. It ends TLS and reads along, so that the instance's calls are measured, and
 * faults know its leases, watches and writes, whatever its transport. Behind it are the link's proxy, the member's
 * client proxy, and the member.
 */
import { once } from "node:events";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import type { GatewayPorts, InstanceTraffic } from "../cluster/applications.ts";
import { type CallObserver, type ConnectionObserver, UNOBSERVED_CONNECTION } from "../model/calls.ts";
import type { KeyRange, TrafficEvent, TrafficListener } from "../model/traffic-events.ts";
import { Tap } from "./tap/tap.ts";
import type { Transport } from "./transport.ts";

const HOST = "127.0.0.1";
const CONNECTIONS_MAX = 4096;
const LEASES_MAX = 1000;

/** For each relayed connection, the socket that writes to it: the same one, or TLS on top of it. */
const WRITERS = new WeakMap<Socket, Socket>();

/** Owns listeners on 127.0.0.1, and the connections that they accept. */
export class Listeners {
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();

  /** Resolves with the port. */
  async add(accept: (socket: Socket) => void): Promise<number> {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
      this.#sockets.add(socket);
      socket.on("error", () => undefined).once("close", () => this.#sockets.delete(socket));
      accept(socket);
    });
    server.maxConnections = CONNECTIONS_MAX;
    this.#servers.push(server);
    await once(server.listen(0, HOST), "listening");
    return (server.address() as AddressInfo).port;
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}

/** Passes bytes both ways between `client`, which is `raw` or TLS on top of it, and `server`. */
export function relay(raw: Socket, client: Socket, server: Socket, tap?: Tap): void {
  WRITERS.set(raw, client);
  client.on("data", (bytes: Buffer) => tap?.read("request", bytes)).pipe(server);
  server.on("data", (bytes: Buffer) => {
    // The tap's listener may reset the connection, to keep this response from the client.
    tap?.read("response", bytes);
    if (!raw.destroyed && !client.write(bytes)) server.pause();
  });
  client.on("drain", () => server.resume());
  server.on("end", () => client.end());
  client.on("error", () => raw.destroy());
  server.on("error", () => reset(raw));
  raw.once("close", () => (client.readableEnded ? server.destroySoon() : server.destroy()));
}

function reset(socket: Socket): void {
  // A socket that is sending its FIN cannot be reset. Node would leak its handle, and then never exit.
  if ((WRITERS.get(socket) ?? socket).writableEnded) socket.destroy();
  else if (!socket.destroyed) socket.resetAndDestroy();
}

export class Gateway implements InstanceTraffic {
  opened = 0;
  listener: TrafficListener = () => undefined;
  calls: CallObserver = { connect: () => UNOBSERVED_CONNECTION };
  readonly leases: Set<bigint> = new Set();
  readonly #transport: Transport;
  /** The open watches, each with the member that holds it. */
  readonly #watches = new Map<KeyRange, string>();
  /** The open connections, each with the member that it leads to. */
  readonly #sockets = new Map<Socket, { readonly to: string; readonly observer: ConnectionObserver }>();
  /** The faults that wait for a response to lose. */
  readonly #waiting = new Set<(isLost: boolean) => void>();

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  get open(): number {
    return this.#sockets.size;
  }

  get watches(): number {
    return this.#watches.size;
  }

  get connectedMembers(): ReadonlySet<string> {
    return new Set(this.#sockets.values().map(({ to }) => to));
  }

  get watchedMembers(): ReadonlySet<string> {
    return new Set(this.#watches.values());
  }

  /** Implements `GatewayPorts.connections`. */
  connectionsTo(member: string): GatewayPorts["connections"] {
    return [...this.#sockets].flatMap(([{ remotePort, localPort }, { to }]) =>
      to === member && remotePort !== undefined && localPort !== undefined ? [[remotePort, localPort] as const] : [],
    );
  }

  /** Serves one of the instance's connections to `member` through the proxy at `port`. */
  serve(raw: Socket, member: string, port: number): void {
    const observer = this.calls.connect(member);
    const tap = new Tap((event) => this.#read(event, raw, member), observer);
    this.opened++;
    this.#sockets.set(raw, { to: member, observer });
    this.listener({ kind: "connected", member });
    raw.once("close", () => {
      this.#sockets.delete(raw);
      observer.ended("other");
      tap.close();
    });
    this.#transport(raw, { host: HOST, port }, (client, server) => {
      // The calls end when either side closes. The socket stays open for as long as a frozen member does not follow.
      for (const event of ["end", "error"]) {
        client.once(event, () => observer.ended("instance"));
        server.once(event, () => observer.ended("other"));
      }
      relay(raw, client, server, tap);
    });
  }

  reset(): void {
    for (const socket of this.#sockets.keys()) this.#reset(socket);
  }

  loseResponse(signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      if (signal.aborted) return resolve(false);
      this.#waiting.add(resolve);
      signal.addEventListener("abort", () => this.#waiting.delete(resolve) && resolve(false), { once: true });
    });
  }

  #read(event: TrafficEvent, socket: Socket, member: string): void {
    if (event.kind === "leased") this.#leased(event.lease);
    else if (event.kind === "wrote") this.#wrote(socket);
    else if (event.kind === "watch-opened") this.#watches.set(event.watch, member);
    else if (event.kind === "watch-closed") this.#watches.delete(event.watch);
    this.listener(event);
  }

  /** Keeps the leases that were used last. */
  #leased(id: bigint): void {
    this.leases.delete(id);
    this.leases.add(id);
    if (this.leases.size > LEASES_MAX) this.leases.delete(this.leases.values().next().value as bigint);
  }

  #wrote(socket: Socket): void {
    const [first] = this.#waiting;
    if (first === undefined || socket.destroyed) return;
    this.#waiting.delete(first);
    this.#reset(socket);
    first(true);
  }

  /** The calls fail at once, although the tap may still read their responses in the bytes at hand. */
  #reset(socket: Socket): void {
    this.#sockets.get(socket)?.observer.ended("other");
    reset(socket);
  }
}
