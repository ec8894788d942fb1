/** What a row works with: its own keys, requests with expectations, and the record of its exchanges. */
import { setTimeout as delay } from "node:timers/promises";
import { assert } from "../../base/assert.ts";
import type { Method } from "../../base/codec.ts";
import type { Input } from "../../client/request.ts";
import { GrpcError } from "../../grpc/status.ts";
import type { ClusterKeys } from "../cluster/keys.ts";
import { classifyError } from "../model/etcd-errors.ts";
import { type EtcdError, type Expectation, endingOf, exchangeOf } from "./exchange.ts";
import type { Pattern } from "./pattern.ts";
import { formOf } from "./request-form.ts";
import { type Exchange, type RequestForm, RowEnded, SetupFailed } from "./result.ts";
import { requestOf, type SendOptions, type Store } from "./store.ts";
import { readPartOf } from "./unread.ts";

const EXCHANGES_MAX = 5;
const POLL_MS = 100;

export type OutageKind = "kill" | "power-loss";
/** The outage of all members but the first. */
export const NO_QUORUM = "no-quorum";

/** A cluster that was launched with certificates or a token key. */
export interface SecuredCluster {
  readonly keys: ClusterKeys;
  readonly endpoints: readonly string[];
  /** Empty unless HTTP has listeners of its own. */
  readonly httpEndpoints: readonly string[];
}

export interface ProbeContext {
  readonly store: Store;
  readonly secured?: SecuredCluster | undefined;
  /** How long each guarantee is tested under load. */
  readonly loadMs: number;
  /**
   * Takes all members down and starts them again, one role after the other, and awaits `recovered` after each. Rejects
   * with `RunError`. Null if faultline does not control the members.
   */
  readonly outage: ((kind: OutageKind, recovered: () => Promise<void>) => Promise<void>) | null;
  /**
   * Takes down all of the members that elect a leader but the first, awaits `during`, and starts them again. Rejects
   * with `RunError`. Absent if the store has no such members, or only one.
   */
  readonly withoutQuorum?: ((during: () => Promise<void>) => Promise<void>) | undefined;
  readonly signal: AbortSignal;
}

/**
 * One execution of a row. A method that finds a difference rejects with `RowEnded`, unless kube-apiserver does not read
 * what differs, or `rejects` gets another error. The row then goes on, so that this cannot hide a harmful difference.
 */
export class Probe {
  readonly context: ProbeContext;
  readonly store: Store;
  /** The prefix of this row's keys, and the range that holds them all. */
  readonly prefix: string;
  readonly all: { readonly key: string; readonly rangeEnd: string };
  /** What to say about the row if it is supported. */
  detail = "";
  #unread: RowEnded | null = null;
  #otherError: RowEnded | null = null;
  readonly #ended = new AbortController();
  readonly #deferred: (() => unknown)[] = [];
  /** Rendered on demand, because a row under load makes thousands. */
  readonly #exchanges: (() => Exchange)[] = [];
  /** Each form once. The code of a row sends only a few. */
  readonly #served = new Map<string, RequestForm>();

  constructor(context: ProbeContext, id: string) {
    this.context = context;
    this.store = context.store;
    this.prefix = `${context.store.scope.prefix}${id}/`;
    this.all = { key: this.prefix, rangeEnd: `${this.prefix.slice(0, -1)}0` }; // "0" is the byte after "/".
  }

  key(name: string): string {
    return this.prefix + name;
  }

  get secured(): SecuredCluster {
    const { secured } = this.context;
    assert(secured !== undefined, "a row that uses the cluster's keys names its security features");
    return secured;
  }

  /** Records an exchange that went as expected. */
  record(render: () => Exchange): void {
    if (this.#exchanges.push(render) > EXCHANGES_MAX) this.#exchanges.shift();
  }

  /** The last exchanges that went as expected. */
  get exchanges(): readonly Exchange[] {
    return this.#exchanges.map((render) => render());
  }

