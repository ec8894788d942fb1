/** What the lock and election workloads share: clients that take turns in wait queues, each turn on a new lease. */

import type { Method } from "../../../../base/codec.ts";
import type { Prng } from "../../../../base/prng.ts";
import type { Timer } from "../../../../env/clock.ts";
import type { ClientCall } from "../../../../grpc/connection.ts";
import { GrpcError } from "../../../../grpc/status.ts";
import { LeaseGrantRequest, RangeRequest, SortOrder, SortTarget } from "../../../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../../../proto/gen/mvccpb.ts";
import { KV, Lease } from "../../../../proto/gen/rpc.ts";
import type { LeaseRecord, LockRecord } from "../../../model/history.ts";
import { type KeepAlives, openKeepAlives } from "../../keepalive.ts";
import type { LoadMember, WorkloadContext } from "../../kind.ts";
import { type Connection, Link } from "../../link.ts";
import { MissedTurns } from "../../missed-turns.ts";
import { CancelledInFlight, outcomeOf, reasonOf, timedOutcome } from "../../outcomes.ts";
import { Pauses } from "../../pause.ts";
import { leaseName } from "../../values.ts";
import { Handovers } from "./handovers.ts";

/** The share of attempts whose lease gets no keepalives, so that it expires if the wait queue is long. */
const LAPSING_SHARE = 0.25;
/** Longer than any value that a candidate writes. */
const VALUE_MAX_BYTES = 64;
const TICK_MS = 50;
const LONG_WAIT_MS = 1000;
/** A client without a connection counts one failed grant in this time. */
const MISSED_GRANT_EVERY_MS = 1000;
export const RETRY_MS = 50;

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

export interface LockPlan {
  readonly clients: number;
  readonly names: number;
  readonly ttlSeconds: number;
  /** The mean time for which a lock is held. */
  readonly holdMs: number;
}

/**
 * The name of a lock or an election. It includes the key prefix, so that two runs with different prefixes in one store
 * do not compete. Both the name and the prefix start with `root`.
 */
export function lockName(prefix: string, index: number | string, root = ""): string {
  return `${root}locks/${prefix.slice(root.length)}${index}`;
}

export type LocksContext = Pick<
  WorkloadContext,
  | "rootPrefix"
  | "deviations"
  | "members"
  | "network"
  | "login"
  | "clock"
  | "nowNs"
  | "prng"
  | "deadlineMs"
  | "keys"
  | "recorder"
  | "accountant"
  | "canceller"
>;

interface Client {
  readonly prng: Prng;
  readonly missedGrants: MissedTurns;
}

interface Times {
  readonly startNs: number;
  readonly endNs: number;
}

/** A finished call. Its result is null if there was no connection. */
interface Ended<Response> extends Times {
  readonly result: Response | GrpcError | null;
}

/** One attempt to take a lock or to lead. Each has its own lease, so a delayed request cannot affect a later one. */
export interface LockAttempt {
  readonly member: number;
  readonly lease: bigint;
  readonly name: string;
  /** From when its lease may be gone because it gets no keepalives. Default: never. */
  readonly lapsesNs?: number;
}

/** What the history keeps of a successful response. */
type Shown = Omit<Extract<LockRecord["outcome"], { kind: "ok" }>, "kind">;

interface LockRequest<Response> extends Pick<LockRecord, "action" | "value"> {
  /** Default: the header revision. */
  readonly show?: (response: Response) => Shown;
  /** The message of an error that only means that the wait queue is empty. */
  readonly whenEmpty?: string;
}

type WithHeader = { readonly header: { readonly revision: number } | null };

/** What the history keeps of a response whose `kv` is the first key of a wait queue. */
export function showHead({ header }: WithHeader, kv: KeyValue | null | undefined): Shown {
  const revision = header?.revision ?? 0;
  if (!kv) return { revision };
  const { createRevision, modRevision } = kv;
  const value = decoder.decode(kv.value.subarray(0, VALUE_MAX_BYTES));
  return { revision, leader: { lease: leaseName(kv.lease), value, createRevision, modRevision } };
}

/** The read of a wait queue: the keys under "NAME/", ordered by create revision. */
function queueRange(name: string, more: Partial<RangeRequest>): RangeRequest {
  const [key, rangeEnd] = [encoder.encode(`${name}/`), encoder.encode(`${name}0`)];
  return RangeRequest.create({ key, rangeEnd, sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.CREATE, ...more });
}

