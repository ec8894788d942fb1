import type { ClientStream, ClientStreamHandler } from "../grpc/connection.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";

type Act<Request> = (stream: ClientStream<Request>) => void;

/** A stream that opens later than its user thinks, and perhaps again: until it is settled, what he did with it is done anew each time. */
export class LateStream<Request> implements ClientStream<Request> {
  readonly #handler: Pick<ClientStreamHandler<never>, "closed">;
  #stream: ClientStream<Request> | null = null;
  /** Null: it will not be opened again. */
  #done: Act<Request>[] | null = [];
  #isOver = false;

  constructor(handler: Pick<ClientStreamHandler<never>, "closed">) {
    this.#handler = handler;
  }

  /** `start` is not called when the stream was cancelled. */
  open(start: () => ClientStream<Request>): void {
    if (this.#isOver) return;
    const stream = start();
    this.#stream = stream;
    for (const act of this.#done ?? []) act(stream);
  }

  /** It has ended, and will be opened anew. */
  lost(): void {
    this.#stream = null;
  }

  /** It will not. */
  settled(): void {
    this.#done = null;
  }

  /** It never opens. */
  fail(error: GrpcError): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#handler.closed(error);
  }

  get queuedBytes(): number {
    return this.#stream?.queuedBytes ?? 0;
  }

  send(request: Request): boolean {
    this.#done?.push((stream) => stream.send(request));
    return this.#stream?.send(request) ?? true;
  }

  sendEncoded(request: Uint8Array): boolean {
    this.#done?.push((stream) => stream.sendEncoded(request));
    return this.#stream?.sendEncoded(request) ?? true;
  }

  end(): void {
    this.#act((stream) => stream.end());
  }

  pause(): void {
    this.#act((stream) => stream.pause());
  }

  resume(): void {
    this.#act((stream) => stream.resume());
  }

  cancel(): void {
    if (this.#stream !== null) this.#stream.cancel();
    else this.fail(new GrpcError(StatusCode.CANCELLED, "cancelled by the caller", false));
  }

  #act(act: Act<Request>): void {
    this.#done?.push(act);
    if (this.#stream !== null) act(this.#stream);
  }
}
