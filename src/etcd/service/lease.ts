/**
 * Clients' requests about leases: granted and revoked through the log, renewed and looked at by whoever leads. Makes the member the
 * keeper of their time as long as it leads.
 */
import { assert } from "../../base/assert.ts";
import type { Clock } from "../../env/clock.ts";
import type {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  ResponseHeader,
} from "../../proto/gen/etcdserverpb.ts";
import { refuseLease, refuseRange } from "../apply/permission.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import { LeaseForwarder } from "../lease/forwarder.ts";
import { NO_LEASE } from "../lease/leases.ts";
import { type LeaseCounts, Lessor } from "../lease/lessor.ts";
import type { Member, Result } from "../member/member.ts";
import { ANONYMOUS, type Caller, SERVER_CALLER } from "../model.ts";

export interface LeaseServiceOptions {
  readonly clock: Clock;
  readonly electionMs: number;
  /** How often what is left of long leases is recorded for the next leader. Default: 5 minutes, as in etcd. */
  readonly checkpointSeconds?: number;
  /** Not null: a lease finds no room any more. */
  readonly checkQuota: () => Promise<EtcdError> | EtcdError | null;
}

/** Of an election time-out: a lease for less might run out while a leader is replaced. As in etcd. */
const TTL_MIN_ELECTIONS = 1.5;
/** Ids that are chosen here are tried so often: two members may give out the same ones. */
const ID_ATTEMPTS_MAX = 3;

export class LeaseService {
  readonly #member: Member;
  readonly #options: LeaseServiceOptions;
  readonly #lessor: Lessor;
  readonly #forwarder: LeaseForwarder;

  constructor(member: Member, options: LeaseServiceOptions) {
    this.#member = member;
    this.#options = options;
    const { clock, electionMs, checkpointSeconds } = options;
    const nowMs = (): number => clock.monotonicMs();
    const lessor = new Lessor(
      member.leases,
      {
        nowMs,
        confirmLeadership: () => member.confirmLeadership(),
        proposeAsLeader: async (command, term) =>
          (await member.proposeAsLeader({ ...command, header: SERVER_CALLER }, term)).kind !== "refused",
      },
      electionMs,
      checkpointSeconds,
    );
    const forwarder = new LeaseForwarder(
      lessor,
      {
        self: member.status.identity.member,
        nowMs,
        leader: () => member.leader,
        request: (to, request, timeoutMs) => member.requestPeer(to, request, timeoutMs),
      },
      { timeoutMs: member.requestTimeoutMs, peerTimeoutMs: electionMs },
    );
    this.#lessor = lessor;
    this.#forwarder = forwarder;
    member.registerLeaderHooks(
      {
        promote: (term) => lessor.promote(term),
        demote: () => lessor.demote(),
        tick: (atMs) => {
          lessor.tick(atMs);
          forwarder.tick(atMs);
        },
        stop: () => forwarder.stop(),
      },
      (_, request) => forwarder.handlePeerRequest(request),
    );
  }

  get counts(): LeaseCounts {
    return this.#lessor.counts;
  }

  /** The id and the least time are chosen here, not where it is applied: members may differ in flags (D1). */
  async grant(request: LeaseGrantRequest): Promise<Result<LeaseGrantResponse>> {
    const error = await this.#options.checkQuota();
    if (error !== null) return error;
    const ttl = Math.max(request.ttl, Math.ceil((TTL_MIN_ELECTIONS * this.#options.electionMs) / 1000));
    for (let attempt = 1; ; attempt++) {
      const id = request.id === NO_LEASE ? this.#chooseId() : request.id;
      const outcome = await this.#member.write({ leaseGrant: { id, ttl } });
      if (outcome.kind !== "refused") {
        assert(outcome.kind === "leaseGrant", "a command has the outcome of its kind");
        return outcome.response;
      }
      const isOurChoice = id !== request.id && outcome.error === ETCD_ERRORS.leaseExists;
      if (!isOurChoice || attempt === ID_ATTEMPTS_MAX) return outcome.error;
    }
  }

  async revoke(request: LeaseRevokeRequest, caller: Caller = ANONYMOUS): Promise<Result<LeaseRevokeResponse>> {
    const outcome = await this.#member.write({ leaseRevoke: request, header: caller });
    if (outcome.kind === "refused") return outcome.error;
    assert(outcome.kind === "leaseRevoke", "a command has the outcome of its kind");
    return outcome.response;
  }

  /** Its time to live is 0 when there is no such lease. The header is of a moment before the renewal. */
  async keepAlive({ id }: LeaseKeepAliveRequest, caller: Caller = ANONYMOUS): Promise<Result<LeaseKeepAliveResponse>> {
    const error = (await this.#member.whenServing()) ?? refuseLease(this.#member, caller, "write", id);
    if (error !== null) return error;
    const header = this.#header();
    const renewed = await this.#forwarder.renew(id);
    return typeof renewed === "number" ? { header, id, ttl: renewed } : renewed;
  }

  /** Its time to live is -1 when there is no such lease. */
  async timeToLive(
    { id, keys }: LeaseTimeToLiveRequest,
    caller: Caller = ANONYMOUS,
  ): Promise<Result<LeaseTimeToLiveResponse>> {
    const error = (await this.#member.whenServing()) ?? (keys ? refuseLease(this.#member, caller, "read", id) : null);
    if (error !== null) return error;
    const left = await this.#forwarder.timeLeft(id, keys);
    if (left !== null && isEtcdError(left)) return left;
    const late = this.#member.users.isEnabled ? await this.#authorizeAfterBarrier(caller, left?.keys ?? []) : null;
    if (late !== null) return late;
    if (left === null) return { header: this.#header(), id, ttl: -1, grantedTtl: 0, keys: [] };
    return { header: this.#header(), id, ttl: left.ttl, grantedTtl: left.grantedTtl, keys: left.keys };
  }

  /** The leader's state may be newer than this member's: the caller is checked against one at least as new, and the keys it sent. */
  async #authorizeAfterBarrier(caller: Caller, keys: readonly Uint8Array[]): Promise<EtcdError | null> {
    const member = this.#member;
    const barrier = await member.read(false, () => ANONYMOUS);
    if (isEtcdError(barrier)) return barrier;
    if (member.users.checkAdmin(caller) === null) return null;
    if (caller.isRevoked) return ETCD_ERRORS.invalidAuthToken;
    const rangeEnd = new Uint8Array(0);
    for (const key of keys) {
      const error = refuseRange(member, caller, { key, rangeEnd });
      if (error !== null) return error;
    }
    return null;
  }

  /** From this member's state, like a serializable read: the list is made when the client has room for it. */
  list(caller: Caller = ANONYMOUS): Promise<EtcdError | (() => Result<LeaseLeasesResponse>)> {
    return this.#member.read(true, () => this.#list(caller));
  }

  #list(caller: Caller): Result<LeaseLeasesResponse> {
    const ids = this.#lessor.list();
    for (const id of this.#member.users.isEnabled ? ids : []) {
      const hidden = refuseLease(this.#member, caller, "read", id);
      if (hidden !== null) return hidden;
    }
    return { header: this.#header(), leases: ids.map((id) => ({ id })) };
  }

  #header(): ResponseHeader {
    return this.#member.makeHeader(this.#member.store.revision);
  }

  /** A request's id without its sign. */
  #chooseId(): bigint {
    const id = BigInt.asUintN(63, this.#member.newId());
    assert(id !== NO_LEASE, "ids of requests count from the time");
    return id;
  }
}
