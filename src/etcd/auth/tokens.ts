import type { Clock } from "../../env/clock.ts";
import type { EtcdError } from "../errors.ts";
import type { Caller } from "../model.ts";
import type { UserWatcher } from "./users.ts";

/** What clients show instead of a password, once they have logged in. */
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

/** Who logs in gets one that he cannot use: where nobody but certificates say who calls. */
export const NO_TOKENS: Tokens = { callerOf: () => null };

/** Shared by all requests that showed one token, so that those still waiting see its end. */
interface TokenHolder {
  username: string;
  readonly authRevision: number;
  isRevoked: boolean;
}

interface Login {
  readonly caller: TokenHolder;
  readonly untilMs: number;
}

/**
 * etcd's simple tokens: random names, known to every member because the login went through the log, and forgotten when it starts anew.
 * Each is good until it was not used for a while.
 */
export class SimpleTokens implements Tokens, UserWatcher {
  readonly #clock: Clock;
  readonly #ttlMs: number;
  readonly #revision: () => number;
  /** The next to run out first. */
  readonly #logins = new Map<string, Login>();

  /** `revision`: of users and roles, as of now. */
  constructor(clock: Clock, ttlMs: number, revision: () => number) {
    this.#clock = clock;
    this.#ttlMs = ttlMs;
    this.#revision = revision;
  }

  callerOf(token: string): Caller | null {
    this.#forgetOld();
    const login = this.#logins.get(token);
    if (login === undefined) return null;
    this.#logins.delete(token);
    this.#add(token, login.caller);
    return login.caller;
  }

  loggedIn(username: string, token: string): void {
    this.#forgetOld();
    const revision = this.#revision;
    this.#add(token, {
      username,
      isRevoked: false,
      get authRevision() {
        return this.isRevoked ? 0 : revision();
      },
    });
  }

  loggedOut(name: string | null): void {
    for (const [token, { caller }] of this.#logins)
      if (name === null || caller.username === name) this.#revoke(token, caller);
  }

  #revoke(token: string, caller: TokenHolder): void {
    this.#logins.delete(token);
    caller.username = "";
    caller.isRevoked = true;
  }

  #add(token: string, caller: TokenHolder): void {
    this.#logins.set(token, { caller, untilMs: this.#clock.monotonicMs() + this.#ttlMs });
  }

  #forgetOld(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [token, { caller, untilMs }] of this.#logins) {
      if (untilMs > nowMs) return;
      this.#revoke(token, caller);
    }
  }
}

/** Known by something that does not grow old as users and roles change: the revision is looked up when it is needed. */
export function namedCaller(username: string, revision: () => number): Caller {
  return {
    username,
    get authRevision() {
      return revision();
    },
  };
}
