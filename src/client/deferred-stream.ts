/** A gRPC stream that can be used before it is open, such as while a login is pending. */
import type { ClientStream, ClientStreamHandler } from "../grpc/connection.ts";
import type { GrpcError } from "../grpc/status.ts";
import { cancelled } from "./errors.ts";

type Operation<Request> = (stream: ClientStream<Request>) => void;

/** Records the caller's operations and replays them each time the underlying stream is opened, until `commit`. */
export class DeferredStream<Request> implements ClientStream<Request> {
  readonly #handler: Pick<ClientStreamHandler<never>, "closed">;
  #stream: ClientStream<Request> | null = null;
  /** The operations to replay; null after `commit`. */
  #replay: Operation<Request>[] | null = [];
  #isClosed = false;

  constructor(handler: Pick<ClientStreamHandler<never>, "closed">) {
    this.#handler = handler;
  }

  /** Opens the underlying stream and replays the operations. Does nothing if the stream was cancelled. */
  open(start: () => ClientStream<Request>): void {
    if (this.#isClosed) return;
    const stream = start();
    this.#stream = stream;
    for (const operation of this.#replay ?? []) operation(stream);
  }

  /** Forgets the underlying stream, which has ended and is about to be reopened. */
  detach(): void {
    this.#stream = null;
  }

  /** Stops recording, because the stream will not be reopened. */
  commit(): void {
    this.#replay = null;
  }

  /** Ends the stream with `error` without opening it. */
  fail(error: GrpcError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#handler.closed(error);
  }

  get queuedBytes(): number {
    return this.#stream?.queuedBytes ?? 0;
  }

  send(request: Request): boolean {
    this.#replay?.push((stream) => stream.send(request));
    return this.#stream?.send(request) ?? true;
  }

  sendEncoded(request: Uint8Array): boolean {
    this.#replay?.push((stream) => stream.sendEncoded(request));
    return this.#stream?.sendEncoded(request) ?? true;
  }

  end(): void {
    this.#apply((stream) => stream.end());
  }

  pause(): void {
    this.#apply((stream) => stream.pause());
  }

  resume(): void {
    this.#apply((stream) => stream.resume());
  }

  cancel(): void {
    if (this.#stream !== null) this.#stream.cancel();
    else this.fail(cancelled(false));
  }

  #apply(operation: Operation<Request>): void {
    this.#replay?.push(operation);
    if (this.#stream !== null) operation(this.#stream);
  }
}
