/** The handles that a session returns for what it holds: a lock, a leadership, a service registration. */
import { refuseOptions } from "../options.ts";
import { type Bytes, toBytes } from "../request.ts";
import { compare, op } from "../txn.ts";
import type { Claim } from "./claim.ts";
import { REQUEST_OPTIONS, type RequestOptions } from "./entries.ts";
import { OwnershipLost } from "./errors.ts";
import { type Root, writeFailure } from "./scope.ts";

/** A key that a session holds, such as a service's record. */
export class Held {
  readonly key: string;
  /**
   * Aborts when the key is no longer held: with LeaseLost if the session has ended, and with OwnershipLost if it was
   * released, deleted or taken over.
   */
  readonly signal: AbortSignal;
  readonly #claim: Claim;

  /** @internal */
  constructor(claim: Claim) {
    this.key = claim.label;
    this.signal = claim.signal;
    this.#claim = claim;
  }

  /**
   * Aborts `signal` and deletes the key. Never rejects: if that takes over a second, it resolves, and the session keeps
   * trying.
   */
  release(...none: []): Promise<void> {
    refuseOptions(none, "release");
    return this.#claim.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

export class Lock extends Held {
  /**
   * The fencing token: the create revision of the key, which is greater than that of every earlier holder. A resource
   * that refuses tokens below the highest it has seen is safe from a holder that was paused past its lease.
   */
  readonly fence: number;
  /**
   * The key with its namespace.
   * @internal
   */
  readonly storeKey: Uint8Array;

  /** @internal */
  constructor(claim: Claim) {
    super(claim);
    this.fence = claim.createRevision;
    this.storeKey = claim.key;
  }
}

/** The lock of an election's leader. It has a value, which observers see. */
export class Leadership extends Lock {
  readonly #root: Root;

  /** @internal */
  constructor(claim: Claim, root: Root) {
    super(claim);
    this.#root = root;
  }

  /** Replaces the leader's value. Rejects with OwnershipLost or LeaseLost if the leadership has ended. */
  async proclaim(value: Bytes, options: RequestOptions = {}): Promise<void> {
    REQUEST_OPTIONS.check(options, "proclaim");
    const put = op.put({ key: this.storeKey, value: toBytes(value, "proclaim", "value"), ignoreLease: true });
    this.signal.throwIfAborted();
    const request = { compare: [compare(this.storeKey, { createRevision: this.fence })], success: [put] };
    const { succeeded } = await this.#root.client.kv.txn(request, options).catch((error) => {
      throw writeFailure(error, options.signal);
    });
    if (!succeeded) throw new OwnershipLost(`${this.key} is no longer the leader`);
  }

  /** The same as `release`. */
  resign(...none: []): Promise<void> {
    refuseOptions(none, "resign");
    return this.release();
  }
}
