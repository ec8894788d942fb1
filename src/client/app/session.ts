/** `etcd.session`: a lease that is kept alive, and the locks, leaderships and service records that depend on it. */

import { ownedConcat } from "../../base/owned-bytes.ts";
import type { Timer } from "../../env/clock.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { KeyValue } from "../../proto/gen/mvccpb.ts";
import { KV } from "../../proto/gen/rpc.ts";
import type { Cancellation } from "../cancellation.ts";
import { isTooManyRequests, LeaseLost } from "../errors.ts";
import type { Keeping } from "../lease-keeper.ts";
import { Known, refuseOptions } from "../options.ts";
import { type Bytes, toBytes } from "../request.ts";
import { callOptionsOf } from "../retry.ts";
import { op } from "../txn.ts";
import { SESSION_EXPIRED, WaitQueue } from "../wait-queue.ts";
import type { Claim } from "./claim.ts";
import { Claims, type Establish } from "./claims.ts";
import { REQUEST_NAMES, type RequestOptions } from "./entries.ts";
import { Held, Leadership, Lock } from "./lock.ts";
import { asText, readFailure, type Scope } from "./scope.ts";
import { formatRecord } from "./services.ts";

/** How often, and after what pause, a revocation that the server refused as too many requests is repeated. */
const REVOKE_RETRIES = 20;
const REVOKE_PAUSE_MS = 250;

export interface SessionOptions extends RequestOptions {
  /** The lease's TTL in seconds. The server may grant a longer one. Default: 60, as in etcd's Go client. */
  readonly ttl?: number | undefined;
}

/** Limits the wait for a lock or a leadership. As in the Web Locks API, neither option affects one that is held. */
export interface AcquireOptions {
  /** In milliseconds; the call then rejects with the code DEADLINE_EXCEEDED. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface RegisterOptions extends RequestOptions {
  /** Any JSON value. */
  readonly metadata?: unknown;
}

const SESSION_OPTIONS = new Known<SessionOptions>({ ttl: true, ...REQUEST_NAMES });
const ACQUIRE_OPTIONS = new Known<AcquireOptions>({ timeoutMs: true, signal: true });
const REGISTER_OPTIONS = new Known<RegisterOptions>({ metadata: true, ...REQUEST_NAMES });

const TTL_SECONDS = 60;
/** The share of the TTL by which a session ends before its lease can, for late timers and to stop the holder's work. */
const MARGIN = 0.1;
const LEASE_NOT_FOUND = "etcdserver: requested lease not found";
const NO_VALUE = new Uint8Array();

/**
 * Grants a lease and starts renewing it.
 * @internal
 */
export async function openSession(scope: Scope<unknown>, options: SessionOptions): Promise<Session> {
  SESSION_OPTIONS.check(options, "session");
  const { ttl = TTL_SECONDS, signal } = options;
  const { client, clock } = scope.root;
  const sentMs = clock.monotonicMs();
  // A grant of unknown outcome is an ordinary failure: a lease without keys has no effect, and expires.
  const granted = await client.lease.grant({ ttl: checkTtl(ttl, "session") }, callOptionsOf(options)).catch((error) => {
    throw readFailure(error, signal);
  });
  return new Session(scope, granted.id, granted.ttl, sentMs);
}

/** @internal */
export function checkTtl(ttl: number, label: string): number {
  if (!Number.isSafeInteger(ttl) || ttl < 1)
    throw new TypeError(`${label}: ttl must be a positive number of whole seconds`);
  return ttl;
}

/** A session never recovers once it has ended: open a new one. Its methods then reject with `signal.reason`. */
export class Session {
  /** The lease's ID. A key that is put with it is deleted when the session ends. */
  readonly lease: bigint;
  /** The TTL that the server granted, in seconds. */
  readonly ttl: number;
  readonly #scope: Scope<unknown>;
  readonly #claims: Claims;
  readonly #ended = new AbortController();
  readonly #keeping: Keeping;
  #timer: Timer | null = null;
  #validUntilMs = 0;
  #closing: Promise<void> | null = null;

