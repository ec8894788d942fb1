/** Sends the attempts of the restricted user and of the client without a login to one member, and records them. */
import type { Prng } from "../../../../../base/prng.ts";
import { isStaleToken } from "../../../../../client/login.ts";
import { KV } from "../../../../../proto/gen/rpc.ts";
import type { RangeCall } from "../../../../model/calls.ts";
import { isRefusal, isUnavailable } from "../../../../model/etcd-errors.ts";
import {
  type AttemptEntry,
  type Caller,
  isLeaseKind,
  PERMISSIONS_ENTRY,
  type SentKind,
  type SentRequest,
  type UnrecognizedEntry,
} from "../../../../model/permissions.ts";
import { rangeRequest } from "../../../call-messages.ts";
import type { LoadMember, WorkloadContext } from "../../../kind.ts";
import { ApiClient, type Ending } from "../client.ts";
import { isRevoked, randomLease } from "../leases.ts";
import { accounted, isProvoked, provokingClient } from "../provoked.ts";
import type { ApiSpace } from "../space.ts";
import { GuardedGenerator } from "./generator.ts";
import type { GuardedKeys } from "./keys.ts";
import { isDenial, mayFollowAuthorization, sendGuarded, sharedError } from "./send.ts";
import type { RestrictedUser } from "./user.ts";

const ANONYMOUS_SHARE = 0.2;
const LEASE_SHARE = 0.2;
/** The share of steps in which an unrestricted client writes a key, so that there is something to guard. */
const REFILL_SHARE = 0.1;
/** Each lease is revoked after one attempt, so this only has to outlast a fault. */
const TTL_SECONDS = 60;
const LOGIN_TIMEOUT_MS = 10_000;

/** "other" is an error that says nothing about rights, and that a retry would get too, such as "unimplemented". */
export type Response = "served" | "denied" | "other";

type Attempt = Omit<AttemptEntry, "kind" | "denial"> & { readonly request: SentRequest };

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
    if (share < LEASE_SHARE) await this.#attemptOnLease((lease) => this.#generator.leaseRequest(lease));
    else if (share < LEASE_SHARE + REFILL_SHARE) await this.clients.owner.call(this.#generator.put());
    else await this.#attempt(this.#generator.request());
  }

  /** Sends the plain requests of a kind. Resolves with the response to the last, or null if one needs a retry. */
  async attemptKind(kind: SentKind, caller: Caller): Promise<Response | null> {
    if (isLeaseKind(kind)) return await this.#attemptOnLease((lease) => ({ kind, lease }), caller);
    let response: Response | null = null;
    for (const request of this.#generator.plainRequests(kind)) {
      response = await this.#attempt(request, caller);
      if (response === null) break;
    }
    return response;
  }

  /** Tries once to revoke the remaining lease, and returns whether none is left. */
  async revokeLease(client: ApiClient = this.clients.owner): Promise<boolean> {
    if (this.#lease !== null && isRevoked(await client.revoke(this.#lease))) this.#lease = null;
    return this.#lease === null;
  }

  /** Without `caller`, both the caller and the rights on the lease's key are random. With it, there are no rights. */
  async #attemptOnLease(requestOf: (lease: string) => SentRequest, caller?: Caller): Promise<Response | null> {
    const { number, keys } = this.#options;
    const { owner } = this.clients;
    if (!(await this.revokeLease())) return null;
    const lease = randomLease(this.#prng);
    const granted = await owner.grant(lease, TTL_SECONDS);
    if (granted.kind !== "failed") this.#lease = lease;
    if (granted.kind !== "ok") return undecided(granted.reason);
    // All earlier leases are gone, so no put of unknown outcome can take the key from this one.
    const key = caller === undefined ? keys.randomLeasedKey(number, this.#prng) : keys.leasedKey(number, "none");
    const attached = await owner.call({ ...this.#generator.put(), key, lease });
    const response =
      attached.kind === "ok" ? await this.#attempt(requestOf(lease), caller, key) : undecided(attached.reason);
    await this.revokeLease();
    return response;
  }

  /** Only the sweep names its caller. */
  async #attempt(request: SentRequest, sweepCaller?: Caller, leasedKey?: string): Promise<Response | null> {
    const caller = sweepCaller ?? this.#randomCaller();
    const { user, context } = this.#options;
    const { restricted } = this.clients;
    const client = this.clients[caller];
    const { connection, member } = client;
    const startNs = context.nowNs();
    const barrier = await accounted(context, restricted, "permission-probe", () =>
      restricted.unary(KV.Range, rangeRequest(this.#barrier)),
    );
    if (barrier.kind !== "ok") {
      this.#record({ caller: "restricted", member, request: this.#barrier }, barrier, startNs);
      return null;
    }
    // On a new connection, the member may have restarted with an older state than the barrier saw.
    if (client.connection !== connection) return null;
    const send = (): Promise<Ending> => sendGuarded(client, request, user.subjects);
    const isExpected = (reason: string): boolean => isProvoked(reason) || isDenial(request.kind, caller, reason);
    const ending = await accounted(context, client, "permission-probe", send, isExpected);
    const hasCertificate = caller === "anonymous" && context.tls?.cert !== undefined;
    const attempt: Attempt = {
      caller,
      member,
      request,
      ...(leasedKey !== undefined && { leasedKey }),
      ...(hasCertificate && { hasCertificate }),
    };
    const response = this.#record(attempt, ending, startNs);
    if (sweepCaller === undefined || ending.kind === "ok" || response !== "other") return response;
    return await this.#compareWithRoot(attempt, ending.reason, startNs);
  }

  /**
   * Repeats as root an attempt that was neither served nor denied, and records if the error is the same. That proves no
   * hole, because a store may validate a request before it authorizes it, but nothing shows a guard either.
   */
  async #compareWithRoot(attempt: Attempt, reason: string, startNs: number): Promise<"other" | null> {
    const { number, user, context } = this.#options;
    const { request, member } = attempt;
    if (!mayFollowAuthorization(request.kind, reason)) return "other";
    // A follower may turn every caller away, and leave the authorization to the leader.
    if (request.kind === "move-leader" && ((await context.leader()) ?? member) !== member) return "other";

    const ending = await sendGuarded(user.clients[number] as ApiClient, this.#generator.again(request), user.subjects);
    if (ending.kind === "ok") return "other";
    const error = sharedError(reason, ending.reason);
    if (error === null) return undecided(ending.reason);
    const entry: UnrecognizedEntry = { kind: "unrecognized", ...attempt, error };
    context.record(PERMISSIONS_ENTRY, entry, startNs);
    return "other";
  }

  #randomCaller(): Caller {
    return this.#prng.float() < ANONYMOUS_SHARE ? "anonymous" : "restricted";
  }

  /** Leaves out an error that says nothing about rights. */
  #record(attempt: Attempt, ending: Ending, startNs: number): Response | null {
    const denial = ending.kind === "ok" ? null : ending.reason;
    if (denial !== null && !isDenial(attempt.request.kind, attempt.caller, denial)) return undecided(denial);
    const { context } = this.#options;
    const entry: AttemptEntry = { kind: "attempt", ...attempt, denial };
    context.record(PERMISSIONS_ENTRY, entry, startNs);
    return denial === null ? "served" : "denied";
  }
}

function undecided(reason: string): "other" | null {
  return isRefusal(reason) && !isUnavailable(reason) && !isStaleToken(reason) ? "other" : null;
}
