/**
 * A channel that accounts for every request that passes through it, including those inside watch and keepalive streams.
 * Workloads get only such channels, so liveness covers a workload without knowing it.
 */
import type { Method } from "../../../base/codec.ts";
import type { ClientOptions } from "../../../client/client.ts";
import { type Calls, isStaleToken } from "../../../client/login.ts";
import type { StreamAddress } from "../../../env/streams.ts";
import type {
  CallOptions,
  ClientCall,
  ClientStream,
  ClientStreamHandler,
  UnaryDone,
} from "../../../grpc/connection.ts";
import { GrpcError, StatusCode } from "../../../grpc/status.ts";
import type {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  WatchRequest,
  WatchResponse,
} from "../../../proto/gen/etcdserverpb.ts";
import { Election, Lease, Watch } from "../../../proto/gen/rpc.ts";
import type { KnownShape } from "../../model/account.ts";
import type { Canceller } from "../cancel/canceller.ts";
import { cancelling } from "../cancel/channel.ts";
import { observedStream } from "../observed-stream.ts";
import { outcomeOf, reasonOf } from "../outcomes.ts";
import type { Accountant, OpenRequest } from "./accountant.ts";

const ENDED_EARLY = new GrpcError(StatusCode.UNAVAILABLE, "the stream ended without a response");
const ENDED_BY_MEMBER = "unavailable: the member ended the stream";

/** The options of an `EtcdClient` that have `accountant` account for its requests, and `canceller` cancel some. */
export function accountedBy(
  accountant: Accountant,
  canceller?: Canceller,
): Pick<ClientOptions, "wrapChannel" | "watchProgress"> {
  return {
    // The client's own progress requests would be counted as the workload's, and a member may ignore them.
    watchProgress: false,
    wrapChannel: (channel, { address }) => new AccountedChannel(cancelling(channel, canceller), accountant, address),
  };
}

export class AccountedChannel implements Calls {
  readonly #channel: Calls;
  readonly #accountant: Accountant;
  readonly #address: StreamAddress;
  #isClosed = false;

  constructor(channel: Calls, accountant: Accountant, address: StreamAddress) {
    this.#channel = channel;
    this.#accountant = accountant;
    this.#address = address;
  }

