/**
 * A gRPC connection that counts the bytes of each response and discards them. Reassembling a large response costs the
 * client more CPU than sending it costs the server, so an ordinary connection would measure the client.
 */
import net from "node:net";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { SocketStream } from "../../../src/env/node/socket-stream.ts";
import type { ClientRpc } from "../../../src/grpc/client-call.ts";
import { GrpcConnection } from "../../../src/grpc/connection.ts";

/** All connections read into this buffer. Nothing refers to its bytes after a read has been handled. */
const READ_BUFFER = Buffer.allocUnsafeSlow(512 * 1024);
const NO_BYTES = new Uint8Array(0);

export class DiscardingConnection extends GrpcConnection {
  readonly #minBytes: number;
  readonly #received = new WeakMap<ClientRpc, number>();

  /** A unary call succeeds with an empty response if at least `minBytes` arrived for it, and fails otherwise. */
  constructor(port: number, minBytes: number) {
    const callback = (bytes: number): boolean => socket.emit("data", READ_BUFFER.subarray(0, bytes));
    const socket = net.connect({ host: "127.0.0.1", port, noDelay: true, onread: { buffer: READ_BUFFER, callback } });
    super(new SocketStream(socket, `127.0.0.1:${port}`, "connect"), { clock: nodeClock });
    this.#minBytes = minBytes;
  }

  override data(call: ClientRpc, _bytes: Buffer, start: number, end: number): void {
    const received = (this.#received.get(call) ?? 0) + end - start;
    this.#received.set(call, received);
    if (received >= this.#minBytes) call.response = NO_BYTES;
  }
}
