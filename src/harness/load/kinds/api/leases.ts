/** The leases of the `api` workload, to which its puts attach keys. */
import { Prng } from "../../../../base/prng.ts";
import { isLeaseNotFound } from "../../../model/etcd-errors.ts";
import type { LeaseRecord } from "../../../model/history.ts";
import type { Pauses } from "../../pause.ts";
import { leaseName } from "../../values.ts";
import type { ApiClient } from "./client.ts";
import type { ApiPlan } from "./plan.ts";
import type { ApiSpace } from "./space.ts";

/** What happens to a lease after its grant. At any time, one lease has each fate. */
const FATES = ["kept", "revoked", "abandoned"] as const;
type Fate = (typeof FATES)[number];

/** The TTL of a lease that is left to expire: etcd's minimum with its default election timeout. */
const ABANDONED_TTL_SECONDS = 2;
/** In seconds. etcd raises a TTL to its minimum, and grants none above this maximum. */
const EDGE_TTLS = { abandoned: [0, -1], revoked: [9_000_000_000] };
const KEEPALIVES_PER_TTL = 6;
/** A `revoked` lease lives for at most this long. */
const REVOKE_WITHIN_MS = 1000;
/** The pause between requests for the remaining TTL, and after a request that did not succeed. */
const POLL_MS = 250;

/**
 * The client chooses each id, so that a grant of unknown outcome can be recorded, and its lease used and revoked. Each
 * request goes through a random client.
 */
export class ApiLeases {
  readonly #clients: readonly ApiClient[];
  readonly #space: ApiSpace;
  readonly #ttlMs: number;
  readonly #hasEdgeValues: boolean;
  readonly #prng: Prng;
  readonly #ids: Prng;
  /** The lease of each fate, from its grant until it is known to be gone. It carries over to the next phase. */
  readonly #held = new Map<Fate, string>();
  /** Held leases whose grant may still take effect. One is never renewed: it could be missing first and alive later. */
  readonly #uncertain = new Set<string>();

  constructor(clients: readonly ApiClient[], space: ApiSpace, plan: ApiPlan, prng: Prng) {
    this.#clients = clients;
    this.#space = space;
    this.#ttlMs = plan.leaseTtlMs;
    this.#hasEdgeValues = plan.edgeValues === true;
    this.#prng = prng;
    // On an external cluster the key prefix is random, so runs with the same seed never revoke each other's leases.
    const salt = [...space.whole.key].reduce((hash, text) => (Math.imul(hash, 31) + text.charCodeAt(0)) >>> 0, 0);
    this.#ids = new Prng(salt * 2 ** 20 + prng.below(2 ** 20));
  }

  /** Runs until `pauses` is over, and resolves when the last request has ended. */
  async run(pauses: Pauses): Promise<void> {
    await Promise.all(
      FATES.map(async (fate) => {
        while (!pauses.over) await this.#live(fate, pauses);
      }),
    );
  }

  /** Tries once to revoke each remaining lease through one of `clients`, and returns whether none is left. */
  async revokeAll(clients: readonly ApiClient[]): Promise<boolean> {
    await Promise.all([...this.#held].map(([fate, lease]) => this.#revoke(fate, lease, this.#prng.pick(clients))));
    return this.#held.size === 0;
  }

  async #live(fate: Fate, pauses: Pauses): Promise<void> {
    const lease = this.#held.get(fate) ?? (await this.#grant(fate));
    if (lease === null) return await pauses.wait(POLL_MS);
    if (fate === "abandoned") return await this.#awaitExpiry(lease, pauses);
    if (fate === "revoked") await pauses.wait(this.#prng.float() * REVOKE_WITHIN_MS);
    // About half of the kept leases outlive their first TTL.
    const keepalives =
      fate === "kept" && !this.#uncertain.has(lease) ? 1 + this.#prng.below(2 * KEEPALIVES_PER_TTL) : 0;
    for (let i = 0; i < keepalives && !pauses.over; i++) {
      await this.#client().keepAlive(lease);
      await pauses.wait(this.#ttlMs / KEEPALIVES_PER_TTL);
    }
    while (!pauses.over && !(await this.#revoke(fate, lease))) await pauses.wait(POLL_MS);
  }

  /** Resolves with null if the lease was certainly not granted. */
  async #grant(fate: Fate): Promise<string | null> {
    const isEdge = this.#hasEdgeValues && this.#prng.below(2) === 0;
    const lease = randomLease(this.#ids, isEdge ? -1n : 1n);
    const usualTtl = fate === "abandoned" ? ABANDONED_TTL_SECONDS : this.#ttlMs / 1000;
    const ttl = isEdge && fate !== "kept" ? this.#prng.pick(EDGE_TTLS[fate]) : usualTtl;
    const { kind } = await this.#client().grant(lease, ttl);
    if (kind === "failed") return null;
    if (kind === "unknown") this.#uncertain.add(lease);
    this.#held.set(fate, lease);
    this.#space.liveLeases.push(lease);
    return lease;
  }

  async #awaitExpiry(lease: string, pauses: Pauses): Promise<void> {
    await pauses.wait(POLL_MS);
    if (pauses.over) return;
    const outcome = await this.#client().timeToLive(lease);
    if (outcome.kind === "ok" && outcome.ttlSeconds < 0) this.#release("abandoned", lease);
  }

  /** Resolves with whether the lease is gone. */
  async #revoke(fate: Fate, lease: string, client: ApiClient = this.#client()): Promise<boolean> {
    const isGone = isRevoked(await client.revoke(lease));
    if (isGone) this.#release(fate, lease);
    return isGone;
  }

  #release(fate: Fate, lease: string): void {
    this.#held.delete(fate);
    this.#uncertain.delete(lease);
    this.#space.retire(lease);
  }

  #client(): ApiClient {
    return this.#prng.pick(this.#clients);
  }
}

/** A lease id that is never 0. */
export function randomLease(ids: Prng, sign = 1n): string {
  return leaseName(sign * ((BigInt(ids.uint32() >>> 1) << 32n) | BigInt(ids.uint32()) | 1n));
}

export function isRevoked(outcome: LeaseRecord["outcome"]): boolean {
  return outcome.kind === "ok" || isLeaseNotFound(outcome.reason);
}
