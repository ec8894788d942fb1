/**
 * Token authentication. Like etcd's clientv3, the client logs in before its first call, and again when the server
 * rejects the token (it expired, the member restarted, or permissions changed).
 */
import { assert } from "../base/assert.ts";
import type { Method } from "../base/codec.ts";
import type { Clock } from "../env/clock.ts";
import type { GrpcChannel } from "../grpc/channel.ts";
import type { CallOptions, ClientCall, ClientStream, ClientStreamHandler, UnaryDone } from "../grpc/connection.ts";
import { isMetadata } from "../grpc/heads.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import { Auth } from "../proto/gen/rpc.ts";
import type { Credentials, Password, SharedLogin } from "./credentials.ts";
import { DeferredStream } from "./deferred-stream.ts";
import { cancelled, isTransient } from "./errors.ts";

/** The part of a channel that the client makes calls through. */
export type Calls = Pick<GrpcChannel, "unary" | "stream" | "close">;

/** An auth token; null if the server has authentication disabled. */
type Token = string | null;

/** Maximum number of new logins for one call, which could otherwise loop while permissions keep changing. */
const RENEWALS_MAX = 3;
/** How often a caller tries again after a login that it shared with another channel has failed. */
const JOIN_RETRIES_MAX = 2;
const LOGIN_TIMEOUT_MS = 5_000;
const NOT_ENABLED = "etcdserver: authentication is not enabled";
/**
 * etcd's error when the auth store changed between authenticating a request and applying it. The request had no effect.
 */
export const OLD_REVISION = "etcdserver: revision of auth store is old";
export const LOGIN_LATE = "deadline exceeded while logging in";
/** The errors that mean a token is no longer valid. */
const STALE = [
  "etcdserver: user name is empty",
  "etcdserver: invalid auth token",
  OLD_REVISION,
  // The Maintenance service of etcd 3.4 and early 3.5 passes on the auth store's own errors.
  "auth: user name is empty",
  "auth: invalid auth token",
  "auth: revision in header is old",
] as const;

/** Whether an error with this message means that the token is no longer valid. */
export function isStaleToken(reason: string): boolean {
  return STALE.some((text) => reason.includes(text));
}

/** A client's auth token. All its channels share it, since every member accepts the same token. */
export class Login implements SharedLogin {
  readonly isShared = true;
  /** Null if the client was given a fixed token. */
  readonly #password: Password | null;
  /** Undefined until a login has succeeded. */
  #token: Token | undefined;
  #pending: Promise<Token | GrpcError> | null = null;
  #inFlight: { readonly channel: Calls; readonly call: ClientCall } | null = null;

  /** Returns `user` if it is a shared login, and otherwise a new login for these credentials. */
  static of(user: Credentials | SharedLogin): Login {
    if (user instanceof Login) return user;
    assert(!("isShared" in user), "only a Login is shared");
    return new Login(user);
  }

  constructor(credentials: Credentials) {
    this.#password = "password" in credentials ? credentials : null;
    if (!("token" in credentials)) return;
    if (!isMetadata("token", credentials.token))
      throw new TypeError("the token must be printable ASCII, without surrounding whitespace");
    this.#token = credentials.token;
  }

  get token(): Token | undefined {
    return this.#token;
  }

  /** The credentials with which another thread, which cannot share this login, can act as the same user. */
  credentials(): Credentials {
    return this.#password ?? { token: this.#token as string };
  }

  /** Whether logging in again can fix an error with this message, of a call that was sent with `token`. */
  isStale(reason: string, token: Token | undefined = this.#token): boolean {
    // Authentication has been enabled since the login. Under mutual TLS, etcd does not miss the token, but denies the
    // certificate's user.
    const isNewlyRequired = token === null && reason.endsWith("permission denied");
    return this.#password !== null && (isNewlyRequired || isStaleToken(reason));
  }

