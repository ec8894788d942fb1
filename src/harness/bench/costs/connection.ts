/**
 * One connection to one member. Unlike the client library, it resumes no stream, and repeats a call only after its
 * token has expired. So the store gets exactly the requests of a case.
 */
import type { Method } from "../../../base/codec.ts";
import { Prng } from "../../../base/prng.ts";
import { Queue } from "../../../base/queue.ts";
import { parseEndpoint } from "../../../client/endpoints.ts";
import { type Calls, LoggedInChannel, type Login } from "../../../client/login.ts";
import { type Input, toMessage } from "../../../client/request.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import type { StreamNetwork } from "../../../env/streams.ts";
import { GrpcChannel } from "../../../grpc/channel.ts";
import type { ClientStream } from "../../../grpc/connection.ts";
import { GrpcError, StatusCode } from "../../../grpc/status.ts";
import type { MessageCodec } from "../../../proto/wire.ts";

/** A stream stops reading while this many of its responses wait for `next`. */
const UNREAD_MAX = 10_000;

/** An open stream had no response within the deadline. */
export class StreamSilence extends GrpcError {}

interface ConnectionOptions {
  readonly endpoint: string;
  readonly network: StreamNetwork;
  readonly login: Login | null;
  /** How long to wait for each response. */
  readonly deadlineMs: number;
}

/** The owner must call `close`, which also ends the streams. */
export class Connection {
  readonly deadlineMs: number;
  readonly #calls: Calls;

  constructor({ endpoint, network, login, deadlineMs }: ConnectionOptions) {
    const { address, secure } = parseEndpoint(endpoint);
    const channel = new GrpcChannel({
      network,
      address,
      authority: new URL(endpoint).host,
      scheme: secure ? "https" : "http",
      clock: nodeClock,
      prng: new Prng(address.port),
    });
    this.#calls = login === null ? channel : new LoggedInChannel(channel, login, nodeClock);
    this.deadlineMs = deadlineMs;
  }

  /** Rejects with `GrpcError`. */
  call<Request, Response>(method: Method<Request, Response>, request: NoInfer<Input<Request>>): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.#calls.unary(method, messageOf(method, request), { timeoutMs: this.deadlineMs }, (error, response) =>
        error === null ? resolve(response as Response) : reject(error),
      );
    });
  }

  stream<Request, Response>(method: Method<Request, Response>): Stream<Request, Response> {
    return new Stream(this.#calls, method, this.deadlineMs);
  }

  close(): void {
    this.#calls.close();
  }
}

/** A streaming call with a single reader. */
export class Stream<Request, Response> {
  readonly #method: Method<Request, Response>;
  readonly #deadlineMs: number;
  readonly #call: ClientStream<Request>;
  readonly #unread = new Queue<Response>();
  /** Undefined while the stream is open, and null if it has ended without an error. */
  #error: GrpcError | null | undefined;
  #wake: (() => void) | null = null;

  constructor(calls: Calls, method: Method<Request, Response>, deadlineMs: number) {
    this.#method = method;
    this.#deadlineMs = deadlineMs;
    const message = (response: Response): void => {
      this.#unread.push(response);
      if (this.#unread.length === UNREAD_MAX) this.#call.pause();
      this.#wake?.();
    };
    const closed = (error: GrpcError | null): void => {
      this.#error = error;
      this.#wake?.();
    };
    this.#call = calls.stream(method, {}, { message, closed });
  }

  send(request: Input<Request>): void {
    this.#call.send(messageOf(this.#method, request));
  }

  /** The next response. Rejects with `GrpcError` after the deadline, and if the stream ends first. */
  async next(): Promise<Response> {
    const response = await this.#nextOrEnd();
    if (response === undefined) throw new GrpcError(StatusCode.ABORTED, "the member ended the stream");
    return response;
  }

  /** Sends the only request of a server-streaming call, and yields all of its responses. */
  async *responsesTo(request: Input<Request>): AsyncGenerator<Response> {
    this.send(request);
    this.#call.end();
    for (let response = await this.#nextOrEnd(); response !== undefined; response = await this.#nextOrEnd())
      yield response;
  }

  cancel(): void {
    this.#call.cancel();
  }

  async #nextOrEnd(): Promise<Response | undefined> {
    if (this.#unread.length === 0 && this.#error === undefined) await this.#arrival();
    if (this.#unread.length === UNREAD_MAX) this.#call.resume();
    if (this.#unread.length === 0 && this.#error) throw this.#error;
    return this.#unread.shift();
  }

  #arrival(): Promise<void> {
    return new Promise((resolve, reject) => {
      const expire = (): void => reject(new StreamSilence(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded"));
      const timer = setTimeout(expire, this.#deadlineMs);
      this.#wake = () => {
        this.#wake = null;
        clearTimeout(timer);
        resolve();
      };
    });
  }
}

function messageOf<Request>(method: Method<Request, unknown>, request: Input<Request>): Request {
  return toMessage(method.request as MessageCodec<Request>, request, method.path);
}
