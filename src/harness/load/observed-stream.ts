/** Lets a channel that wraps another see what its caller does with a stream. */
import type { Method } from "../../base/codec.ts";
import type { ClientStream } from "../../grpc/connection.ts";

interface StreamObserver<Request> {
  sending(request: Request): void;
  cancelling?(): void;
  ending?(): void;
}

/** Returns a stream that tells `observer` of each action, and then passes it on to `stream`. */
export function observedStream<Request, Response>(
  stream: ClientStream<Request>,
  method: Method<Request, Response>,
  observer: StreamObserver<Request>,
): ClientStream<Request> {
  return {
    send(request) {
      observer.sending(request);
      return stream.send(request);
    },
    sendEncoded(request) {
      observer.sending(method.request.decode(request));
      return stream.sendEncoded(request);
    },
    cancel() {
      observer.cancelling?.();
      stream.cancel();
    },
    end() {
      observer.ending?.();
      stream.end();
    },
    pause: () => stream.pause(),
    resume: () => stream.resume(),
    get queuedBytes() {
      return stream.queuedBytes;
    },
  };
}
