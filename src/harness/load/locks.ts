/** Clients that compete for locks through etcd's Lock service, and record every request. */
import type { Method } from "../../base/codec.ts";
import type { Prng } from "../../base/prng.ts";
import type { Timer } from "../../env/clock.ts";
import type { ClientCall } from "../../grpc/connection.ts";
import { GrpcError } from "../../grpc/status.ts";
import {
  LeaseGrantRequest,
  RangeRequest,
  type ResponseHeader,
  SortOrder,
  SortTarget,
} from "../../proto/gen/etcdserverpb.ts";
import { KV, Lease, Lock } from "../../proto/gen/rpc.ts";
import { LockRequest, UnlockRequest } from "../../proto/gen/v3lockpb.ts";
import type { LeaseRecord, LockRecord } from "../model/history.ts";
import { KeepAliveStream } from "./keepalive.ts";
import type { LoadMember, WorkloadContext } from "./kind.ts";
import { leaseName } from "./leases.ts";
import { Link } from "./link.ts";
import { outcomeOf, reasonOf } from "./outcomes.ts";
import { Pauses } from "./pause.ts";

/** The share of attempts whose lease gets no keepalives, so that it expires if the wait queue is long. */
const LAPSING_SHARE = 0.25;
const TICK_MS = 50;
const RETRY_MS = 50;

const encoder = new TextEncoder();

export interface LockPlan {
  readonly clients: number;
  readonly names: number;
  readonly ttlSeconds: number;
  /** The mean time for which a lock is held. */
  readonly holdMs: number;
}

/**
 * The name of a lock. It includes the key prefix, so that two runs with different prefixes in one store use different
 * locks.
 */
export function lockName(prefix: string, index: number): string {
  return `locks/${prefix}${index}`;
}

export type LocksContext = Pick<
  WorkloadContext,
  "members" | "network" | "login" | "clock" | "nowNs" | "prng" | "deadlineMs" | "keys" | "recorder"
>;

interface Timing {
  readonly startNs: number;
  readonly endNs: number;
}

/** One attempt to take a lock. Each has its own lease, so a delayed request cannot affect a later attempt. */
interface Attempt {
  readonly member: number;
  readonly lease: bigint;
  readonly name: string;
}

/** The lock clients, each pinned to one member. Owns its connections, streams and timer. */
export class Locks {
  readonly #plan: LockPlan;
  readonly #context: LocksContext;
  readonly #prefix: string;
  readonly #links: readonly Link[];
  readonly #streams: readonly KeepAliveStream[];
  readonly #clients: readonly Prng[];
  /** The leases that get keepalives, with their stream and next due time. */
  readonly #kept = new Map<bigint, { readonly stream: KeepAliveStream; dueNs: number }>();
  /** Pending Lock calls. They have no deadline, since they block for as long as the wait queue takes. */
  readonly #waiting = new Set<ClientCall>();
  /** The interval between keepalives: a third of the TTL, as in etcd's own client. */
  readonly #keepEveryNs: number;
  #timer: Timer;
  #full = false;