  /** The forms of the requests that got a response, right or wrong. */
  get served(): readonly RequestForm[] {
    return [...this.#served.values()];
  }

  /** The first difference in something that kube-apiserver does not read. */
  get unread(): RowEnded | null {
    return this.#unread;
  }

  /** The first request that was rightly rejected, but with another text or code. */
  get otherError(): RowEnded | null {
    return this.#otherError;
  }

  /** Notes a difference that kube-apiserver cannot see. */
  noteUnread(difference: RowEnded): void {
    this.#unread ??= difference;
  }

  /** Sends a request, which must succeed with a response that matches `expected`, if that is given. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    input: Input<Request>,
    expected: Pattern<Response> | null = null,
    options: SendOptions = {},
  ): Promise<Response> {
    const actual = await this.attempt(method, input, options);
    this.check(method, input, expected, actual);
    return actual as Response;
  }

  /** Sends a request, which must fail with etcd's error. */
  async rejects<Request, Response>(
    method: Method<Request, Response>,
    input: Input<Request>,
    expected: EtcdError,
    options: SendOptions = {},
  ): Promise<void> {
    try {
      this.check(method, input, expected, await this.attempt(method, input, options));
    } catch (error) {
      if (!(error instanceof RowEnded) || error.difference?.kind !== "other-error") throw error;
      this.#otherError ??= error;
    }
  }

  /** Sends a request, and resolves with its response or its error, which the caller must pass to `check`. */
  async attempt<Request, Response>(
    method: Method<Request, Response>,
    input: Input<Request>,
    options: SendOptions = {},
  ): Promise<Response | GrpcError> {
    this.throwIfStopped();
    try {
      return await this.store.unary(method, input, options);
    } catch (error) {
      if (error instanceof GrpcError) return error;
      throw error;
    }
  }

  /** Compares a response or an error with the expected one, and records the exchange. */
  check<Request, Response>(
    method: Method<Request, Response>,
    input: Input<Request>,
    expected: Pattern<Response> | EtcdError | null,
    actual: NoInfer<Response> | GrpcError,
  ): void {
    const expectation: Expectation<Request, Response> = { method, request: requestOf(method, input), expected };
    if (!(actual instanceof GrpcError)) {
      const form = formOf(method, expectation.request);
      this.#served.set(form.join(), form);
    }
    const ending = endingOf(expectation, actual);
    if (ending === null) {
      this.record(() => exchangeOf(expectation, actual));
      return;
    }
    if (!this.store.isDisposable && isCompacted(actual))
      throw new RowEnded("prerequisite", "the store was compacted while the row ran", ending.exchange);
    if (actual instanceof GrpcError) throw ending;
    const harmful = endingOf(readPartOf(expectation, actual), actual);
    // The detail names the harmful difference, and the exchange shows all that etcd would have sent.
    if (harmful !== null) throw new RowEnded("wrong", harmful.message, ending.exchange, harmful.difference);
    this.noteUnread(ending);
  }

  /** Runs a step that only prepares the row. If it fails, the row is not tested: another row covers that step. */
  async given<Result>(step: Promise<Result>): Promise<Result> {
    const unread = this.#unread;
    const otherError = this.#otherError;
    try {
      return await step;
    } catch (error) {
      if (!(error instanceof RowEnded) || error.status === "not-tested") throw error;
      throw new SetupFailed(error);
    } finally {
      this.#unread = unread;
      this.#otherError = otherError;
    }
  }

  /** Repeats `read` until `isDone` accepts its result or the timeout has passed, and resolves with the last result. */
  async poll<Result>(read: () => Promise<Result>, isDone: (result: Result) => boolean, extraMs = 0): Promise<Result> {
    const deadlineMs = performance.now() + this.store.timeoutMs + extraMs;
    for (;;) {
      const result = await read();
      if (isDone(result) || performance.now() >= deadlineMs) return result;
      await delay(POLL_MS);
    }
  }

  /** Runs tasks concurrently. The first failure stops the others at their next request, and is rethrown after them. */
  async together(tasks: readonly (() => Promise<unknown>)[]): Promise<void> {
    const failed = (error: unknown): void => this.#ended.abort(error);
    await Promise.all(tasks.map((task) => task().catch(failed)));
    this.#ended.signal.throwIfAborted();
  }

  throwIfStopped(): void {
    if (this.context.signal.aborted) throw new RowEnded("stopped", "interrupted");
    this.#ended.signal.throwIfAborted();
  }

  /** Runs `undo` when the row ends, however it ends. The store's errors are ignored, since the row has its result. */
  defer(undo: () => unknown): void {
    this.#deferred.push(undo);
  }

  async close(): Promise<void> {
    for (const undo of this.#deferred.toReversed())
      try {
        await undo();
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error;
      }
  }
}

/** Whether an error or a watch response says that a revision has been compacted. */
function isCompacted(actual: unknown): boolean {
  if (actual instanceof GrpcError) return classifyError(actual.message) === "compacted";
  return ((actual as { readonly compactRevision?: number }).compactRevision ?? 0) > 0;
}
