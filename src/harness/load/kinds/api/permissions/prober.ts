/** Sends the attempts of the restricted user and of the client without a login to one member, and records them. */
import type { Prng } from "../../../../../base/prng.ts";
import { KV } from "../../../../../proto/gen/rpc.ts";
import type { RangeCall } from "../../../../model/calls.ts";
import { classifyError, isDenied } from "../../../../model/etcd-errors.ts";
import {
  type AttemptEntry,
  type Caller,
  type GuardedRequest,
  PERMISSIONS_ENTRY,
} from "../../../../model/permissions.ts";
import { rangeRequest } from "../../../call-messages.ts";
import type { LoadMember, WorkloadContext } from "../../../kind.ts";
import { ApiClient, type Ending } from "../client.ts";
import { isRevoked, randomLease } from "../leases.ts";
import { accounted, provokingClient } from "../provoked.ts";
import type { ApiSpace } from "../space.ts";
import { GuardedGenerator } from "./generator.ts";
import type { GuardedKeys } from "./keys.ts";
import { sendGuarded } from "./send.ts";
import type { RestrictedUser } from "./user.ts";

const ANONYMOUS_SHARE = 0.2;
const LEASE_SHARE = 0.2;
/** The share of steps in which an unrestricted client writes a key, so that there is something to guard. */
const REFILL_SHARE = 0.1;
/** Each lease is revoked after one attempt, so this only has to outlast a fault. */
const TTL_SECONDS = 60;
const LOGIN_TIMEOUT_MS = 10_000;

interface ProberOptions {
  /** The index of its member. */
  readonly number: number;
  readonly user: RestrictedUser;
  readonly keys: GuardedKeys;
  readonly space: ApiSpace;
  readonly context: WorkloadContext;
}

export class Prober {
  /** The creator must close them. `owner` may read and write every key. */
  readonly clients: Readonly<Record<Caller | "owner", ApiClient>>;
  readonly #options: ProberOptions;
  readonly #prng: Prng;
  readonly #generator: GuardedGenerator;
  readonly #barrier: RangeCall;
  /** The lease that may still exist. */
  #lease: string | null = null;

  constructor(options: ProberOptions) {
    const { number, user, keys, space, context } = options;
    const member = context.members[number] as LoadMember;
    this.#options = options;
    this.#prng = context.prng.fork();
    this.#generator = new GuardedGenerator(keys, space, this.#prng);
    this.#barrier = { kind: "range", key: keys.home };
    this.clients = {
      owner: new ApiClient(member, context),
      // A shared login that waits for a partitioned member would hold up the other probers.
      restricted: provokingClient(member, context, user.newLogin()),
      anonymous: provokingClient(member, context, undefined),
    };
  }

  /** Takes the slow first login out of the load. If it fails, the first attempt repeats it. */
  async logIn(): Promise<void> {
    await this.clients.restricted.unary(KV.Range, rangeRequest(this.#barrier), LOGIN_TIMEOUT_MS);
  }

  async step(): Promise<void> {
    const share = this.#prng.float();
    if (share < LEASE_SHARE) await this.#attemptOnLease();
    else if (share < LEASE_SHARE + REFILL_SHARE) await this.clients.owner.call(this.#generator.put());
    else await this.#attempt(this.#generator.request());
  }

  /** Tries once to revoke the remaining lease, and returns whether none is left. */
  async revokeLease(client: ApiClient = this.clients.owner): Promise<boolean> {
    if (this.#lease !== null && isRevoked(await client.revoke(this.#lease))) this.#lease = null;
    return this.#lease === null;
  }

  async #attemptOnLease(): Promise<void> {
    const { number, keys } = this.#options;
    const { owner } = this.clients;
    if (!(await this.revokeLease())) return;
    const lease = randomLease(this.#prng);
    const granted = await owner.grant(lease, TTL_SECONDS);
    if (granted.kind !== "failed") this.#lease = lease;
    if (granted.kind !== "ok") return;
    // All earlier leases are gone, so no put of unknown outcome can take the key from this one.
    const key = keys.randomLeasedKey(number, this.#prng);
    const attached = await owner.call({ ...this.#generator.put(), key, lease });
    if (attached.kind === "ok") await this.#attempt(this.#generator.leaseRequest(lease), key);
    await this.revokeLease();
  }

  async #attempt(request: GuardedRequest, leasedKey?: string): Promise<void> {
    const { user, context } = this.#options;
    const { restricted } = this.clients;
    const caller = this.#prng.float() < ANONYMOUS_SHARE ? "anonymous" : "restricted";
    const client = this.clients[caller];
    const { connection, member } = client;
    const startNs = context.nowNs();
    const barrier = await accounted(context, restricted, "permission-probe", () =>
      restricted.unary(KV.Range, rangeRequest(this.#barrier)),
    );
    if (barrier.kind !== "ok") {
      this.#record({ caller: "restricted", member, request: this.#barrier }, barrier, startNs);
      return;
    }
    // On a new connection, the member may have restarted with an older state than the barrier saw.
    if (client.connection !== connection) return;
    const ending = await accounted(context, client, "permission-probe", () => sendGuarded(client, request, user.name));
    this.#record({ caller, member, request, ...(leasedKey !== undefined && { leasedKey }) }, ending, startNs);
  }

  /** Leaves out an error that says nothing about rights, such as a timeout or the rejection of an old token. */
  #record(attempt: Omit<AttemptEntry, "kind" | "denial">, ending: Ending, startNs: number): void {
    const denial = ending.kind === "ok" ? null : ending.reason;
    if (denial !== null && !isDenied(denial)) return;
    if (denial !== null && attempt.caller === "restricted" && classifyError(denial) === "no-user") return;
    const entry: AttemptEntry = { kind: "attempt", ...attempt, denial };
    this.#options.context.record(PERMISSIONS_ENTRY, entry, startNs);
  }
}
