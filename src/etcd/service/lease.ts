/**
 * The Lease service. Grants and revocations go through the log; keep-alives and time-to-live requests go to the leader.
 * It also attaches the lessor to the member.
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
import { authorizeLease } from "../apply/permission.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import { LeaseForwarder } from "../lease/forwarder.ts";
import { NO_LEASE } from "../lease/leases.ts";
import { type LeaseCounts, Lessor } from "../lease/lessor.ts";
import type { Member, Result } from "../member/member.ts";
import { ANONYMOUS, type Caller, SERVER_CALLER } from "../model.ts";
import { keyName } from "../mvcc/key.ts";

export interface LeaseServiceOptions {
  readonly clock: Clock;
  readonly electionMs: number;
  /**
   * Interval at which the remaining TTL of long leases is persisted for the next leader. Default: 5 minutes, as in
   * etcd.
   */
  readonly checkpointSeconds?: number;
  /** Returns an error if another lease would exceed the storage quota, otherwise null. */
  readonly checkQuota: () => Promise<EtcdError> | EtcdError | null;
}

/** Minimum TTL in election timeouts, as in etcd. A shorter lease could expire during a leader election. */
const TTL_MIN_ELECTIONS = 1.5;
/** Maximum attempts to grant a lease under a generated id, since two members can generate the same id. */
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
        backlog: () => member.backlog,
        readBarrier: async () => !isEtcdError(await member.read(false, () => ANONYMOUS)),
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
      { timeoutMs: member.requestTimeoutMs, peerTimeoutMs: electionMs, batchMax: member.knobs.leaseBatch },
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

  /**
   * Grants a lease. The id and minimum TTL are fixed before proposing, since members may have different flags
   * (docs/internals/decisions.md, D1).
   */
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

  /** Renews a lease. The response's TTL is 0 if the lease does not exist. Its header is built before the renewal. */
  async keepAlive({ id }: LeaseKeepAliveRequest, caller: Caller = ANONYMOUS): Promise<Result<LeaseKeepAliveResponse>> {
    const member = this.#member;
    // An `await` on every call would cost each keepalive a promise.
    const error = (member.isServing ? null : await member.whenServing()) ?? authorizeLease(member, caller, "write", id);
    if (error !== null) return error;
    const header = this.#header();
    const renewed = await this.#forwarder.renew(id);
    return typeof renewed === "number" ? { header, id, ttl: renewed } : renewed;
  }

  /** The response's TTL is -1 if the lease does not exist. */
  async timeToLive(
    { id, keys }: LeaseTimeToLiveRequest,
    caller: Caller = ANONYMOUS,
  ): Promise<Result<LeaseTimeToLiveResponse>> {
    const error =
      (await this.#member.whenServing()) ?? (keys ? authorizeLease(this.#member, caller, "read", id) : null);
    if (error !== null) return error;
    const left = await this.#forwarder.timeLeft(id, keys);
    if (left !== null && isEtcdError(left)) return left;
    const late = this.#member.users.isEnabled ? await this.#authorizeAfterBarrier(caller, left?.keys ?? []) : null;
    if (late !== null) return late;
    if (left === null) return { header: this.#header(), id, ttl: -1, grantedTtl: 0, keys: [] };
    return { header: this.#header(), id, ttl: left.ttl, grantedTtl: left.grantedTtl, keys: left.keys };
  }

  /**
   * Authorizes the caller for the keys that the leader returned, after a read barrier, since the leader's state may be
   * newer.
   */
  async #authorizeAfterBarrier(caller: Caller, keys: readonly Uint8Array[]): Promise<EtcdError | null> {
    const member = this.#member;
    const barrier = await member.read(false, () => ANONYMOUS);
    if (isEtcdError(barrier)) return barrier;
    if (member.users.checkAdmin(caller) === null) return null;
    if (caller.isRevoked) return ETCD_ERRORS.invalidAuthToken;
    if (keys.length === 0) return null;
    const permitted = member.users.permitted(caller, "read");
    if (isEtcdError(permitted)) return permitted;
    return keys.every((key) => permitted.rangeOf(keyName(key)) !== null) ? null : ETCD_ERRORS.permissionDenied;
  }

  /** Lists the leases from local state, like a serializable read. The list is built when the caller can send it. */
  list(caller: Caller = ANONYMOUS): Promise<EtcdError | (() => Result<LeaseLeasesResponse>)> {
    return this.#member.read(true, () => this.#list(caller));
  }

  #list(caller: Caller): Result<LeaseLeasesResponse> {
    const ids = this.#lessor.list();
    for (const id of this.#member.users.isEnabled ? ids : []) {
      const hidden = authorizeLease(this.#member, caller, "read", id);
      if (hidden !== null) return hidden;
    }
    return { header: this.#header(), leases: ids.map((id) => ({ id })) };
  }

  #header(): ResponseHeader {
    return this.#member.makeHeader(this.#member.store.revision);
  }

  /** Generates a positive lease id from a request id. */
  #chooseId(): bigint {
    const id = BigInt.asUintN(63, this.#member.newId());
    assert(id !== NO_LEASE, "a generated lease id is not 0");
    return id;
  }
}
