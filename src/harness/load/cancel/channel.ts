/**
 * A channel that cancels some of its requests in flight, by resetting their HTTP/2 streams. It lies below every
 * workload, so none needs code for that.
 */
import type { Method } from "../../../base/codec.ts";
import type { Calls } from "../../../client/login.ts";
import type { Timer } from "../../../env/clock.ts";
import type {
  CallOptions,
  ClientCall,
  ClientStream,
  ClientStreamHandler,
  UnaryDone,
} from "../../../grpc/connection.ts";
import { type GrpcError, StatusCode } from "../../../grpc/status.ts";
import { Lease } from "../../../proto/gen/rpc.ts";
import { observedStream } from "../observed-stream.ts";
import { CancelledInFlight } from "../outcomes.ts";
import type { Canceller } from "./canceller.ts";

/** Returns `channel` itself if the plan cancels nothing. */
export function cancelling(channel: Calls, canceller: Canceller | undefined): Calls {
  return canceller === undefined ? channel : new CancellingChannel(channel, canceller);
}

class CancellingChannel implements Calls {
  readonly #channel: Calls;
  readonly #canceller: Canceller;

  constructor(channel: Calls, canceller: Canceller) {
    this.#channel = channel;
    this.#canceller = canceller;
  }

  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
    done: UnaryDone<Response>,
  ): ClientCall {
    const cancellation = new Cancellation(this.#canceller, () => call.cancel());
    cancellation.arm();
    const call: ClientCall = this.#channel.unary(method, request, options, (error, response) =>
      done(cancellation.end(error), response),
    );
    return call;
  }

  /**
   * A request in a stream can be cancelled only with the whole stream, which would hide an earlier request that hangs,
   * or a watch that has stalled. So only a stream's first request is eligible, and a keepalive behind no other.
   */
  stream<Request, Response>(
    method: Method<Request, Response>,
    options: CallOptions,
    handler: ClientStreamHandler<Response>,
  ): ClientStream<Request> {
    const cancellation = new Cancellation(this.#canceller, () => stream.cancel());
    let outstanding = 0;
    const sending = (): void => {
      if (outstanding === 0) cancellation.arm();
      outstanding++;
    };
    const stream: ClientStream<Request> = this.#channel.stream(method, options, {
      message(response) {
        // A call with a single request, such as RangeStream, is in flight until its last response.
        if (method.requestStream) cancellation.disarm();
        if (method.path === Lease.LeaseKeepAlive.path) outstanding--;
        handler.message(response);
      },
      drained: () => handler.drained?.(),
      closed: (error) => handler.closed(cancellation.end(error)),
    });
    return observedStream(stream, method, { sending });
  }

  close(): void {
    this.#channel.close();
  }
}

/** The possible cancellation of one call. */
class Cancellation {
  readonly #canceller: Canceller;
  readonly #cancel: () => void;
  #timer: Timer | null = null;
  #state: "open" | "cancelled" | "ended" = "open";

  constructor(canceller: Canceller, cancel: () => void) {
    this.#canceller = canceller;
    this.#cancel = cancel;
  }

  arm(): void {
    if (this.#state !== "open") return;
    this.#timer = this.#canceller.schedule(() => {
      this.#state = "cancelled";
      this.#cancel();
    });
  }

  disarm(): void {
    this.#timer?.cancel();
  }

  /** Returns the error that the caller is to see. */
  end(error: GrpcError | null): GrpcError | null {
    const isCancelled = this.#state === "cancelled" && error?.code === StatusCode.CANCELLED;
    this.#state = "ended";
    this.disarm();
    return isCancelled ? new CancelledInFlight(error.reached) : error;
  }
}
