/** The interface for auth tokens, and etcd's simple tokens. JSON Web Tokens are in jwt/. */
import type { Clock } from "../../env/clock.ts";
import type { EtcdError } from "../errors.ts";
import type { Caller } from "../model.ts";
import { SetMap } from "./set-map.ts";
import type { UserWatcher } from "./users.ts";

/** Maps the token that a client got at login to its user. */
export interface Tokens {
  /**
   * Present if tokens need asynchronous verification, which must then precede `callerOf`. Returns null if the outcome
   * is known already, a promise to wait for, or an error if too many verifications are pending. The outcome is kept for
   * as long as `holder` lives: pass the call's metadata.
   */
  verify?(token: string, holder: object): Promise<void> | EtcdError | null;
  /** Returns null if the token is invalid, expired, revoked or not yet verified for `holder`. */
  callerOf(token: string, holder: object): Caller | null;
}

/** Rejects every token. Used when tokens are disabled and only client certificates identify users. */
export const NO_TOKENS: Tokens = { callerOf: () => null };

/**
 * The user behind a simple token. All requests with that token share one object, so that waiting requests see its
 * revocation.
 */
interface TokenCaller {
  username: string;
  readonly authRevision: number;
  isRevoked: boolean;
}

interface Login {
  readonly caller: TokenCaller;
  readonly expiresAtMs: number;
}

/**
 * etcd's simple tokens: random strings that every member knows because the login went through the Raft log. They are
 * kept in memory only, and expire after going unused for the TTL.
 */
export class SimpleTokens implements Tokens, UserWatcher {
  readonly #clock: Clock;
  readonly #ttlMs: number;
  readonly #revision: () => number;
  /** Logins by token, in order of expiry. */
  readonly #logins = new Map<string, Login>();
  readonly #tokensByUser = new SetMap();

  /** `revision` returns the current auth revision. */
  constructor(clock: Clock, ttlMs: number, revision: () => number) {
    this.#clock = clock;
    this.#ttlMs = ttlMs;
    this.#revision = revision;
  }

  callerOf(token: string): Caller | null {
    const nowMs = this.#clock.monotonicMs();
    this.#expireTokens(nowMs);
    const login = this.#logins.get(token);
    if (login === undefined) return null;
    this.#logins.delete(token);
    this.#add(token, nowMs, login.caller);
    return login.caller;
  }

  loggedIn(username: string, token: string): void {
    const nowMs = this.#clock.monotonicMs();
    this.#expireTokens(nowMs);
    this.#tokensByUser.add(username, token);
    const revision = this.#revision;
    this.#add(token, nowMs, {
      username,
      isRevoked: false,
      get authRevision() {
        return this.isRevoked ? 0 : revision();
      },
    });
  }

  loggedOut(name: string | null): void {
    const tokens = name === null ? this.#logins.keys() : this.#tokensByUser.get(name);
    for (const token of tokens) this.#revoke(token, (this.#logins.get(token) as Login).caller);
  }

  #revoke(token: string, caller: TokenCaller): void {
    this.#logins.delete(token);
    this.#tokensByUser.delete(caller.username, token);
    caller.username = "";
    caller.isRevoked = true;
  }

  #add(token: string, nowMs: number, caller: TokenCaller): void {
    this.#logins.set(token, { caller, expiresAtMs: nowMs + this.#ttlMs });
  }

  #expireTokens(nowMs: number): void {
    for (const [token, { caller, expiresAtMs }] of this.#logins) {
      if (expiresAtMs > nowMs) return;
      this.#revoke(token, caller);
    }
  }
}

/**
 * A caller identified by name only, such as a certificate's common name. Its auth revision is always the current one.
 */
export function namedCaller(username: string, revision: () => number): Caller {
  return {
    username,
    get authRevision() {
      return revision();
    },
  };
}
