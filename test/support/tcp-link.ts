/** A TCP proxy for tests that need a network partition, or that wait for a response to another process. */
import { EventEmitter } from "node:events";
import net from "node:net";

/**
 * A proxy on 127.0.0.1 that can be cut. While cut, it silently drops all data in both directions, like an unplugged
 * cable.
 */
export class TcpLink {
  readonly #server: net.Server;
  readonly #sockets = new Set<net.Socket>();
  readonly #responses = new EventEmitter<{ data: [Buffer] }>();
  #cut = false;

  private constructor(server: net.Server) {
    this.#server = server;
  }

  static async open(targetPort: number): Promise<TcpLink> {
    const server = net.createServer();
    const link = new TcpLink(server);
    server.on("connection", (inbound) => link.#join(inbound, net.connect(targetPort, "127.0.0.1")));
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()));
    return link;
  }

  get port(): number {
    return (this.#server.address() as net.AddressInfo).port;
  }

  cut(): void {
    this.#cut = true;
  }

  /** Restores the link and closes the existing connections, because they have lost data. */
  heal(): void {
    this.#cut = false;
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Resolves once the target has sent `text` on any connection. The text must not be split between two reads. */
  nextResponse(text: string): Promise<void> {
    return new Promise((resolve) => {
      const listener = (bytes: Buffer): void => {
        if (!bytes.includes(text)) return;
        this.#responses.off("data", listener);
        resolve();
      };
      this.#responses.on("data", listener);
    });
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
  }

  #join(inbound: net.Socket, outbound: net.Socket): void {
    const forward = (from: net.Socket, to: net.Socket): void => {
      this.#sockets.add(from);
      from.on("data", (bytes) => {
        if (!this.#cut) to.write(bytes);
      });
      from.on("error", () => {});
      from.on("close", () => {
        this.#sockets.delete(from);
        to.destroy();
      });
    };
    forward(inbound, outbound);
    forward(outbound, inbound);
    outbound.on("data", (bytes: Buffer) => this.#responses.emit("data", bytes));
  }
}
