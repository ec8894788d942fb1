/** Grants leases, keeps them alive, optionally replaces them, lets others expire, and records every lease request. */

import { assert } from "../../../../base/assert.ts";
import type { Prng } from "../../../../base/prng.ts";
import { ProgressDeadline } from "../../../../base/progress-deadline.ts";
import { Queue } from "../../../../base/queue.ts";
import type { Login } from "../../../../client/login.ts";
import type { Clock, Timer } from "../../../../env/clock.ts";
import { pollUntil } from "../../../../env/poll.ts";
import type { StreamNetwork } from "../../../../env/streams.ts";
import { type GrpcError, StatusCode } from "../../../../grpc/status.ts";
import {
  LeaseGrantRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  type ResponseHeader,
} from "../../../../proto/gen/etcdserverpb.ts";
import { Lease } from "../../../../proto/gen/rpc.ts";
import type { Recorder } from "../../../history/recorder.ts";
import { isLeaseNotFound } from "../../../model/etcd-errors.ts";
import type { LeaseRecord } from "../../../model/history.ts";
import type { Accountant } from "../../account/accountant.ts";
import type { Canceller } from "../../cancel/canceller.ts";
import { type KeepAlives, openKeepAlives } from "../../keepalive.ts";
import { LoadError, type LoadMember, type WorkloadContext } from "../../kind.ts";
import { Link } from "../../link.ts";
import { outcomeOf, reasonOf } from "../../outcomes.ts";
import { Pauses } from "../../pause.ts";
import { leaseName } from "../../values.ts";
import { LeaseKeys } from "./keys.ts";

/** Leases are spread over several streams, so that a stuck keepalive blocks only one stream's share. */
const STREAMS_PER_MEMBER = 8;
/** Maximum number of concurrent grant, revoke or TimeToLive requests. */
const LANES = 64;
const TICK_MS = 10;
const RETRY_MS = 50;
/** The default TTL of an abandoned lease. etcd raises it to its minimum of 1.5 election timeouts. */
const ABANDONED_TTL_SECONDS = 1;
const ABANDONED_POLL_MS = 500;
/** An abandoned lease with a TTL of the plan's is also queried this long before its end, to show an early expiry. */
const EARLY_QUERY_MS = 1000;
/**
 * How long `end` waits for a first expiry, beyond a TTL of the plan's: longer than liveness allows by default, even
 * right after a fault.
 */
const FIRST_EXPIRY_TIMEOUT_MS = 25_000;
/** Granting or revoking all leases gives up after this long without a success. */
const IDLE_TIMEOUT_MS = 10_000;

/** The settings of the `leases` workload. */
export interface LeasePlan {
  readonly count: number;
  readonly ttlSeconds: number;
  readonly keepAliveEveryMs: number;
  /**
   * Where a lease's keepalives go: to one member, chosen round-robin among all (`any`) or among the followers at the
   * start of the load (`followers`), or to each member (`every`). There is no failover.
   */
  readonly via: "any" | "followers" | "every";
  /** Each lease is revoked and replaced after this long, staggered evenly. Default: never. */
  readonly replaceEveryMs?: number;
  /** How many extra leases at a time are left to expire. `true`, the default, means one. */
  readonly abandon?: boolean | number;
  /** Their TTL. Default: the store's minimum. */
  readonly abandonedTtlSeconds?: number;
  /** Set if each lease gets a key. */
  readonly attachKeys?: true;
}

export interface LeasesOptions extends Pick<WorkloadContext, "keys" | "kv" | "nowNs" | "deviations"> {
  readonly plan: LeasePlan;
  readonly members: readonly LoadMember[];
  /** The leader at the start of the load, or null if none is known. */
  readonly leader: string | null;
  /** The request timeout. A request that times out has an unknown outcome. */
  readonly deadlineMs: number;
  readonly login?: Login | undefined;
  readonly network: StreamNetwork;
  readonly clock: Clock;
  /** `clock.monotonicMs()` when the run began. */
  readonly originMs: number;
  readonly prng: Prng;
  readonly recorder: Recorder;
  readonly accountant: Accountant;
  readonly canceller?: Canceller | undefined;
  /** Stops the grants and the final TimeToLive requests. */
  readonly signal: AbortSignal;
}

/** The keepalive schedule of one lease on one stream. */
interface Keep {
  readonly lease: bigint;
  readonly stream: KeepAlives;
  dueNs: number;
}

