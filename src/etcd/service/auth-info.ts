/** Who calls, by what a call brings along, and whether that may be (etcd's AuthInfoFromCtx). While authentication is disabled nobody is asked. */
import type { WatchCreateRequest } from "../../proto/gen/etcdserverpb.ts";
import { NO_TOKENS, namedCaller, type Tokens } from "../auth/tokens.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import type { Member } from "../member/member.ts";
import { type Caller, NOBODY } from "../model.ts";
import { type KeyRange, keyRange } from "../mvcc/key.ts";
import { watchRange } from "../watch/watcher.ts";

/** A call, as far as it tells of its caller. */
export interface Credentials {
  /** Lower-case names. */
  readonly metadata: ReadonlyMap<string, string>;
  /** Of the client's certificate; "" if that has no common name; null: there is no certificate. */
  readonly commonName: string | null;
}

/** Whom a method is for: those who have logged in, or those who have the role `root`. Null: the keys that it touches tell. */
export type Rank = "user" | "root" | null;

export class Callers {
  readonly #member: Member;
  readonly #tokens: Tokens;
  readonly #certificatesCount: boolean;

  /** `certificatesCount`: a client without a token is the user that its certificate names. */
  constructor(member: Member, tokens: Tokens = NO_TOKENS, certificatesCount = false) {
    this.#member = member;
    this.#tokens = tokens;
    this.#certificatesCount = certificatesCount;
  }

  of(call: Credentials): Caller {
    const caller = this.#member.users.isEnabled ? this.#find(call) : NOBODY;
    return isEtcdError(caller) ? NOBODY : caller;
  }

  /**
   * Why a call is refused, whatever it asks for; null: it is not. Waits while this member does not serve, because its users may
   * be missing or outdated then, and for a login that it has not applied yet. With `isLinearizable`, an accepted caller is checked
   * again after a read barrier.
   */
  refusal(call: Credentials, rank: Rank, isLinearizable = false): EtcdError | null | Promise<EtcdError | null> {
    const member = this.#member;
    if (!member.isServing)
      return Promise.resolve(member.whenServing()).then((error) => error ?? this.refusal(call, rank, isLinearizable));
    // Every call comes by here: the member's status, which is put together each time, is for those few that need it.
    if (!member.users.isEnabled) return null;
    const caller = this.#find(call);
    if (!isEtcdError(caller))
      return this.#check(caller, rank) ?? (isLinearizable ? this.#afterBarrier(call, rank) : null);
    const index = Number(/\.(\d+)$/.exec(tokenOf(call) ?? "")?.[1] ?? 0);
    return index <= member.status.appliedIndex ? caller : this.#afterBarrier(call, rank);
  }

  watchRefusal(call: Credentials, request: WatchCreateRequest): EtcdError | null {
    return this.#rangeRefusal(call, "read", watchRange(request));
  }

  /** Why the call may not read or write these keys now; null: it may. */
  accessRefusal(call: Credentials, access: "read" | "write", key: Uint8Array, rangeEnd: Uint8Array): EtcdError | null {
    return this.#rangeRefusal(call, access, keyRange(key, rangeEnd));
  }

  /** Calls `action` whenever tokens or permissions may have changed. Returns a function that unregisters it. */
  whenChanged(action: () => void): () => void {
    return this.#member.users.whenChanged(action);
  }

  #rangeRefusal(call: Credentials, access: "read" | "write", range: KeyRange): EtcdError | null {
    const { users } = this.#member;
    if (!users.isEnabled) return null;
    const caller = this.#find(call);
    return isEtcdError(caller) ? caller : users.check(caller, access, range);
  }

  async #afterBarrier(call: Credentials, rank: Rank): Promise<EtcdError | null> {
    const barrier = await this.#member.read(false, () => NOBODY);
    if (isEtcdError(barrier)) return barrier;
    if (!this.#member.users.isEnabled) return null;
    const caller = this.#find(call);
    return isEtcdError(caller) ? caller : this.#check(caller, rank);
  }

  #check(caller: Caller, rank: Rank): EtcdError | null {
    if (rank === null) return null;
    if (rank === "root") return this.#member.users.checkAdmin(caller);
    return caller.authRevision === 0 ? ETCD_ERRORS.userEmpty : null;
  }

  #find(call: Credentials): Caller | EtcdError {
    const token = tokenOf(call);
    if (token !== null) return this.#tokens.callerOf(token) ?? ETCD_ERRORS.invalidAuthToken;
    if (!this.#certificatesCount || call.commonName === null) return NOBODY;
    return namedCaller(call.commonName, () => this.#member.users.revision);
  }
}

function tokenOf({ metadata }: Credentials): string | null {
  const token = metadata.get("token") ?? metadata.get("authorization");
  return token === undefined ? null : token.replace(/^Bearer /, "");
}