  /**
   * `sentMs` is when the grant was sent, the earliest time from which the server can count the TTL.
   * @internal
   */
  constructor(scope: Scope<unknown>, lease: bigint, ttl: number, sentMs: number) {
    const { client, clock } = scope.root;
    scope.own(this);
    this.lease = lease;
    this.ttl = ttl;
    this.#scope = scope;
    this.#claims = new Claims(client.queues, lease);
    this.#renewed(sentMs + ttl * 1000 - clock.monotonicMs());
    this.#keeping = client.lease.keepAlive(
      lease,
      { renewed: (_, validForMs) => this.#renewed(validForMs), lost: (reason) => this.#end(reason) },
      ttl,
    );
  }

  /**
   * Aborts with LeaseLost when the session is closed, when the server reports the lease gone, or when 90% of the TTL
   * has passed since the last acknowledged keepalive was sent, which is before the server can expire the lease.
   */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /**
   * Runs `work` while holding the lock `name`, and resolves with its result. If the lock's signal has aborted when
   * `work` returns, rejects with its reason. Locks are fair between sessions, and not reentrant.
   */
  async lock<Result>(
    name: Bytes,
    work: (lock: Lock) => Result | Promise<Result>,
    options: AcquireOptions = {},
  ): Promise<Result> {
    if (typeof work !== "function") throw new TypeError("lock: the second argument must be a function; or use acquire");
    ACQUIRE_OPTIONS.check(options, "lock");
    const lock = new Lock(await this.#queue(name, "lock", NO_VALUE, options));
    try {
      const result = await work(lock);
      this.#endIfLate();
      lock.signal.throwIfAborted();
      return result;
    } finally {
      await lock.release();
    }
  }

  /** Resolves when the session holds the lock `name`. Call `release` when done. */
  async acquire(name: Bytes, options: AcquireOptions = {}): Promise<Lock> {
    ACQUIRE_OPTIONS.check(options, "acquire");
    return new Lock(await this.#queue(name, "acquire", NO_VALUE, options));
  }

  /** Like `acquire`, but resolves with null instead of waiting for another holder. */
  async tryAcquire(name: Bytes, options: AcquireOptions = {}): Promise<Lock | null> {
    ACQUIRE_OPTIONS.check(options, "tryAcquire");
    this.signal.throwIfAborted();
    if (this.#claims.isWanted(this.#keyOf(this.#scope.key(name, "tryAcquire", "name")))) return null;
    let isBusy = false;
    const giveUp = (cancellation: Cancellation): void => {
      isBusy = true;
      cancellation.cancel();
    };
    try {
      return new Lock(await this.#queue(name, "tryAcquire", NO_VALUE, options, giveUp));
    } catch (error) {
      if (isBusy && !this.signal.aborted) return null;
      throw error;
    }
  }

  /** Resolves when the session leads the election `name`, with `value` for its observers. Call `resign` when done. */
  async campaign(name: Bytes, value: Bytes, options: AcquireOptions = {}): Promise<Leadership> {
    ACQUIRE_OPTIONS.check(options, "campaign");
    const claim = await this.#queue(name, "campaign", toBytes(value, "campaign", "value"), options);
    return new Leadership(claim, this.#scope.root);
  }

  /**
   * Announces an instance of `service` under the key `SERVICE/ADDRESS`, until `release` or the end of the session. It
   * takes over the record that an earlier process left. If it rejects, the session removes what it may have written.
   */
  async register(service: string, address: string, options: RegisterOptions = {}): Promise<Held> {
    REGISTER_OPTIONS.check(options, "register");
    if (typeof address !== "string" || address === "")
      throw new TypeError("register: address must be a non-empty string");
    const key = ownedConcat([this.#scope.folder(service, "register").key, Buffer.from(address)]);
    if (this.#claims.isWanted(key))
      throw new Error(`register: this session has already registered ${service}/${address}`);
    const value = formatRecord({ address, metadata: options.metadata ?? null });
    const request = { success: [op.put({ key, value, lease: this.lease }), op.range({ key })] };
    const { signal, timeoutMs } = options;
    const claim = await this.#claim(key, { signal }, async ({ caller }, cancellation) => {
      cancellation.throwIfCancelled();
      const { header, responses } = await caller.call(KV.Txn, request, "write", { signal, timeoutMs });
      const read = responses[1]?.response;
      return { header, kv: (read?.kind === "responseRange" && read.value.kvs[0]) || KeyValue.create() };
    });
    return new Held(claim);
  }

  /**
   * Aborts the signals of the session and of all that it holds, and then revokes the lease. Never rejects: if the
   * cluster does not respond within the client's timeout, the lease is left to expire.
   */
  close(...none: []): Promise<void> {
    refuseOptions(none, "close");
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { client, clock, resources } = this.#scope.root;
    this.#claims.close();
    this.#end(new LeaseLost("closed", "the session is closed"));
    // Keep the client open until the revocation has ended.
    resources.add(this);
    // A rate limit refuses at once, and the lease would then hold its locks for the whole TTL.
    const isRefused = (error: unknown): boolean => error instanceof GrpcError && isTooManyRequests(error);
    for (let retries = 0; ; retries++) {
      const mayRetry = await client.lease.revoke(this.lease).then(() => false, isRefused);
      if (!mayRetry || retries === REVOKE_RETRIES) break;
      await new Promise<void>((resolve) => clock.after(REVOKE_PAUSE_MS, resolve));
    }
    resources.delete(this);
  }

  #renewed(validForMs: number): void {
    // After a stall of this process, a response may be handled before the timer that is overdue.
    if (this.#timer !== null && this.#endIfLate()) return;
    const { clock } = this.#scope.root;
    const leftMs = validForMs - MARGIN * this.ttl * 1000;
    this.#validUntilMs = clock.monotonicMs() + leftMs;
    this.#timer?.cancel();
    this.#timer = clock.after(Math.max(0, leftMs), () => this.#end(late()));
  }

  #endIfLate(): boolean {
    if (this.#scope.root.clock.monotonicMs() >= this.#validUntilMs) this.#end(late());
    return this.signal.aborted;
  }

  #end(reason: LeaseLost): void {
    if (this.signal.aborted) return;
    this.#timer?.cancel();
    this.#keeping.stop();
    this.#scope.root.resources.delete(this);
    this.#ended.abort(reason);
    this.#claims.end(reason);
  }

  #keyOf(storeName: Uint8Array): Uint8Array {
    return new WaitQueue(this.#scope.root.client.queues, storeName).keyOf(this.lease);
  }

  /** Joins the wait queue `name`. `blocked` is called if another key is ahead. */
  #queue(
    name: Bytes,
    label: string,
    value: Uint8Array,
    options: AcquireOptions,
    blocked?: (cancellation: Cancellation) => void,
  ): Promise<Claim> {
    const storeName = this.#scope.key(name, label, "name");
    return this.#claim(this.#keyOf(storeName), options, (queues, cancellation) => {
      const behaviour = { isPatient: true, blocked: () => blocked?.(cancellation) };
      return new WaitQueue(queues, storeName).acquire(this.lease, value, cancellation, behaviour);
    });
  }

  async #claim(key: Uint8Array, options: AcquireOptions, establish: Establish): Promise<Claim> {
    try {
      this.#endIfLate();
      const claim = await this.#claims.claim(key, asText(this.#scope.local(key)), options, establish);
      if (!this.#endIfLate()) return claim;
      await claim.release();
      throw this.signal.reason;
    } catch (error) {
      if (isLeaseGone(error)) this.#end(new LeaseLost("gone", LEASE_NOT_FOUND));
      throw this.signal.aborted ? this.signal.reason : readFailure(error, options.signal);
    }
  }
}

function late(): LeaseLost {
  return new LeaseLost("late", "no keepalive was acknowledged in time");
}

function isLeaseGone(error: unknown): boolean {
  return error instanceof GrpcError && (error.code === StatusCode.NOT_FOUND || error.message === SESSION_EXPIRED);
}
