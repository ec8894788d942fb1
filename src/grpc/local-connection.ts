/**
 * In-process gRPC calls on behalf of one client connection of another protocol (the JSON gateway). They use the same
 * interceptors, handlers, deadlines and per-connection limits as HTTP/2 calls. The caller pulls the
 * responses, still encoded, as fast as its own client reads.
 */

import type { Method, Pieces } from "../base/codec.ts";
import { owned, ownedPieces } from "../base/owned-bytes.ts";
import { Queue } from "../base/queue.ts";
import { CallRunner, type CallRunnerOptions } from "./call-runner.ts";
import type { ResponseBudget, SlicedTask } from "./deferred-responses.ts";
import { type RequestHead, readRequestHead } from "./heads.ts";
import { messageTooLarge } from "./messages.ts";
import { MESSAGE_PREFIX_BYTES } from "./output.ts";
import { ServerRpc } from "./server-call.ts";
import { GrpcError, StatusCode } from "./status.ts";

/** Unread bytes above which a stream's `send` returns false. Small, because there is no network round trip to cover. */
const STREAM_QUEUE_BYTES = 64 * 1024;
const HEAD: RequestHead = readRequestHead([":method", "POST", ":scheme", "http", ":path", "/"], false);

export interface LocalCallOptions {
  /** Request metadata, with lower-case names. */
  readonly metadata: ReadonlyMap<string, string>;
  readonly timeoutMs: number | null;
  /**
   * Does a bounded piece of the caller's work and returns whether more remains. Runs in a later event-loop turn after
   * each state change of the call and after `wake`, within the shared `ResponseBudget`. Must not throw.
   */
  step(): boolean;
  /** Called when the memory budget has closed the call, possibly in the middle of a response. */
  evicted(): void;
}

export class LocalConnection extends CallRunner {
  readonly #calls = new Map<ServerRpc, LocalCall>();
  #queuedBytes = 0;

  /** `remote` is the client's "host:port". Client certificates do not authenticate local calls. */
  constructor(remote: string, options: CallRunnerOptions) {
    super(remote, null, options);
  }

