/**
 * JSON Web Tokens with etcd's claims: any member that has the key identifies the user from the token alone. jose signs
 * and verifies asynchronously, so verified tokens are cached and only a token's first use waits.
 */
import { ETCD_ERRORS, type EtcdError } from "../../errors.ts";
import type { Caller } from "../../model.ts";
import type { Tokens } from "../tokens.ts";
import { hasValidSignature, isShortRsaKey, signWithShortRsaKey } from "./fallback.ts";
import { type JwtKeyOptions, type JwtKeys, parseKeys } from "./keys.ts";

export interface JwtOptions extends JwtKeyOptions {
  readonly ttlMs: number;
  readonly wallMs: () => number;
}

interface Claims {
  readonly caller: Caller;
  /**
   * The token's `nbf` claim (`expiresAt` is `exp`), in seconds since the epoch. Both are checked at every use, not once
   * at verification.
   */
  readonly notBefore: number;
  readonly expiresAt: number;
}

/** The outcome of a verification. `claims` is null if the token is invalid. */
interface Verification {
  readonly token: string;
  readonly claims: Claims | null;
}

const CACHED_TOKENS_MAX = 1_000;
/** Maximum number of distinct tokens that wait for verification. */
const PENDING_TOKENS_MAX = 4_096;
/**
 * Maximum number of concurrent signature checks. Kept low because they share Node's thread pool with the WAL's fsyncs.
 */
const CONCURRENT_VERIFICATIONS_MAX = 8;
const TOKEN_MAX_CHARACTERS = 8_192;
/** A header, a payload and a signature in base64url without padding, which is the only encoding that Go etcd reads. */
const TOKEN = /^([\w-]+)\.([\w-]+)\.([\w-]+)$/;

export class JwtTokens implements Tokens {
  readonly #options: JwtOptions;
  readonly #keys: JwtKeys;
  /** The jose library is imported lazily, so that a server without JWT does not load it. */
  readonly #jose = import("jose");
  /** Tokens with a valid signature, oldest first. */
  readonly #cache = new Map<string, Verification>();
  /**
   * Each call's verification result, kept for as long as the call lives: eviction from the token cache must not end a
   * stream or a lock wait.
   */
  readonly #byHolder = new WeakMap<object, Verification>();
  readonly #pending = new Map<string, Promise<Verification>>();
  /**
   * The tail promise of each verification queue. A queue runs one verification at a time, and new tokens are assigned
   * round-robin.
   */
  readonly #queues: Promise<unknown>[] = Array.from({ length: CONCURRENT_VERIFICATIONS_MAX }, () => Promise.resolve());

  /** Throws `KeyError` if the configured keys are unusable. */
  constructor(options: JwtOptions) {
    this.#options = options;
    this.#keys = parseKeys(options);
  }

  /** Resolves with a signed token, or with null if the member has no private key. */
  async issue({ username, authRevision }: Caller): Promise<string | null> {
    const { method, signingKey } = this.#keys;
    if (signingKey === null) return null;
    const exp = Math.floor((this.#options.wallMs() + this.#options.ttlMs) / 1000);
    const header = { alg: method, typ: "JWT" };
    const claims = { exp, revision: authRevision, username };
    if (isShortRsaKey(signingKey)) return signWithShortRsaKey(method, signingKey, header, claims);
    const { SignJWT } = await this.#jose;
    return new SignJWT(claims).setProtectedHeader(header).sign(signingKey);
  }

  verify(token: string, holder: object): Promise<void> | EtcdError | null {
    if (this.#byHolder.get(holder)?.token === token || token.length > TOKEN_MAX_CHARACTERS) return null;
    const cached = this.#cache.get(token);
    if (cached !== undefined) {
      this.#byHolder.set(holder, cached);
      return null;
    }
    // Requests with the same token share one promise, so they resume in the order of their arrival.
    let pending = this.#pending.get(token);
    if (pending === undefined) {
      if (this.#pending.size >= PENDING_TOKENS_MAX) return ETCD_ERRORS.tooManyRequests;
      pending = (this.#queues.shift() as Promise<unknown>).then(() => this.#verifyAndCache(token));
      this.#queues.push(pending);
      this.#pending.set(token, pending);
    }
    return pending.then((verification) => void this.#byHolder.set(holder, verification));
  }

  callerOf(token: string, holder: object): Caller | null {
    const verification = this.#byHolder.get(holder);
    if (verification?.token !== token || verification.claims === null) return null;
    const { caller, notBefore, expiresAt } = verification.claims;
    const now = this.#options.wallMs() / 1000;
    return notBefore <= now && now < expiresAt ? caller : null;
  }

  /** Verifies a token and caches it if it is valid. Never rejects: any error makes the token invalid. */
  async #verifyAndCache(token: string): Promise<Verification> {
    const verification = { token, claims: await this.#verifiedClaims(token).catch(() => null) };
    this.#pending.delete(token);
    if (verification.claims === null) return verification;
    if (this.#cache.size >= CACHED_TOKENS_MAX) this.#cache.delete(this.#cache.keys().next().value as string);
    this.#cache.set(token, verification);
    return verification;
  }

  async #verifiedClaims(token: string): Promise<Claims | null> {
    const { method, verifyingKey } = this.#keys;
    const [, header, payload = "", signature = ""] = TOKEN.exec(token) ?? [];
    if (header === undefined) return null;
    const { alg, crit } = decode(header);
    if (alg !== method) return null;
    if (isShortRsaKey(verifyingKey) || crit !== undefined)
      return hasValidSignature(this.#keys, `${header}.${payload}`, signature) ? claimsOf(payload) : null;
    const { compactVerify } = await this.#jose;
    await compactVerify(token, verifyingKey, { algorithms: [method] });
    return claimsOf(payload);
  }
}

/** As in Go etcd, `exp` and `nbf` are optional and other claims are ignored. jose's `jwtVerify` would check `iat`. */
function claimsOf(payload: string): Claims | null {
  const { username, revision, exp = Number.POSITIVE_INFINITY, nbf = 0 } = decode(payload);
  if (typeof exp !== "number" || typeof nbf !== "number" || typeof username !== "string") return null;
  if (typeof revision !== "number" || !Number.isSafeInteger(revision) || revision < 0) return null;
  return { caller: { username, authRevision: revision }, notBefore: nbf, expiresAt: exp };
}

/** Decodes one segment of a JWT. Throws if it is not JSON. */
function decode(segment: string): Readonly<Record<string, unknown>> {
  return JSON.parse(Buffer.from(segment, "base64url").toString()) ?? {};
}