  /** An address leads to another member once its own has been removed. */
  get #member(): string {
    return this.#accountant.memberAt(this.#address);
  }

  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
    done: UnaryDone<Response>,
  ): ClientCall {
    // Only `KvWorkload` encodes its own requests, and the history has each of them as an operation.
    if (request instanceof Uint8Array) return this.#channel.unary(method, request, options, done);
    const open = this.#accountant.open(this.#member, method.path, request);
    const endWrites = this.#accountant.writeBudget?.sendRequest(method.path, request);
    let isCancelled = false;
    const call = this.#channel.unary(method, request, options, (error, response) => {
      if (error !== null && (isCancelled || this.#isClosed)) this.#accountant.abandoned(open);
      else this.#accountant.ended(open, error, options.timeoutMs);
      if (error === null || outcomeOf(error) === "failed") endWrites?.();
      done(error, response);
    });
    return {
      cancel() {
        isCancelled = true;
        call.cancel();
      },
    };
  }

  stream<Request, Response>(
    method: Method<Request, Response>,
    options: CallOptions,
    handler: ClientStreamHandler<Response>,
  ): ClientStream<Request> {
    const requests = new StreamRequests(this.#accountant, this.#member, method.path);
    const closing = (error: GrpcError | null): void => {
      if (this.#isClosed) requests.abandon();
      requests.closed(error, options.timeoutMs);
    };
    const stream = this.#channel.stream(method, options, new AccountedHandler(requests, handler, closing));
    return observedStream(stream, method, {
      sending: (request) => requests.sent(request),
      cancelling: () => requests.abandon(),
      ending: () => requests.halfClose(),
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#channel.close();
  }
}

/** A class rather than closures: with thousands of streams, each object on a response's path is a cache miss. */
class AccountedHandler<Response> implements ClientStreamHandler<Response> {
  readonly #requests: StreamRequests;
  readonly #handler: ClientStreamHandler<Response>;
  readonly #closing: (error: GrpcError | null) => void;
  readonly #isWatch: boolean;

  constructor(
    requests: StreamRequests,
    handler: ClientStreamHandler<Response>,
    closing: (error: GrpcError | null) => void,
  ) {
    this.#requests = requests;
    this.#handler = handler;
    this.#closing = closing;
    this.#isWatch = requests.isWatch;
  }

  message(response: Response): void {
    if (!this.#isWatch || !hasOnlyEvents(response as WatchResponse)) this.#requests.received(response);
    this.#handler.message(response);
  }

  drained(): void {
    this.#handler.drained?.();
  }

  closed(error: GrpcError | null): void {
    this.#closing(error);
    this.#handler.closed(error);
  }
}

/** Such a response answers no request. */
function hasOnlyEvents({ created, canceled, events }: WatchResponse): boolean {
  return !created && !canceled && events.length > 0;
}

/** What a response must name to answer a request: a lease, a watch to cancel, or the kind of request. */
type ResponseKey = bigint | "creation" | "progress" | "stream";

/** The unanswered requests and the watches of one stream. A member answers requests with the same key in order. */
class StreamRequests {
  readonly #accountant: Accountant;
  readonly #member: string;
  readonly #path: string;
  readonly #pending: { readonly key: ResponseKey; readonly request: OpenRequest }[] = [];
  /** The watches that the member has confirmed and not ended. */
  readonly #watches = new Set<bigint>();
  /** The watches that the client has asked to cancel, and that the member has not ended yet. */
  readonly #cancelled = new Set<bigint>();
  #isEndedByClient = false;

  constructor(accountant: Accountant, member: string, path: string) {
    this.#accountant = accountant;
    this.#member = member;
    this.#path = path;
  }

  get isWatch(): boolean {
    return this.#path === Watch.Watch.path;
  }

  sent(message: unknown): void {
    if (this.isWatch) this.#watchRequest(message as WatchRequest);
    else if (this.#path === Lease.LeaseKeepAlive.path) this.#expect((message as LeaseKeepAliveRequest).id, message);
    else this.#expect("stream", message);
  }

  received(message: unknown): void {
    if (this.isWatch) this.#watchResponse(message as WatchResponse);
    else if (this.#path === Lease.LeaseKeepAlive.path) this.#answer((message as LeaseKeepAliveResponse).id);
    // Unlike other streams of responses, this one has no end.
    else if (this.#path === Election.Observe.path) this.#answer("stream");
  }

  /** The client has sent its last request, to which a member may respond by ending the stream. */
  halfClose(): void {
    this.#isEndedByClient = true;
  }

  abandon(): void {
    this.#isEndedByClient = true;
    for (const id of this.#watches) this.#forget(id);
    for (const { request } of this.#pending.splice(0)) this.#accountant.abandoned(request);
  }

  closed(error: GrpcError | null, timeoutMs: number | undefined): void {
    const hasTimedOut = timeoutMs !== undefined && error?.code === StatusCode.DEADLINE_EXCEEDED;
    if (this.#watches.size > 0 && !hasTimedOut) this.#broke(error === null ? ENDED_BY_MEMBER : reasonOf(error));
    for (const id of this.#watches) this.#forget(id);
    for (const { key, request } of this.#pending.splice(0)) {
      // A request that was overdue already did not fail for the reason that ended its stream, such as a later fault.
      if (key !== "stream" && this.#accountant.isOverdue(request)) this.#accountant.abandoned(request);
      else this.#accountant.ended(request, error ?? (key === "stream" ? null : ENDED_EARLY), timeoutMs);
    }
  }

  #watchRequest({ requestUnion: request }: WatchRequest): void {
    if (request?.kind === "createRequest")
      this.#expect("creation", null, request.value.startRevision > 0 ? "watch-from-revision" : "watch-from-now");
    else if (request?.kind === "progressRequest") {
      // A lagging stream answers none, so they would otherwise pile up.
      const first = this.#pending.find(({ key }) => key === "progress");
      if (first !== undefined && this.#accountant.isOverdue(first.request))
        this.#accountant.abandoned(this.#take("progress") as OpenRequest);
      this.#expect("progress", null, "watch-progress");
    } else if (request?.kind === "cancelRequest") this.#cancel(request.value.watchId);
  }

  #cancel(watchId: bigint): void {
    // A member need not confirm the cancellation of a watch that it has ended itself.
    if (this.#watches.has(watchId)) this.#expect(watchId, null, "watch-cancel");
    // A client that chooses its own ids can cancel a watch before the member has confirmed it.
    if (this.#watches.has(watchId) || this.#pending.some(({ key }) => key === "creation")) this.#cancelled.add(watchId);
  }

  #watchResponse({ created, canceled, watchId, events, cancelReason, compactRevision }: WatchResponse): void {
    if (created && canceled) {
      const request = this.#take("creation");
      const isExpected = compactRevision > 0 || isStaleToken(cancelReason);
      if (request !== null && isExpected) this.#accountant.record(request, "expected", `canceled: ${cancelReason}`);
      else if (request !== null)
        this.#accountant.ended(request, new GrpcError(StatusCode.FAILED_PRECONDITION, cancelReason, false));
    } else if (created) {
      if (this.#watches.size === 0) this.#accountant.watchStreams.opened(this.#member);
      this.#watches.add(watchId);
      this.#answer("creation");
    } else if (canceled) {
      const isExplained = this.#cancelled.delete(watchId) || compactRevision > 0;
      if (this.#watches.has(watchId) && !isExplained)
        this.#broke(`the member cancelled a watch: ${cancelReason || "no reason given"}`);
      this.#forget(watchId);
      this.#answer(watchId);
    } else if (events.length === 0) this.#answer("progress");
  }

  #broke(reason: string): void {
    if (!this.#isEndedByClient) this.#accountant.watchStreams.broke(this.#member, reason);
  }

  #forget(watchId: bigint): void {
    if (this.#watches.delete(watchId) && this.#watches.size === 0) this.#accountant.watchStreams.closed(this.#member);
  }

  #expect(key: ResponseKey, message: unknown, shape?: KnownShape): void {
    this.#pending.push({ key, request: this.#accountant.open(this.#member, this.#path, message, shape) });
  }

  #answer(key: ResponseKey): void {
    const request = this.#take(key);
    if (request !== null) this.#accountant.ended(request, null);
  }

  #take(key: ResponseKey): OpenRequest | null {
    const at = this.#pending.findIndex((one) => one.key === key);
    return at < 0 ? null : (this.#pending.splice(at, 1)[0]?.request ?? null);
  }
}