  /** Starts a call, which its caller must `close`. Throws UNAVAILABLE when the connection is at one of its limits. */
  open({ path }: Method<unknown, unknown>, options: LocalCallOptions): LocalCall {
    const { metadata, timeoutMs } = options;
    if (!this.hasCapacity || this.#calls.size >= this.options.maxConcurrentStreams)
      throw new GrpcError(StatusCode.UNAVAILABLE, "too many calls or unread responses on this connection", false);
    const rpc = new ServerRpc(this, 0, 0, 0);
    const call = new LocalCall(this, rpc, this.options.responseBudget, options);
    this.#calls.set(rpc, call);
    rpc.head = { ...HEAD, path, metadata, timeoutMs };
    this.start(rpc, rpc.head);
    return call;
  }

  protected get queuedBytes(): number {
    return this.#queuedBytes;
  }

  protected progressOf(rpc: ServerRpc): number {
    return rpc.lastSend;
  }

  protected evict(rpc: ServerRpc): void {
    this.#calls.get(rpc)?.evict();
  }

  resumeCredit(rpc: ServerRpc): void {
    if (!rpc.creditPaused) return;
    rpc.creditPaused = false;
    this.#calls.get(rpc)?.wake();
  }

  /** Passes one encoded request to the call's handler. */
  request(rpc: ServerRpc, bytes: Uint8Array): void {
    const { maxRequestBytes } = this.options;
    rpc.bodyBytes += MESSAGE_PREFIX_BYTES + bytes.length;
    if (bytes.length > maxRequestBytes) this.abort(rpc, messageTooLarge(bytes.length, maxRequestBytes));
    else this.run(rpc, () => this.received(rpc, bytes));
  }

  /** Records that the caller has read `bytes` of the call's responses, and lifts backpressure. */
  consumed(rpc: ServerRpc, bytes: number): void {
    rpc.queuedBytes -= bytes;
    this.#queuedBytes -= bytes;
    this.queueShrank();
    if (rpc.queuedBytes > 0 || !rpc.blocked || rpc.finished) return;
    rpc.blocked = false;
    this.drained(rpc);
  }

  release(rpc: ServerRpc): void {
    if (!this.#calls.delete(rpc)) return;
    rpc.detached = true;
    rpc.closed();
    // As over HTTP/2, a handler that has ended its call sees a cancellation only if responses were left unread.
    if (!rpc.finished || rpc.queuedBytes > 0) this.cancel(rpc);
    this.consumed(rpc, rpc.queuedBytes);
  }

  protected transmit(rpc: ServerRpc, bytes: Uint8Array): boolean {
    return this.transmitPieces(rpc, { pieces: [bytes], length: bytes.length, done: null });
  }

  protected transmitPieces(rpc: ServerRpc, message: Pieces): boolean {
    rpc.queuedBytes += MESSAGE_PREFIX_BYTES + message.length;
    this.#queuedBytes += MESSAGE_PREFIX_BYTES + message.length;
    this.#calls.get(rpc)?.enqueue(message);
    rpc.blocked ||= rpc.queuedBytes > STREAM_QUEUE_BYTES;
    return !rpc.blocked;
  }

  protected transmitStatus(rpc: ServerRpc): void {
    this.#calls.get(rpc)?.wake();
  }

  protected overflowed(rpc: ServerRpc): void {
    this.finish(rpc, new GrpcError(StatusCode.RESOURCE_EXHAUSTED, "too many unread responses"));
  }
}

/** The caller's end of one local call. */
export class LocalCall implements SlicedTask {
  readonly #connection: LocalConnection;
  readonly #rpc: ServerRpc;
  readonly #budget: ResponseBudget;
  readonly #caller: LocalCallOptions;
  readonly #responses = new Queue<Pieces>();

  constructor(connection: LocalConnection, rpc: ServerRpc, budget: ResponseBudget, caller: LocalCallOptions) {
    this.#connection = connection;
    this.#rpc = rpc;
    this.#budget = budget;
    this.#caller = caller;
  }

  /** False after the last request, while the handler has paused the stream, and while responses are backed up. */
  get acceptsRequests(): boolean {
    const { finished, remoteClosed, creditPaused, blocked } = this.#rpc;
    return !finished && !remoteClosed && !creditPaused && !blocked;
  }

  /** True once the call has a status. Queued responses may still be unread. */
  get finished(): boolean {
    return this.#rpc.finished;
  }

  /** The status of a finished call, or null for OK. */
  get error(): GrpcError | null {
    return this.#rpc.error;
  }

  /** The oldest unread response. It counts against the queue limits until `consume`. */
  get response(): Pieces | undefined {
    return this.#responses.first;
  }

  send(request: Uint8Array): void {
    this.#connection.request(this.#rpc, request);
  }

  /** Half-closes the call: no more requests follow. */
  end(): void {
    this.#rpc.remoteClosed = true;
    this.#connection.requestsEnded(this.#rpc);
  }

  /** Ends the call with `error` and cancels its handler. Queued responses can still be read. */
  abort(error: GrpcError): void {
    this.#rpc.abort(error);
  }

  consume(): void {
    const response = this.#responses.shift();
    if (response === undefined) return;
    for (const piece of response.pieces) this.#rpc.release(piece);
    this.#connection.consumed(this.#rpc, MESSAGE_PREFIX_BYTES + response.length);
  }

  /** Cancels the call if it still runs, and drops unread responses. */
  close(): void {
    for (let unread = this.#responses.shift(); unread !== undefined; unread = this.#responses.shift())
      for (const piece of unread.pieces) unread.done?.(piece);
    this.#connection.release(this.#rpc);
  }

  evict(): void {
    this.close();
    this.#caller.evicted();
  }

  /** Schedules `step` for a later event-loop turn. */
  wake(): void {
    this.#budget.schedule(this);
  }

  /** Keeps only the message's bytes. Its object may refer to much more than the memory budget counts. */
  enqueue({ pieces: given, length, done }: Pieces): void {
    const pieces = done === null ? ownedPieces(given) : given.map(owned);
    this.#responses.push({ pieces, length, done });
    for (const piece of pieces) this.#rpc.hold(piece);
    this.wake();
  }

  runStep(): boolean {
    if (this.#rpc.detached) return false;
    const startMs = this.#budget.nowMs();
    const hasMore = this.#caller.step();
    if (hasMore) this.#rpc.lastSend++;
    this.#budget.charge(startMs);
    return hasMore;
  }
}