/** The clients, each pinned to one member. Owns its connections, streams and timer. */
export abstract class Contenders {
  readonly #plan: LockPlan;
  readonly #context: LocksContext;
  /** The names of the wait queues. */
  protected readonly names: readonly string[];
  readonly #links: readonly Link[];
  readonly #streams: readonly KeepAlives[];
  readonly #clients: readonly Client[];
  /** The leases that get keepalives, with their stream and next due time. */
  readonly #kept = new Map<bigint, { readonly stream: KeepAlives; dueNs: number }>();
  /** Pending calls without a deadline, since they block for as long as the wait queue takes. */
  protected readonly waiting: Set<ClientCall> = new Set();
  /** The attempts that wait for their turn, oldest first. */
  readonly #waiters = new Set<LockAttempt>();
  readonly #handovers: ReadonlyMap<string, Handovers>;
  #isPhaseOver = false;
  /** The interval between keepalives: a third of the TTL, as in etcd's own client. */
  readonly #keepEveryNs: number;
  #timer: Timer;

  /** `label` distinguishes the names of this workload's wait queues from another's. */
  protected constructor(plan: LockPlan, context: LocksContext, label: string) {
    const { members, keys, prng, deadlineMs } = context;
    this.#plan = plan;
    this.#context = context;
    this.#keepEveryNs = (plan.ttlSeconds * 1e9) / 3;
    this.names = Array.from({ length: plan.names }, (_, i) =>
      lockName(keys.prefix, `${label}${i}`, context.rootPrefix),
    );
    this.#handovers = new Map(
      this.names.map((name) => [name, new Handovers(deadlineMs * 1e6, (timing) => context.recorder.timing(timing))]),
    );
    const link = ({ address, scheme = "http" }: LoadMember) => ({ ...context, address, scheme, prng: prng.fork() });
    this.#links = members.map((member) => new Link(link(member)));
    this.#streams = members.map((member) =>
      openKeepAlives({
        ...context,
        link: link(member),
        deadlineNs: deadlineMs * 1e6,
        ended: (lease, startNs, endNs, outcome) =>
          this.#recordLease("keepalive", lease, member.name, { startNs, endNs }, outcome),
      }),
    );
    this.#clients = Array.from({ length: plan.clients }, () => ({
      prng: prng.fork(),
      missedGrants: new MissedTurns(MISSED_GRANT_EVERY_MS),
    }));
    this.#timer = context.clock.after(TICK_MS, this.#tick);
  }

  /** Runs until `ended` aborts, which cancels the waiting calls. Resolves when every holder has released. */
  async run(ended: AbortSignal): Promise<void> {
    const { clock, members } = this.#context;
    const pauses = new Pauses(clock, ended);
    this.#isPhaseOver = ended.aborted;
    ended.addEventListener("abort", () => {
      this.#isPhaseOver = true;
      for (const call of this.waiting) call.cancel();
    });
    const clients = this.#clients.map(async (client, index) => {
      while (!ended.aborted)
        if (!(await this.#attempt(index % members.length, client, pauses))) await pauses.wait(RETRY_MS);
    });
    await Promise.all([...clients, ...members.map((_, member) => this.#examineLongWaits(member, pauses))]);
  }

  /** Closes the connections, streams and timer. May be called more than once. */
  close(): void {
    this.#timer.cancel();
    for (const stream of this.#streams) stream.close();
    for (const link of this.#links) link.close();
  }

  /** Waits for its turn, holds until `held` resolves, and releases. Returns false if the turn did not come. */
  protected abstract takeTurn(attempt: LockAttempt, held: () => Promise<void>): Promise<boolean>;

  /** Sends and records one request of an attempt. Returns null unless it succeeded. */
  protected async send<Request, Response extends WithHeader>(
    attempt: LockAttempt,
    method: Method<Request, Response>,
    request: Request,
    { show, whenEmpty, ...step }: LockRequest<Response>,
  ): Promise<Response | null> {
    const blocks = step.action === "lock" || step.action === "campaign";
    if (step.action === "unlock" || step.action === "resign")
      this.#handovers.get(attempt.name)?.release(attempt.lease, this.#context.nowNs());
    const { result, ...timing } = await (blocks
      ? this.#awaitTurn(attempt, method, request)
      : this.#call(attempt.member, method, request));
    const record = (outcome: LockRecord["outcome"]): void =>
      this.record(attempt.member, { name: attempt.name, lease: leaseName(attempt.lease), ...step, ...timing, outcome });
    if (result === null) record({ kind: "failed", reason: "not connected" });
    else if (!(result instanceof GrpcError)) record({ kind: "ok", ...(show?.(result) ?? showHead(result, null)) });
    else if (result.message === whenEmpty) record({ kind: "ok", revision: 0 });
    else record({ kind: outcomeOf(result), reason: reasonOf(result) });
    return result instanceof GrpcError ? null : result;
  }

  /** Makes the call that blocks until it is the attempt's turn. */
  async #awaitTurn<Request, Response extends WithHeader>(
    attempt: LockAttempt,
    method: Method<Request, Response>,
    request: Request,
  ): Promise<Ended<Response>> {
    const { member, lease, name, lapsesNs = Number.POSITIVE_INFINITY } = attempt;
    const handovers = this.#handovers.get(name) as Handovers;
    const wait = { lease, member: this.#nameOf(member), startNs: this.#context.nowNs() };
    this.#waiters.add(attempt);
    handovers.begin(wait);
    const ended = await this.#call(member, method, request, this.waiting);
    this.#waiters.delete(attempt);
    const { result, endNs } = ended;
    const hasGivenUp = this.#isPhaseOver || result instanceof CancelledInFlight || endNs >= lapsesNs;
    if (result instanceof GrpcError && hasGivenUp) handovers.abandon(wait, endNs);
    else handovers.end(wait, endNs, timedOutcome(result));
    return ended;
  }

  /** Records the wait queue at the revision of a response, up to the attempt's own key. */
  protected async readWaitQueue(attempt: LockAttempt, response: WithHeader | null): Promise<void> {
    const revision = response?.header?.revision ?? 0;
    // Revision 0 would read the current state, in which the lease may already have expired.
    if (revision <= 0) return;
    await this.send(attempt, KV.Range, queueRange(attempt.name, { revision }), {
      action: "line",
      show({ kvs }) {
        const own = kvs.findIndex(({ lease }) => lease === attempt.lease);
        const line = kvs.slice(0, own < 0 ? kvs.length : own + 1).map(({ lease }) => leaseName(lease));
        if (own < 0) return { revision, line };
        return { revision, line, nextWaiter: kvs[own + 1]?.createRevision ?? revision + 1 };
      },
    });
  }

  /** Records whose turn it is in the attempt's wait queue. */
  protected async readHead(attempt: LockAttempt): Promise<void> {
    await this.send(attempt, KV.Range, queueRange(attempt.name, { limit: 1 }), {
      action: "leader",
      show: (response) => showHead(response, response.kvs[0]),
    });
  }

  protected record(member: number, record: Omit<LockRecord, "type" | "member">): void {
    this.#context.recorder.finishedRequest({ type: "lock", ...record, member: this.#nameOf(member) });
  }

  /** The ready connection to a member, or null if there is none. */
  protected connectionTo(member: number): Connection | null {
    return this.#links[member]?.connection ?? null;
  }

  /**
   * Reads the queue in which a member's oldest waiter makes no progress. Otherwise only holders read a queue, and a
   * store that elects none would leave no evidence that a turn was due. Each member has its own reads, because the
   * oldest waiter of all is often on a member that a fault has taken out.
   */
  async #examineLongWaits(member: number, pauses: Pauses): Promise<void> {
    while (!pauses.over) {
      const oldest = [...this.#waiters].find((waiter) => waiter.member === member);
      await pauses.wait(LONG_WAIT_MS);
      if (oldest !== undefined && this.#waiters.has(oldest) && !pauses.over) await this.readHead(oldest);
    }
  }

  /** Makes one attempt. Returns false if its turn did not come. */
  async #attempt(member: number, { prng, missedGrants }: Client, pauses: Pauses): Promise<boolean> {
    const { ttlSeconds, holdMs } = this.#plan;
    const name = this.names[prng.below(this.names.length)] as string;
    const lapses = prng.float() < LAPSING_SHARE;
    const heldMs = prng.float() * 2 * holdMs;
    const { result, ...timing } = await this.#call(
      member,
      Lease.LeaseGrant,
      LeaseGrantRequest.create({ ttl: ttlSeconds }),
    );
    const isMissed = missedGrants.isMissed(result !== null, timing.endNs);
    if (result !== null || isMissed)
      this.#context.recorder.timing({
        subject: "grant",
        member: this.#nameOf(member),
        ...timing,
        outcome: timedOutcome(result),
      });
    if (result instanceof GrpcError || result === null) return false;
    const lease = result.id;
    this.#recordLease("grant", lease, this.#nameOf(member), timing, { kind: "ok", ttlSeconds: result.ttl });
    const stream = this.#streams[member] as KeepAlives;
    if (!lapses) this.#kept.set(lease, { stream, dueNs: timing.startNs + this.#keepEveryNs });
    const attempt = { member, lease, name, ...(lapses && { lapsesNs: timing.startNs + result.ttl * 1e9 }) };
    try {
      return !pauses.over && (await this.takeTurn(attempt, () => pauses.wait(heldMs)));
    } finally {
      this.#kept.delete(lease);
    }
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
  ): Promise<Ended<Response>> {
    const { nowNs, deadlineMs } = this.#context;
    const startNs = nowNs();
    const connection = this.#links[member]?.connectionFor(method, request) ?? null;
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

  #recordLease(
    action: LeaseRecord["action"],
    lease: bigint,
    member: string,
    { startNs, endNs }: Times,
    outcome: LeaseRecord["outcome"],
  ): void {
    const record = { type: "lease", lease: leaseName(lease), action, member, startNs, endNs, outcome } as const;
    this.#context.recorder.lease(record);
  }

  #nameOf(member: number): string {
    return (this.#context.members[member] as LoadMember).name;
  }
}