interface Result {
  readonly startNs: number;
  readonly error: GrpcError | "not connected" | null;
  readonly lease: bigint;
  readonly ttlSeconds: number;
}

/** When a lease is revoked. The history lacks the requests of the `clean-up`, and the metrics have only the `load`. */
type Occasion = "load" | "end" | "clean-up";

type OnResult = (error: GrpcError | null, lease: bigint, ttlSeconds: number) => void;

/** Grants the leases, keeps them alive until `end`, and then queries each one's remaining TTL. */
export class Leases {
  readonly #options: LeasesOptions;
  /** The members in use. Each has one link for unary requests, and its own keepalive streams. */
  readonly #members: readonly LoadMember[];
  readonly #links: readonly Link[];
  readonly #streams: readonly (readonly KeepAlives[])[];
  /** The leases that are not being replaced yet, in the order in which they were granted. */
  readonly #held = new Queue<bigint>();
  /** The held leases that get keepalives, which ends when the store reports one as not found. */
  readonly #renewed = new Set<bigint>();
  /** The held and replaced leases that may still exist. */
  readonly #unrevoked = new Set<bigint>();
  /** Null unless the plan attaches keys. */
  readonly #keys: LeaseKeys | null;
  /** The slot of each lease that is held or may still exist. The abandoned leases have the slots from `count` on. */
  readonly #slots = new Map<bigint, number>();
  #grantCount = 0;
  /** The scheduled keepalives, ordered by due time. All have the same interval, so appending keeps the order. */
  #keeps: Keep[] = [];
  #replacementCount = 0;
  #replaceNs: number = Number.POSITIVE_INFINITY;
  readonly #replacing = new Set<Promise<void>>();
  /** The leases that are left to expire. They are not in `#held`. */
  readonly #abandoned = new Set<bigint>();
  #abandoning: Promise<void> = Promise.resolve();
  readonly #stopped = new AbortController();
  #hasSeenExpiry = false;
  /**
   * Whether the last query of an abandoned lease, which came after its TTL, found it alive. A TTL of the plan's may
   * outlast the load, so the expiry of such a lease is pending from its grant.
   */
  #isExpiryPending = false;
  #timer: Timer | null = null;
  #closed = false;

  /**
   * Grants the plan's leases and starts their keepalives. Rejects with `LoadError` if the grants make no progress;
   * nothing stays open then.
   */
  static async open(options: LeasesOptions): Promise<Leases> {
    const leases = new Leases(options);
    try {
      await leases.#grantAll();
      leases.#replaceNs = leases.#nowNs();
      leases.#abandoning = leases.#abandonLeases(Number(options.plan.abandon ?? true));
    } catch (error) {
      leases.#stopKeeping();
      await leases.#revokeAll("clean-up");
      leases.close();
      throw error;
    }
    return leases;
  }

