/**
 * The connections to the store under test. They send raw gRPC, because the client library would hide what the rows
 * look for: it retries, resumes watches and chooses watch IDs.
 */
import { assert } from "../../base/assert.ts";
import type { Method } from "../../base/codec.ts";
import { Prng } from "../../base/prng.ts";
import { parseEndpoint } from "../../client/endpoints.ts";
import { type Input, toMessage } from "../../client/request.ts";
import { REQUIRE_LEADER } from "../../client/route.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { nodeStreams } from "../../env/node/streams.ts";
import { type TlsOptions, tlsStreams } from "../../env/node/streams-tls.ts";
import { GrpcChannel } from "../../grpc/channel.ts";
import type { ClientStreamHandler } from "../../grpc/client-call.ts";
import type { LeaseGrantResponse } from "../../proto/gen/etcdserverpb.ts";
import { Auth, Lease, Watch } from "../../proto/gen/rpc.ts";
import type { MessageCodec } from "../../proto/wire.ts";
import { GatewayChannel } from "../load/gateway-channel.ts";
import type { WriteBudget } from "../load/write-budget.ts";
import type { Scope } from "./scope.ts";

/** The largest response that a row provokes is a watch response of 3 MB. */
const RESPONSE_MAX_BYTES = 16 * 2 ** 20;

/** What the channels over gRPC and through the gateway have in common. */
export type Channel = Pick<GatewayChannel, "callUnary" | "stream" | "close">;

export interface SendOptions {
  /** The index of the endpoint, modulo their number. Default: 0. */
  readonly via?: number;
  /** An auth token to send instead of the store's own. */
  readonly token?: string;
  /** A channel to use instead of the endpoint's, such as one with another certificate. */
  readonly channel?: Channel;
}

export interface OpenStream<Request> {
  send(request: Request): void;
  cancel(): void;
}

interface StoreOptions {
  /** One channel for each endpoint. The store closes them. */
  readonly channels: readonly Channel[];
  /** The same for the endpoints' JSON gateways. Default: none. */
  readonly gateways?: readonly Channel[];
  readonly scope: Scope;
  /** If false, a request outside `scope` is an assertion failure, and is not sent. */
  readonly isDisposable: boolean;
  /** Whether the channels show a client certificate. Default: false. */
  readonly hasCertificate?: boolean;
  /** How long to wait for each response. */
  readonly timeoutMs: number;
}

export function channelTo(endpoint: string, tls: TlsOptions): GrpcChannel {
  const { address, secure } = parseEndpoint(endpoint);
  return new GrpcChannel({
    network: secure ? tlsStreams(tls) : nodeStreams,
    address,
    authority: new URL(endpoint).host,
    scheme: secure ? "https" : "http",
    clock: nodeClock,
    prng: new Prng(address.port),
    messageLimits: { maxReceiveBytes: RESPONSE_MAX_BYTES },
  });
}

/** Completes a request with default values. */
export function requestOf<Request>(method: Method<Request, unknown>, input: Input<Request>): Request {
  return toMessage(method.request as MessageCodec<Request>, input, method.path);
}

export class Store {
  readonly scope: Scope;
  readonly isDisposable: boolean;
  readonly hasCertificate: boolean;
  readonly timeoutMs: number;
  /** Counts the writes, if the store's quota is guarded. */
  writeBudget: WriteBudget | undefined;
  readonly #channels: readonly Channel[];
  readonly #gateways: readonly Channel[];
  #token: string | undefined;

  static at(endpoints: readonly string[], tls: TlsOptions, options: Omit<StoreOptions, "channels">): Store {
    const channels = endpoints.map((endpoint) => channelTo(endpoint, tls));
    const gateways = endpoints.map((endpoint) => new GatewayChannel(endpoint, tls));
    return new Store({ ...options, channels, gateways, hasCertificate: tls.cert !== undefined });
  }

  constructor({ channels, gateways = [], scope, isDisposable, hasCertificate = false, timeoutMs }: StoreOptions) {
    this.#channels = channels;
    this.#gateways = gateways;
    this.scope = scope;
    this.isDisposable = isDisposable;
    this.hasCertificate = hasCertificate;
    this.timeoutMs = timeoutMs;
  }

  /** A view of this store whose requests go through the JSON gateway. It needs no `close` of its own. */
  throughGateway(): Store {
    const { scope, isDisposable, hasCertificate, timeoutMs } = this;
    const view = new Store({ channels: this.#gateways, scope, isDisposable, hasCertificate, timeoutMs });
    view.writeBudget = this.writeBudget;
    view.#token = this.#token;
    return view;
  }

  /** The index of each endpoint. */
  get endpoints(): readonly number[] {
    return this.#channels.map((_, i) => i);
  }

  get isLoggedIn(): boolean {
    return this.#token !== undefined;
  }

  /** Gets a token, which all later requests carry. Rejects with `GrpcError`. */
  async logIn(name: string, password: string): Promise<void> {
    const request = { name, password };
    this.#token = (await this.#channel(0).callUnary(Auth.Authenticate, request, { timeoutMs: this.timeoutMs })).token;
  }

  /** Sends one request, once. Rejects with `GrpcError`. */
  async unary<Request, Response>(
    method: Method<Request, Response>,
    input: Input<Request>,
    { via = 0, token = this.#token, channel = this.#channel(via) }: SendOptions = {},
  ): Promise<Response> {
    const request = this.#admitted(method, requestOf(method, input));
    const options = { timeoutMs: this.timeoutMs, metadata: metadataOf(token) };
    const endWrites = this.writeBudget?.sendRequest(method.path, request);
    const response = await channel.callUnary(method, request, options);
    endWrites?.();
    if (method.path === Lease.LeaseGrant.path) this.scope.leases.add((response as LeaseGrantResponse).id);
    return response;
  }

  /** Opens a stream, which the caller must cancel. */
  stream<Request, Response>(
    method: Method<Request, Response>,
    handler: ClientStreamHandler<Response>,
    { via = 0, token = this.#token, channel = this.#channel(via) }: SendOptions = {},
  ): OpenStream<Request> {
    // kube-apiserver sends this metadata with its watches, and with no other call.
    const metadata = new Map([...metadataOf(token), ...(method.path === Watch.Watch.path ? REQUIRE_LEADER : [])]);
    const stream = channel.stream(method, { metadata }, handler);
    const send = (request: Request): void => {
      stream.send(this.#admitted(method, request));
      if (!method.requestStream) stream.end();
    };
    return { send, cancel: () => stream.cancel() };
  }

  close(): void {
    for (const channel of [...this.#channels, ...this.#gateways]) channel.close();
  }

  #admitted<Request>({ path }: Method<Request, unknown>, request: Request): Request {
    const isAllowed = this.isDisposable || this.scope.allows(path, request);
    assert(isAllowed, "a cluster that is not disposable only gets requests for the run's own keys and leases", {
      path,
    });
    return request;
  }

  #channel(via: number): Channel {
    return this.#channels[via % this.#channels.length] as Channel;
  }
}

function metadataOf(token: string | undefined): ReadonlyMap<string, string> {
  return new Map(token === undefined ? [] : [["token", token]]);
}