  /** Drops the token `stale`, unless a newer one has replaced it already. */
  forget(stale: Token | undefined): void {
    if (this.#token === stale) this.#token = undefined;
  }

  /**
   * Logs in through `channel`, or joins a login in progress on another channel. If a joined login fails, tries again,
   * since only that channel's member may be down. Never rejects.
   */
  async begin(channel: Calls): Promise<Token | GrpcError> {
    for (let retries = 0; ; retries++) {
      const isOwn = this.#pending === null;
      this.#pending ??= this.#authenticate(channel).finally(() => {
        this.#pending = null;
      });
      const found = await this.#pending;
      if (isOwn || retries === JOIN_RETRIES_MAX || !(found instanceof GrpcError)) return found;
    }
  }

  /** Fails the login in progress if it is on `channel`, so that its callers try another member. */
  interrupt(channel: Calls): void {
    if (this.#inFlight?.channel === channel) this.#inFlight.call.cancel();
  }

  #authenticate(channel: Calls): Promise<Token | GrpcError> {
    assert(this.#password !== null, "a fixed token is never renewed");
    const { username: name, password } = this.#password;
    return new Promise((settle) => {
      const options = { timeoutMs: LOGIN_TIMEOUT_MS };
      const call = channel.unary(Auth.Authenticate, { name, password }, options, (error, response) => {
        this.#inFlight = null;
        const isAuthDisabled = error?.message === NOT_ENABLED;
        if (error !== null && !isAuthDisabled) {
          settle(loginFailure(error));
          return;
        }
        this.#token = response?.token ?? null;
        settle(this.#token);
      });
      this.#inFlight = { channel, call };
    });
  }
}

/** A channel that attaches the token to every call, and logs in when necessary. */
export class LoggedInChannel implements Calls {
  readonly #channel: Calls;
  readonly #login: Login;
  readonly #clock: Clock;

  constructor(channel: Calls, login: Login, clock: Clock) {
    this.#channel = channel;
    this.#login = login;
    this.#clock = clock;
  }

  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
    done: UnaryDone<Response>,
  ): ClientCall {
    const deadlineMs = this.#clock.monotonicMs() + (options.timeoutMs ?? Number.POSITIVE_INFINITY);
    let call: ClientCall | null = null;
    let isCancelled = false;
    const attempt = (renewalsLeft: number): void => {
      const { token } = this.#login;
      if (isCancelled) {
        done(cancelled(false), null);
      } else if (token === undefined) {
        void this.#loggedInBy(deadlineMs).then((found) => {
          if (found instanceof GrpcError) done(found, null);
          else attempt(renewalsLeft);
        });
      } else {
        const leftMs = Math.max(1, Math.ceil(deadlineMs - this.#clock.monotonicMs()));
        const timed = options.timeoutMs === undefined ? options : { ...options, timeoutMs: leftMs };
        call = this.#channel.unary(method, request, withToken(timed, token), (error, response) => {
          call = null;
          if (error === null || !this.#login.isStale(error.message, token) || renewalsLeft === 0) {
            done(error, response);
            return;
          }
          if (renewalsLeft === 1 || !staysValid(token, error.message)) this.#login.forget(token);
          attempt(renewalsLeft - 1);
        });
      }
    };
    attempt(RENEWALS_MAX);
    return {
      cancel() {
        isCancelled = true;
        call?.cancel();
      },
    };
  }

  /**
   * A stream whose token is stale ends with UNAVAILABLE, which callers retry. A server-streaming call that has received
   * nothing yet is retried here.
   */
  stream<Request, Response>(
    method: Method<Request, Response>,
    options: CallOptions,
    handler: ClientStreamHandler<Response>,
  ): ClientStream<Request> {
    const deferred = new DeferredStream<Request>(handler);
    const begin = (renewalsLeft: number): void => {
      const { token } = this.#login;
      if (token !== undefined) {
        deferred.open(() => open(token, renewalsLeft));
        return;
      }
      void this.#login.begin(this.#channel).then((found) => {
        if (found instanceof GrpcError) deferred.fail(found);
        else deferred.open(() => open(found, renewalsLeft));
      });
    };
    const open = (token: Token, renewalsLeft: number): ClientStream<Request> => {
      if (method.requestStream) queueMicrotask(() => deferred.commit());
      let isSilent = true;
      return this.#channel.stream(method, withToken(options, token), {
        message: (response) => {
          isSilent = false;
          deferred.commit();
          handler.message(response);
        },
        drained: () => handler.drained?.(),
        closed: (error) => {
          const isStale = error !== null && this.#login.isStale(error.message, token);
          if (isStale) this.#login.forget(token);
          if (isStale && isSilent && !method.requestStream && renewalsLeft > 0) {
            deferred.detach();
            begin(renewalsLeft - 1);
          } else handler.closed(isStale ? new GrpcError(StatusCode.UNAVAILABLE, error.message) : error);
        },
      });
    };
    begin(RENEWALS_MAX);
    return deferred;
  }

  close(): void {
    this.#channel.close();
  }

  /** Logs in, but waits no longer than the call's deadline: a login needs a quorum and may block. */
  #loggedInBy(deadlineMs: number): Promise<Token | GrpcError> {
    const pending = this.#login.begin(this.#channel);
    if (deadlineMs === Number.POSITIVE_INFINITY) return pending;
    return new Promise((resolve) => {
      const late = new GrpcError(StatusCode.DEADLINE_EXCEEDED, LOGIN_LATE, false);
      const timer = this.#clock.after(Math.max(0, deadlineMs - this.#clock.monotonicMs()), () => resolve(late));
      void pending.then((found) => {
        timer.cancel();
        resolve(found);
      });
    });
  }
}

/**
 * Unlike a JWT, a simple token has no auth revision, so a change of users rejects only the requests in flight. A new
 * login would hold up all calls that share the token, for seconds if it goes to a partitioned member.
 */
function staysValid(token: Token, reason: string): boolean {
  return reason.endsWith(" is old") && /^[A-Za-z]+\.\d+$/.test(token ?? "");
}

/** The error for a call whose login failed. `reached` is false: only the login went out, so a retry is safe. */
function loginFailure(error: GrpcError): GrpcError {
  const { code, message, cause } = error;
  if (code === StatusCode.CANCELLED) return new GrpcError(StatusCode.UNAVAILABLE, "no response to the login", false);
  const isOutage = code === StatusCode.UNKNOWN && isTransient(error);
  const failure = new GrpcError(isOutage ? StatusCode.UNAVAILABLE : code, message, false);
  if (cause !== undefined) failure.cause = cause;
  return failure;
}

/** Adds the token, if there is one, to the metadata of a call. */
export function withToken(options: CallOptions, token: Token): CallOptions {
  return token === null ? options : { ...options, metadata: new Map([...(options.metadata ?? []), ["token", token]]) };
}