  private constructor(options: LeasesOptions) {
    this.#options = options;
    const { plan, network, clock, prng, deadlineMs, login, accountant, canceller } = options;
    const members = chosen(options);
    const link = ({ address, scheme = "http" }: LoadMember) => ({
      network,
      address,
      scheme,
      clock,
      login,
      accountant,
      canceller,
      prng: prng.fork(),
    });
    this.#members = members;
    this.#links = members.map((member) => new Link(link(member)));
    const streams = Math.min(STREAMS_PER_MEMBER, plan.count);
    this.#streams = members.map((member) =>
      Array.from({ length: streams }, () =>
        openKeepAlives({
          link: link(member),
          clock,
          nowNs: this.#nowNs,
          deviations: options.deviations,
          deadlineNs: deadlineMs * 1e6,
          ended: (lease, startNs, endNs, outcome) =>
            this.#record("keepalive", lease, member.name, startNs, endNs, outcome),
        }),
      ),
    );
    this.#keys = plan.attachKeys ? new LeaseKeys(members, options) : null;
    this.#timer = clock.after(TICK_MS, this.#tick);
  }

  /**
   * Stops the keepalives and queries each lease's remaining TTL once, through the members in turn. If an abandoned
   * lease's expiry is pending and none has expired yet, it first waits for that, so that a short run shows it too.
   * Leases with keys are then revoked, so that no key expires while the members are compared.
   */
  async end(note: (text: string) => void = () => undefined): Promise<void> {
    const { plan, clock, signal } = this.#options;
    const { abandonedTtlSeconds: ttl = 0 } = plan;
    // A new leader gives every lease its whole TTL again, and the last fault may just have caused an election.
    const timeoutMs = ttl * 1000 + FIRST_EXPIRY_TIMEOUT_MS;
    const isSettled = (): boolean => this.#hasSeenExpiry || !this.#isExpiryPending;
    if (ttl > 0 && !isSettled() && !signal.aborted)
      note(`waiting up to ${timeoutMs / 1000} s for an abandoned lease to expire (TTL ${ttl} s)`);
    await pollUntil(isSettled, { clock, intervalMs: RETRY_MS, timeoutMs, signal });
    this.#stopKeeping();
    await Promise.all([...this.#replacing, this.#abandoning]);
    let next = 0;
    await this.#lanes(async () => {
      const lease = this.#held.shift();
      if (lease === undefined) return false;
      await this.#queryTtl(next++ % this.#members.length, lease);
      return true;
    });
    if (this.#keys === null) return;
    const areRevoked = async (): Promise<boolean> => (await this.#revokeAll("end")) === 0;
    await pollUntil(areRevoked, { clock, intervalMs: RETRY_MS, timeoutMs: IDLE_TIMEOUT_MS, signal });
  }

  /**
   * Revokes all leases, to clean up an external cluster; also works after an abort. Resolves with the number of
   * leases that could not be revoked, seconds after the last that could.
   */
  async revoke(): Promise<number> {
    this.#stopKeeping();
    await Promise.all([...this.#replacing, this.#abandoning]);
    // The watchers are still open, so a key may only expire now. `end` has revoked all the leases that it could.
    return this.#keys === null ? await this.#revokeAll("clean-up") : this.#unrevoked.size + this.#abandoned.size;
  }

  /** Resolves with the number of leases that are left. */
  async #revokeAll(occasion: Occasion): Promise<number> {
    const { clock } = this.#options;
    const deadline = this.#idleDeadline();
    const left = [...this.#unrevoked, ...this.#abandoned];
    const total = left.length;
    let revoked = 0;
    const lane = async (): Promise<void> => {
      while (!deadline.isExpired(clock.monotonicMs())) {
        const lease = left.pop();
        if (lease === undefined) return;
        const isGone = await this.#revokeOne(lease, deadline.untilMs, left.length, occasion);
        if (isGone) deadline.observe(++revoked, clock.monotonicMs());
      }
    };
    await Promise.all(Array.from({ length: LANES }, lane));
    return total - revoked;
  }

  /** Closes streams and connections; requests in flight get an unknown outcome. May be called more than once. */
  close(): void {
    this.#closed = true;
    this.#stopKeeping();
    for (const link of this.#links) link.close();
    this.#keys?.close();
  }

  #nowNs = (): number => Math.round((this.#options.clock.monotonicMs() - this.#options.originMs) * 1e6);

  /** The deadline for a count of leases, which starts at 0. The count has an end, so the time needs no other limit. */
  #idleDeadline(): ProgressDeadline {
    const startMs = this.#options.clock.monotonicMs();
    const deadline = new ProgressDeadline({ startMs, idleMs: IDLE_TIMEOUT_MS, maxMs: Number.POSITIVE_INFINITY });
    deadline.observe(0, startMs);
    return deadline;
  }

  #stopKeeping(): void {
    this.#stopped.abort();
    this.#timer?.cancel();
    this.#timer = null;
    this.#keeps = [];
    for (const stream of this.#streams.flat()) stream.close();
  }

  #tick = (): void => {
    const now = this.#nowNs();
    const everyNs = this.#options.plan.keepAliveEveryMs * 1e6;
    let done = 0;
    for (const keep of this.#keeps) {
      if (keep.dueNs > now) break;
      done++;
      if (!this.#renewed.has(keep.lease)) continue;
      keep.stream.keep(keep.lease);
      // Keepalives that were missed while this process stalled are skipped, not sent in a burst.
      keep.dueNs = Math.max(keep.dueNs, now - everyNs) + everyNs;
      this.#keeps.push(keep);
    }
    if (done > 0) this.#keeps.splice(0, done);
    for (const stream of this.#streams.flat()) stream.expire();
    this.#replaceDue(now);
    this.#timer = this.#options.clock.after(TICK_MS, this.#tick);
  };

  /** Starts the replacements that are due. They are evenly spaced, so that each lease is replaced once per interval. */
  #replaceDue(now: number): void {
    const { count, replaceEveryMs } = this.#options.plan;
    if (replaceEveryMs === undefined) return;
    const everyNs = (replaceEveryMs * 1e6) / count;
    while (this.#replaceNs + everyNs <= now && this.#held.length > 0) {
      this.#replaceNs += everyNs;
      const index = this.#replacementCount++;
      const replacing = this.#replace(this.#held.shift() as bigint, index % this.#members.length);
      this.#replacing.add(replacing);
      void replacing.finally(() => this.#replacing.delete(replacing));
    }
  }

  /** Keeps `count` leases waiting to expire. They are staggered, so that one is alive whenever the leader fails. */
  async #abandonLeases(count: number): Promise<void> {
    const pauses = new Pauses(this.#options.clock, this.#stopped.signal);
    const { abandonedTtlSeconds: ttl = ABANDONED_TTL_SECONDS, count: firstSlot } = this.#options.plan;
    const lanes = Array.from({ length: count }, async (_, lane) => {
      if (lane > 0) await pauses.wait((ttl * 1000 * lane) / count);
      for (let turn = lane; !pauses.over; turn++)
        await this.#abandonLease(firstSlot + lane, turn % this.#members.length, pauses);
    });
    await Promise.all(lanes);
  }

  /** Grants a lease, never renews it, and queries it from the end of its TTL until it is gone. */
  async #abandonLease(slot: number, member: number, pauses: Pauses): Promise<void> {
    const { plan, clock, deadlineMs } = this.#options;
    const ttl = plan.abandonedTtlSeconds ?? ABANDONED_TTL_SECONDS;
    const { error, lease, ttlSeconds } = await this.#requestLease(member, ttl, deadlineMs);
    if (error !== null) return await pauses.wait(ABANDONED_POLL_MS);
    this.#abandoned.add(lease);
    const lifeMs = Math.min(Math.max(ttlSeconds * 1000, ABANDONED_POLL_MS), 2 ** 31 - 1);
    const dueMs = clock.monotonicMs() + lifeMs;
    if (plan.abandonedTtlSeconds !== undefined) this.#isExpiryPending = true;
    this.#slots.set(lease, slot);
    await this.#keys?.attach(lease, slot, member);
    if (plan.abandonedTtlSeconds !== undefined) {
      await pauses.wait(Math.max(0, dueMs - EARLY_QUERY_MS - clock.monotonicMs()));
      if (!pauses.over) await this.#queryTtl(member, lease);
    }
    await pauses.wait(Math.max(0, dueMs - clock.monotonicMs()));
    for (let turn = member + 1; !pauses.over; turn++) {
      const left = await this.#queryTtl(turn % this.#members.length, lease);
      this.#isExpiryPending = left !== null && left >= 0;
      if (left === -1) {
        this.#forget(lease);
        this.#hasSeenExpiry = true;
        return await this.#keys?.expired(lease, slot, turn + 1);
      }
      await pauses.wait(ABANDONED_POLL_MS);
    }
  }

  /**
   * Revokes a lease, verifies that it is gone, and grants a new one. It first waits for the lease's keepalives in
   * flight, so that each one's response counts as evidence.
   */
  async #replace(lease: bigint, member: number): Promise<void> {
    const { clock, deadlineMs } = this.#options;
    const slot = this.#slotOf(lease);
    this.#renewed.delete(lease);
    const isIdle = (): boolean => !this.#streams.flat().some((stream) => stream.isInFlight(lease));
    await pollUntil(isIdle, { clock, intervalMs: TICK_MS });
    await this.#queryTtl(member, lease);
    if (await this.#revokeOne(lease, clock.monotonicMs() + deadlineMs, member, "load")) {
      this.#streams[member]?.[0]?.keep(lease);
      await this.#queryTtl((member + 1) % this.#members.length, lease);
    }
    let attempts = 0;
    const isGrantedOrStopped = async (): Promise<boolean> =>
      this.#timer === null || (await this.#grant(slot, member, deadlineMs, attempts++ > 0)) === null;
    await pollUntil(isGrantedOrStopped, { clock, intervalMs: RETRY_MS });
  }

  async #grantAll(): Promise<void> {
    const { plan, clock, signal } = this.#options;
    const deadline = this.#idleDeadline();
    let next = 0;
    let reason = "no connection";
    await this.#lanes(async () => {
      if (next >= plan.count) return false;
      const index = next++;
      for (;;) {
        const failure = await this.#grant(index, index % this.#members.length, IDLE_TIMEOUT_MS);
        if (failure === null) {
          deadline.observe(this.#grantCount, clock.monotonicMs());
          return true;
        }
        if (failure !== "not connected" && failure.code === StatusCode.UNIMPLEMENTED)
          throw new LoadError(
            `the target does not grant leases (${reasonOf(failure)}): remove \`leases\` from the plan, or use another target`,
          );
        reason = failure === "not connected" ? failure : reasonOf(failure);
        if (deadline.isExpired(clock.monotonicMs()) || signal.aborted || this.#closed) return false;
        await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
      }
    });
    if (this.#grantCount < plan.count && !signal.aborted)
      throw new LoadError(
        `${this.#grantCount} of ${plan.count} leases were granted, and then none for ${IDLE_TIMEOUT_MS} ms; last error: ${reason}`,
      );
  }

  /** Grants a lease, schedules its keepalives and attaches its key. Returns the grant's error, or null. */
  async #grant(slot: number, member: number, timeoutMs: number, isRetry = false): Promise<Result["error"]> {
    const { error, lease } = await this.#requestLease(member, this.#options.plan.ttlSeconds, timeoutMs, isRetry);
    if (error !== null) return error;
    this.#slots.set(lease, slot);
    this.#keep(lease);
    await this.#keys?.attach(lease, slot, member);
    return null;
  }

  async #requestLease(member: number, ttl: number, timeoutMs: number, isRetry = false): Promise<Result> {
    const name = this.#nameOf(member);
    let header: ResponseHeader | null | undefined;
    const result = await this.#call(member, Lease.LeaseGrant, timeoutMs, (connection, options, done) =>
      connection.unary(Lease.LeaseGrant, LeaseGrantRequest.create({ ttl }), options, (failure, response) => {
        header = response?.header;
        done(failure, response?.id ?? 0n, response?.ttl ?? 0);
      }),
    );
    const [{ startNs, error, lease }, endNs] = [result, this.#nowNs()];
    // The term of the grant tells the lease check which members may follow a leader that never saw it.
    if (header) this.#options.recorder.identity(name, header, startNs, endNs);
    const outcome = outcomeFrom(result);
    if (error === null) this.#record("grant", lease, name, startNs, endNs, outcome);
    // Retries that are refused at once would make the error rate a measure of `RETRY_MS`.
    if (!isRetry || outcome.kind !== "failed")
      this.#options.recorder.timing({ subject: "grant", member: name, startNs, endNs, outcome });
    return result;
  }

  #keep(lease: bigint): void {
    const { plan } = this.#options;
    const dueNs = this.#nowNs() + plan.keepAliveEveryMs * 1e6;
    const index = this.#grantCount++;
    this.#held.push(lease);
    this.#renewed.add(lease);
    this.#unrevoked.add(lease);
    const shares = plan.via === "every" ? this.#streams : [this.#streams[index % this.#streams.length] ?? []];
    for (const share of shares) {
      const stream = share[Math.floor(index / this.#streams.length) % share.length];
      assert(stream !== undefined, "every lease has a stream of each member that keeps it");
      this.#keeps.push({ lease, stream, dueNs });
    }
  }

  /** Returns the lease's remaining TTL in seconds, -1 if it was not found, or null after an error. */
  async #queryTtl(member: number, lease: bigint): Promise<number | null> {
    const request = LeaseTimeToLiveRequest.create({ id: lease });
    const result = await this.#call(
      member,
      Lease.LeaseTimeToLive,
      this.#options.deadlineMs,
      (connection, options, done) =>
        connection.unary(Lease.LeaseTimeToLive, request, options, (failure, response) => {
          // A lease that has expired but is not yet revoked has a negative TTL. It still exists, so record 0.
          const left = response === null || response.grantedTtl === 0 ? -1 : Math.max(0, response.ttl);
          done(failure, lease, left);
        }),
    );
    this.#record("time-to-live", lease, this.#nameOf(member), result.startNs, this.#nowNs(), outcomeFrom(result));
    return result.error === null ? result.ttlSeconds : null;
  }

  /** Revokes a lease, trying each member once, from `first` on. Returns whether the lease is gone. */
  async #revokeOne(lease: bigint, untilMs: number, first: number, occasion: Occasion): Promise<boolean> {
    const slot = this.#slotOf(lease);
    const { recorder, clock, deadlineMs } = this.#options;
    const request = LeaseRevokeRequest.create({ id: lease });
    for (let turn = 0; turn < this.#members.length; turn++) {
      const [member, startNs] = [(first + turn) % this.#members.length, this.#nowNs()];
      const record = occasion === "clean-up" ? () => {} : recorder.reserve(startNs);
      let revision = 0;
      const result = await this.#call(
        member,
        Lease.LeaseRevoke,
        Math.min(deadlineMs, untilMs - clock.monotonicMs()),
        (connection, options, done) =>
          connection.unary(Lease.LeaseRevoke, request, options, (failure, response) => {
            revision = response?.header?.revision ?? 0;
            done(failure, lease, 0);
          }),
      );
      const { error } = result;
      const outcome = error === null ? ({ kind: "ok", ttlSeconds: 0, revision } as const) : outcomeFrom(result);
      const ended = { member: this.#nameOf(member), startNs, endNs: this.#nowNs(), outcome };
      record({ type: "lease", lease: leaseName(lease), action: "revoke", ...ended });
      if (occasion === "load") recorder.timing({ subject: "revoke", ...ended });
      if (error === "not connected" || (error !== null && !isLeaseNotFound(error.message))) continue;
      this.#forget(lease);
      await this.#keys?.revoked(slot, revision, member + 1);
      return true;
    }
    return false;
  }

  #forget(lease: bigint): void {
    for (const known of [this.#unrevoked, this.#abandoned, this.#slots]) known.delete(lease);
  }

  #slotOf(lease: bigint): number {
    const slot = this.#slots.get(lease);
    assert(slot !== undefined, "a lease has its slot until it is known to be gone");
    return slot;
  }

  #nameOf(member: number): string {
    return (this.#members[member] as LoadMember).name;
  }

  async #call(
    member: number,
    method: { readonly path: string },
    timeoutMs: number,
    send: (
      connection: NonNullable<Link["connection"]>,
      options: { readonly timeoutMs: number },
      done: OnResult,
    ) => void,
  ): Promise<Result> {
    const startNs = this.#nowNs();
    const connection = this.#links[member]?.connectionFor(method) ?? null;
    if (connection === null) return { startNs, error: "not connected", lease: 0n, ttlSeconds: 0 };
    return await new Promise((resolve) => {
      send(connection, { timeoutMs: Math.max(1, timeoutMs) }, (error, lease, ttlSeconds) =>
        resolve({ startNs, error, lease, ttlSeconds }),
      );
    });
  }

  #record(
    action: LeaseRecord["action"],
    lease: bigint,
    member: string,
    startNs: number,
    endNs: number,
    outcome: LeaseRecord["outcome"],
  ): void {
    if (action === "keepalive" && outcome.kind === "ok" && outcome.ttlSeconds <= 0) {
      this.#renewed.delete(lease);
      this.#unrevoked.delete(lease);
    }
    this.#options.recorder.lease({
      type: "lease",
      lease: leaseName(lease),
      action,
      member,
      startNs,
      endNs,
      outcome,
    });
  }

  /**
   * Runs `step` in `LANES` concurrent loops until one returns false or the signal aborts. Rejects with the first error.
   */
  async #lanes(step: () => Promise<boolean>): Promise<void> {
    let over = false;
    const lane = async (): Promise<void> => {
      while (!over && !this.#closed && !this.#options.signal.aborted) over = !(await step()) || over;
    };
    await Promise.all(Array.from({ length: LANES }, lane));
  }
}

function outcomeFrom({ error, ttlSeconds }: Result): LeaseRecord["outcome"] {
  if (error === null) return { kind: "ok", ttlSeconds };
  return error === "not connected"
    ? { kind: "failed", reason: error }
    : { kind: outcomeOf(error), reason: reasonOf(error) };
}

function chosen({ plan, members, leader }: LeasesOptions): readonly LoadMember[] {
  if (plan.via !== "followers") return members;
  if (leader === null) throw new LoadError("cannot send keepalives through followers: there is no leader");
  return members.filter(({ name }) => name !== leader);
}
