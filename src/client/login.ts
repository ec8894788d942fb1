/**
 * A client that says who it is: logged in before its first call, and again when the store does not know the login any more (its time is
 * up, the member was started anew, the user's rights have changed), as etcd's client does.
 */
import { assert } from "../base/assert.ts";
import type { Method } from "../base/codec.ts";
import type { Clock } from "../env/clock.ts";
import type { GrpcChannel } from "../grpc/channel.ts";
import type { CallOptions, ClientCall, ClientStream, ClientStreamHandler, UnaryDone } from "../grpc/connection.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import { Auth } from "../proto/gen/rpc.ts";
import type { Credentials, Password, SharedLogin } from "./credentials.ts";
import { LateStream } from "./deferred-stream.ts";

/** What calls are made through. */
export type Calls = Pick<GrpcChannel, "unary" | "stream" | "close">;

/** Sent along; null: the store asks nobody. */
type Token = string | null;

/** One call logs in again so often: whose rights change all the time would never end. */
const RENEWALS_MAX = 3;
/** Who waits for another's login waits for no more than so many that fail. */
const OTHERS_MAX = 2;
const LOGIN_TIMEOUT_MS = 5_000;
const NOT_ENABLED = "etcdserver: authentication is not enabled";
/** Somebody's rights were changed since the caller was looked up. Nothing was done. */
export const OLD_REVISION = "etcdserver: revision of auth store is old";
/** The refusals of a login that was good once. */
const STALE = ["etcdserver: user name is empty", "etcdserver: invalid auth token", OLD_REVISION] as const;

/** One client's login, shared by its channels: every member knows its token. */
export class Login implements SharedLogin {
  readonly isShared = true;
  /** Null: there is one token for ever. */
  readonly #password: Password | null;
  /** Undefined: there is none yet. */
  #token: Token | undefined;
  #coming: Promise<Token | GrpcError> | null = null;

  /** The login itself where it is shared, or a new one. */
  static of(user: Credentials | SharedLogin): Login {
    if (user instanceof Login) return user;
    assert(!("isShared" in user), "only a Login is shared");
    return new Login(user);
  }

  constructor(credentials: Credentials) {
    this.#password = "password" in credentials ? credentials : null;
    if ("token" in credentials) this.#token = credentials.token;
  }

  get token(): Token | undefined {
    return this.#token;
  }

  /** Whether who is refused with these words is to log in again. */
  isStale(reason: string): boolean {
    return this.#password !== null && STALE.some((text) => reason.includes(text));
  }

  /** `stale`: the one that was refused. Another may have come in the meantime. */
  forget(stale: Token | undefined): void {
    if (this.#token === stale) this.#token = undefined;
  }

  /**
   * Logs in through `channel` unless that is under way through another. Where the other fails, that may be its member's trouble alone: then it
   * is done anew. Never rejects.
   */
  async begin(channel: Calls): Promise<Token | GrpcError> {
    for (let others = 0; ; others++) {
      const isOwn = this.#coming === null;
      this.#coming ??= this.#ask(channel).finally(() => {
        this.#coming = null;
      });
      const found = await this.#coming;
      if (isOwn || others === OTHERS_MAX || !(found instanceof GrpcError)) return found;
    }
  }

  #ask(channel: Calls): Promise<Token | GrpcError> {
    assert(this.#password !== null, "a token for ever is never forgotten");
    const { username: name, password } = this.#password;
    return new Promise((settle) => {
      channel.unary(Auth.Authenticate, { name, password }, { timeoutMs: LOGIN_TIMEOUT_MS }, (error, response) => {
        const isOpen = error?.message === NOT_ENABLED;
        if (error !== null && !isOpen) {
          // What was to be called has not been.
          settle(new GrpcError(error.code, error.message, false));
          return;
        }
        this.#token = response?.token ?? null;
        settle(this.#token);
      });
    });
  }
}

/** A channel whose calls bring the login along. */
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
        done(new GrpcError(StatusCode.CANCELLED, "cancelled by the caller", false), null);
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
          if (error === null || !this.#login.isStale(error.message) || renewalsLeft === 0) {
            done(error, response);
            return;
          }
          this.#login.forget(token);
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
   * A stream that ends because its login is too old has an end that is worth another attempt. Where the client sends one request and
   * has heard nothing yet, that is made here.
   */
  stream<Request, Response>(
    method: Method<Request, Response>,
    options: CallOptions,
    handler: ClientStreamHandler<Response>,
  ): ClientStream<Request> {
    const late = new LateStream<Request>(handler);
    const begin = (renewalsLeft: number): void => {
      const { token } = this.#login;
      if (token !== undefined) {
        late.open(() => open(token, renewalsLeft));
        return;
      }
      void this.#login.begin(this.#channel).then((found) => {
        if (found instanceof GrpcError) late.fail(found);
        else late.open(() => open(found, renewalsLeft));
      });
    };
    const open = (token: Token, renewalsLeft: number): ClientStream<Request> => {
      if (method.requestStream) queueMicrotask(() => late.settled());
      let isSilent = true;
      return this.#channel.stream(method, withToken(options, token), {
        message: (response) => {
          isSilent = false;
          late.settled();
          handler.message(response);
        },
        drained: () => handler.drained?.(),
        closed: (error) => {
          const isStale = error !== null && this.#login.isStale(error.message);
          if (isStale) this.#login.forget(token);
          if (isStale && isSilent && !method.requestStream && renewalsLeft > 0) {
            late.lost();
            begin(renewalsLeft - 1);
          } else handler.closed(isStale ? new GrpcError(StatusCode.UNAVAILABLE, error.message) : error);
        },
      });
    };
    begin(RENEWALS_MAX);
    return late;
  }

  close(): void {
    this.#channel.close();
  }

  /** A login takes a quorum, and a call no longer than its caller waits. */
  #loggedInBy(deadlineMs: number): Promise<Token | GrpcError> {
    const coming = this.#login.begin(this.#channel);
    if (deadlineMs === Number.POSITIVE_INFINITY) return coming;
    return new Promise((resolve) => {
      const late = new GrpcError(StatusCode.DEADLINE_EXCEEDED, "no login by the deadline", false);
      const timer = this.#clock.after(Math.max(0, deadlineMs - this.#clock.monotonicMs()), () => resolve(late));
      void coming.then((found) => {
        timer.cancel();
        resolve(found);
      });
    });
  }
}

function withToken(options: CallOptions, token: Token): CallOptions {
  return token === null ? options : { ...options, metadata: new Map([...(options.metadata ?? []), ["token", token]]) };
}
