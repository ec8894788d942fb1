/**
 * Identifies and authorizes the caller of an RPC from its token or certificate, like etcd's AuthInfoFromCtx. While
 * authentication is disabled, every call is allowed.
 */
import type { WatchCreateRequest } from "../../proto/gen/etcdserverpb.ts";
import { NO_TOKENS, namedCaller, type Tokens } from "../auth/tokens.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import type { Member } from "../member/member.ts";
import { ANONYMOUS, type Caller } from "../model.ts";
import { type KeyRange, keyRange } from "../mvcc/key.ts";
import { watchRange } from "../watch/watcher.ts";

const BEARER = "Bearer ";

/** The parts of a call that identify its caller. */
export interface Credentials {
  /** The gRPC metadata, with lower-case keys. */
  readonly metadata: ReadonlyMap<string, string>;
  /** The client certificate's common name: "" if it has none, null if there is no certificate. */
  readonly commonName: string | null;
}

/** What a method requires: any authenticated user, or the `root` role. Null if only key permissions apply. */
export type RequiredAccess = "user" | "root" | null;

export class AuthInfo {
  readonly #member: Member;
  readonly #tokens: Tokens;
  readonly #usesCertificates: boolean;

  /** With `usesCertificates`, a client without a token is authenticated as its certificate's common name. */
  constructor(member: Member, tokens: Tokens = NO_TOKENS, usesCertificates = false) {
    this.#member = member;
    this.#tokens = tokens;
    this.#usesCertificates = usesCertificates;
  }

  of(call: Credentials): Caller {
    const caller = this.#member.users.isEnabled ? this.#find(call) : ANONYMOUS;
    return isEtcdError(caller) ? ANONYMOUS : caller;
  }

  /**
   * Returns the error that rejects a call regardless of its keys, or null. Waits while this member is not serving,
   * because its users may be missing or stale, and for a login that it has not applied yet. With `isLinearizable`, an
   * accepted caller is checked again after a read barrier.
   */
  authorize(
    call: Credentials,
    required: RequiredAccess,
    isLinearizable = false,
  ): EtcdError | null | Promise<EtcdError | null> {
    const member = this.#member;
    if (!member.isServing)
      return Promise.resolve(member.whenServing()).then(
        (error) => error ?? this.authorize(call, required, isLinearizable),
      );
    // Verify the token even while auth is disabled: auth may be enabled while a stream is open, and the stream's later
    // checks are synchronous.
    const verifying = this.verifyToken(call);
    if (verifying instanceof Promise) return verifying.then(() => this.authorize(call, required, isLinearizable));
    // This is the hot path, so avoid `member.status`, which builds an object on each access. Only the rare cases below
    // read it.
    if (!member.users.isEnabled) return null;
    if (verifying !== null) return verifying;
    const caller = this.#find(call);
    if (!isEtcdError(caller))
      return this.#check(caller, required) ?? (isLinearizable ? this.#afterBarrier(call, required) : null);
    const index = Number(/\.(\d+)$/.exec(tokenOf(call) ?? "")?.[1] ?? 0);
    return index <= member.status.appliedIndex ? caller : this.#afterBarrier(call, required);
  }

  /** Returns a promise while the token is being verified, or an error if too many verifications are pending. */
  verifyToken(call: Credentials): Promise<void> | EtcdError | null {
    if (this.#tokens.verify === undefined) return null;
    const token = tokenOf(call);
    return token === null ? null : this.#tokens.verify(token, call.metadata);
  }

  authorizeWatch(call: Credentials, request: WatchCreateRequest): EtcdError | null {
    return this.#authorizeRange(call, "read", watchRange(request));
  }

  /** Returns the error if the caller may not read or write this key range now, otherwise null. */
  authorizeRange(call: Credentials, access: "read" | "write", key: Uint8Array, rangeEnd: Uint8Array): EtcdError | null {
    return this.#authorizeRange(call, access, keyRange(key, rangeEnd));
  }

  /** Calls `action` whenever tokens or permissions may have changed. Returns a function that unregisters it. */
  whenChanged(action: () => void): () => void {
    return this.#member.users.whenChanged(action);
  }

  #authorizeRange(call: Credentials, access: "read" | "write", range: KeyRange): EtcdError | null {
    const { users } = this.#member;
    if (!users.isEnabled) return null;
    const caller = this.#find(call);
    return isEtcdError(caller) ? caller : users.check(caller, access, range);
  }

  async #afterBarrier(call: Credentials, required: RequiredAccess): Promise<EtcdError | null> {
    const barrier = await this.#member.read(false, () => ANONYMOUS);
    if (isEtcdError(barrier)) return barrier;
    if (!this.#member.users.isEnabled) return null;
    const caller = this.#find(call);
    return isEtcdError(caller) ? caller : this.#check(caller, required);
  }

  #check(caller: Caller, required: RequiredAccess): EtcdError | null {
    if (required === null) return null;
    if (required === "root") return this.#member.users.checkAdmin(caller);
    return caller.authRevision === 0 ? ETCD_ERRORS.userEmpty : null;
  }

  #find(call: Credentials): Caller | EtcdError {
    const token = tokenOf(call);
    if (token !== null) return this.#tokens.callerOf(token, call.metadata) ?? ETCD_ERRORS.invalidAuthToken;
    if (!this.#usesCertificates || call.commonName === null) return ANONYMOUS;
    return namedCaller(call.commonName, () => this.#member.users.revision);
  }
}

function tokenOf({ metadata }: Credentials): string | null {
  const token = metadata.get("token") ?? metadata.get("authorization") ?? null;
  return token?.startsWith(BEARER) ? token.slice(BEARER.length) : token;
}
