/** etcd-ts with one shape of request broken: it fails one in five of them, or answers none. */
import { serve } from "../../../src/etcd/server/process.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { WatchResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { KV, Watch } from "../../../src/proto/gen/rpc.ts";
import { type Breakage, CONTROL_KEY, SHAPES } from "./breakages.ts";

const BROKEN = new GrpcError(StatusCode.INTERNAL, "broken on purpose");
const NO_SPACE = new GrpcError(StatusCode.RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded");
/** The term of a new cluster's first leader. */
const FIRST_TERM = 2;
const FAILS_ONE_IN = 5;

export function serveBroken(initial: Breakage | null): void {
  let breakage = initial;
  let member: { status: { term: number } } | null = null;
  let requests = 0;
  const connections = new Set<string>();
  const isActive = () => breakage?.from === "start" || (breakage !== null && (member?.status.term ?? 0) > FIRST_TERM);
  const breaks = (path: string, request: unknown, remote: string): boolean => {
    const isFirst = !connections.has(remote);
    connections.add(remote);
    if (breakage === null || !isActive() || (breakage.shape === "connect" && !isFirst)) return false;
    const [method, matches] = SHAPES[breakage.shape];
    return method.path === path && matches(request) && (breakage.how === "silence" || ++requests % FAILS_ONE_IN === 0);
  };

  const { unary, streaming } = GrpcServer.prototype;
  GrpcServer.prototype.unary = function (method, handler) {
    unary.call(this, method, (request, call) => {
      if (method === KV.Put && Buffer.from(request.key).toString() === CONTROL_KEY)
        breakage = JSON.parse(Buffer.from(request.value).toString());
      else if (breaks(method.path, request, call.remote))
        return breakage?.how === "silence"
          ? new Promise(() => {})
          : Promise.reject(breakage?.how === "errors" ? BROKEN : NO_SPACE);
      return handler(request, call);
    });
  };
  GrpcServer.prototype.streaming = function (method, handler) {
    streaming.call(this, method, (stream) => {
      const [receive, sendEncoded] = [stream.receive.bind(stream), stream.sendEncoded.bind(stream)];
      // Creations are confirmed in order, so one that is ignored holds up those after it.
      let ignoresCreations = false;
      stream.receive = (events) =>
        receive({
          ...events,
          message(request) {
            const isCreation = request.requestUnion?.kind === "createRequest";
            if (isCreation && ignoresCreations) return;
            if (!breaks(method.path, request, stream.remote)) events.message(request);
            else if (breakage?.how === "errors") stream.abort(BROKEN);
            else {
              ignoresCreations ||= isCreation;
              // The handler of a stream of responses must not learn that the client has finished.
              events.ended = () => {};
            }
          },
          ended: () => events.ended(),
        });
      stream.sendEncoded = (response) => {
        if (method !== Watch.Watch || breakage?.shape !== "watch-event" || !isActive()) return sendEncoded(response);
        const { watchId, events } = WatchResponse.decode(Buffer.concat(response.pieces));
        return (events.length > 0 && watchId % 2n === 1n) || sendEncoded(response);
      };
      handler(stream);
    });
  };
  serve(process.argv.slice(2), process.env, { lessor: (own) => (member = own) });
}