  constructor(plan: LockPlan, context: LocksContext) {
    const { members, keys, prng, deadlineMs } = context;
    this.#plan = plan;
    this.#context = context;
    this.#keepEveryNs = (plan.ttlSeconds * 1e9) / 3;
    this.#prefix = new TextDecoder().decode(keys.prefixBytes);
    const link = ({ address, scheme = "http" }: LoadMember) => ({ ...context, address, scheme, prng: prng.fork() });
    this.#links = members.map((member) => new Link(link(member)));
    this.#streams = members.map(
      (member) =>
        new KeepAliveStream({
          ...context,
          link: link(member),
          deadlineNs: deadlineMs * 1e6,
          ended: (lease, startNs, endNs, outcome) =>
            this.#recordLease("keepalive", lease, member.name, { startNs, endNs }, outcome),
        }),
    );
    this.#clients = Array.from({ length: plan.clients }, () => prng.fork());
    this.#timer = context.clock.after(TICK_MS, this.#tick);
  }

  /** Runs until `ended` aborts, which cancels pending Lock calls. Resolves when every client has released its lock. */
  async run(ended: AbortSignal): Promise<void> {
    const { clock, members } = this.#context;
    const pauses = new Pauses(clock, ended);
    ended.addEventListener("abort", () => {
      for (const call of this.#waiting) call.cancel();
    });
    await Promise.all(
      this.#clients.map(async (prng, client) => {
        while (!ended.aborted && !this.#full)
          if (!(await this.#attempt(client % members.length, prng, pauses))) await pauses.wait(RETRY_MS);
      }),
    );
  }

  /** Closes the connections, streams and timer. May be called more than once. */
  close(): void {
    this.#timer.cancel();
    for (const stream of this.#streams) stream.close();
    for (const link of this.#links) link.close();
  }

  /** Makes one attempt. Returns false if the lock was not acquired. */
  async #attempt(member: number, prng: Prng, pauses: Pauses): Promise<boolean> {
    const { ttlSeconds, names, holdMs } = this.#plan;
    const name = lockName(this.#prefix, prng.below(names));
    const lapses = prng.float() < LAPSING_SHARE;
    const heldMs = prng.float() * 2 * holdMs;
    const { result, ...timing } = await this.#call(
      member,
      Lease.LeaseGrant,
      LeaseGrantRequest.create({ ttl: ttlSeconds }),
    );
    if (result instanceof GrpcError || result === null) return false;
    const lease = result.id;
    this.#recordLease("grant", lease, this.#nameOf(member), timing, { kind: "ok", ttlSeconds: result.ttl });
    const stream = this.#streams[member] as KeepAliveStream;
    if (!lapses) this.#kept.set(lease, { stream, dueNs: timing.startNs + this.#keepEveryNs });
    try {
      return !pauses.over && (await this.#hold({ member, lease, name }, () => pauses.wait(heldMs)));
    } finally {
      this.#kept.delete(lease);
    }
  }

  async #hold(attempt: Attempt, held: () => Promise<void>): Promise<boolean> {
    const { member, lease, name } = attempt;
    const request = LockRequest.create({ name: encoder.encode(name), lease });
    const { result, ...timing } = await this.#call(member, Lock.Lock, request, this.#waiting);
    this.#record(attempt, "lock", timing, result);
    if (result instanceof GrpcError || result === null) return false;
    const revision = result.header?.revision ?? 0;
    // Revision 0 would read the current state, in which the lease may already have expired.
    await Promise.all([revision > 0 ? this.#readWaitQueue(attempt, revision) : null, held()]);
    const unlocked = await this.#call(member, Lock.Unlock, UnlockRequest.create({ key: result.key }));
    this.#record(attempt, "unlock", unlocked, unlocked.result);
    return true;
  }

  /** Records the lock's wait queue at `revision`: the keys under "NAME/", ordered by create revision. */
  async #readWaitQueue(attempt: Attempt, revision: number): Promise<void> {
    const request = RangeRequest.create({
      key: encoder.encode(`${attempt.name}/`),
      rangeEnd: encoder.encode(`${attempt.name}0`),
      revision,
      sortOrder: SortOrder.ASCEND,
      sortTarget: SortTarget.CREATE,
    });
    const { result, ...timing } = await this.#call(attempt.member, KV.Range, request);
    if (result instanceof GrpcError || result === null) return this.#record(attempt, "line", timing, result);
    const leases = result.kvs.map((kv) => kv.lease);
    const own = leases.indexOf(attempt.lease);
    const line = leases.slice(0, own < 0 ? leases.length : own + 1).map(leaseName);
    this.#record(attempt, "line", timing, { header: { revision } }, { line });
  }

  #tick = (): void => {
    const now = this.#context.nowNs();
    for (const [lease, keep] of this.#kept) {
      if (keep.dueNs > now) continue;
      keep.stream.keep(lease);
      keep.dueNs = now + this.#keepEveryNs;
    }
    for (const stream of this.#streams) stream.expire();
    this.#timer = this.#context.clock.after(TICK_MS, this.#tick);
  };

  /**
   * Makes one unary call, whose result is null if there is no connection. With `waiting`, the call has no deadline and
   * is in that set while pending.
   */
  async #call<Request, Response>(
    member: number,
    method: Method<Request, Response>,
    request: Request,
    waiting: Set<ClientCall> | null = null,
  ): Promise<Timing & { readonly result: Response | GrpcError | null }> {
    const { nowNs, deadlineMs } = this.#context;
    const startNs = nowNs();
    const connection = this.#links[member]?.connection ?? null;
    if (connection === null) return { startNs, endNs: startNs, result: null };
    const result = await new Promise<Response | GrpcError | null>((resolve) => {
      const options = waiting === null ? { timeoutMs: deadlineMs } : {};
      const call = connection.unary(method, request, options, (error, response) => {
        waiting?.delete(call);
        resolve(error ?? response);
      });
      waiting?.add(call);
    });
    return { startNs, endNs: nowNs(), result };
  }

  #record(
    { member, lease, name }: Attempt,
    action: LockRecord["action"],
    { startNs, endNs }: Timing,
    result: { readonly header: Pick<ResponseHeader, "revision"> | null } | GrpcError | null,
    shown: { readonly line?: readonly string[] } = {},
  ): void {
    const outcome: LockRecord["outcome"] =
      result === null
        ? { kind: "failed", reason: "not connected" }
        : result instanceof GrpcError
          ? { kind: outcomeOf(result), reason: reasonOf(result) }
          : { kind: "ok", revision: result.header?.revision ?? 0, ...shown };
    const of = { name, lease: leaseName(lease), action, member: this.#nameOf(member) };
    if (!this.#context.recorder.other({ type: "lock", ...of, startNs, endNs, outcome })) this.#full = true;
  }

  #recordLease(
    action: LeaseRecord["action"],
    lease: bigint,
    member: string,
    { startNs, endNs }: Timing,
    outcome: LeaseRecord["outcome"],
  ): void {
    const record = { type: "lease", lease: leaseName(lease), action, member, startNs, endNs, outcome } as const;
    if (!this.#context.recorder.lease(record)) this.#full = true;
  }

  #nameOf(member: number): string {
    return (this.#context.members[member] as LoadMember).name;
  }
}
