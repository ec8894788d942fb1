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

/** Of the turns, those whose lease is not kept alive: it runs out where the line is long. */
const LAPSING_SHARE = 0.25;
const TICK_MS = 50;
const RETRY_MS = 50;

const encoder = new TextEncoder();

export interface LockPlan {
  readonly clients: number;
  readonly names: number;
  readonly ttlSeconds: number;
  /** On average. */
  readonly holdMs: number;
}

/** Two runs in one store with keys of different prefixes have different locks. */
export function lockName(prefix: string, index: number): string {
  return `locks/${prefix}${index}`;
}

export type LocksContext = Pick<
  WorkloadContext,
  "members" | "network" | "login" | "clock" | "nowNs" | "prng" | "deadlineMs" | "keys" | "recorder"
>;

interface Asked {
  readonly startNs: number;
  readonly endNs: number;
}

/** One client's wish for one lock, with a lease of its own: so nothing that comes late meets a later turn. */
interface Turn {
  readonly member: number;
  readonly lease: bigint;
  readonly name: string;
}

/** Clients that stay with their members and take locks in turns. Owns its connections, streams and timer. */
export class Locks {
  readonly #plan: LockPlan;
  readonly #context: LocksContext;
  readonly #prefix: string;
  readonly #links: readonly Link[];
  readonly #streams: readonly KeepAliveStream[];
  readonly #clients: readonly Prng[];
  /** Leases that are kept alive, by whom, and when they are due. */
  readonly #kept = new Map<bigint, { readonly stream: KeepAliveStream; dueNs: number }>();
  /** Calls for a lock: they may take as long as the line is. */
  readonly #waiting = new Set<ClientCall>();
  /** As often as etcd's own client does it. */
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

  /** Resolves when every client has given back what it held. Who still waits for a lock at the end gives up. */
  async run(ended: AbortSignal): Promise<void> {
    const { clock, members } = this.#context;
    const pauses = new Pauses(clock, ended);
    ended.addEventListener("abort", () => {
      for (const call of this.#waiting) call.cancel();
    });
    await Promise.all(
      this.#clients.map(async (prng, client) => {
        while (!ended.aborted && !this.#full)
          if (!(await this.#turn(client % members.length, prng, pauses))) await pauses.wait(RETRY_MS);
      }),
    );
  }

  /** May be called more than once. */
  close(): void {
    this.#timer.cancel();
    for (const stream of this.#streams) stream.close();
    for (const link of this.#links) link.close();
  }

  /** False: no lock was given. */
  async #turn(member: number, prng: Prng, pauses: Pauses): Promise<boolean> {
    const { ttlSeconds, names, holdMs } = this.#plan;
    const name = lockName(this.#prefix, prng.below(names));
    const lapses = prng.float() < LAPSING_SHARE;
    const heldMs = prng.float() * 2 * holdMs;
    const { answer, ...asked } = await this.#call(
      member,
      Lease.LeaseGrant,
      LeaseGrantRequest.create({ ttl: ttlSeconds }),
    );
    if (answer instanceof GrpcError || answer === null) return false;
    const lease = answer.id;
    this.#recordLease("grant", lease, this.#nameOf(member), asked, { kind: "ok", ttlSeconds: answer.ttl });
    const stream = this.#streams[member] as KeepAliveStream;
    if (!lapses) this.#kept.set(lease, { stream, dueNs: asked.startNs + this.#keepEveryNs });
    try {
      return !pauses.over && (await this.#hold({ member, lease, name }, () => pauses.wait(heldMs)));
    } finally {
      this.#kept.delete(lease);
    }
  }

  async #hold(turn: Turn, held: () => Promise<void>): Promise<boolean> {
    const { member, lease, name } = turn;
    const request = LockRequest.create({ name: encoder.encode(name), lease });
    const { answer, ...asked } = await this.#call(member, Lock.Lock, request, this.#waiting);
    this.#record(turn, "lock", asked, answer);
    if (answer instanceof GrpcError || answer === null) return false;
    const revision = answer.header?.revision ?? 0;
    // At revision 0 it would be read as it is now, when the lease may have ended.
    await Promise.all([revision > 0 ? this.#readLine(turn, revision) : null, held()]);
    const unlocked = await this.#call(member, Lock.Unlock, UnlockRequest.create({ key: answer.key }));
    this.#record(turn, "unlock", unlocked, unlocked.answer);
    return true;
  }

  /** Etcd's locks are keys behind their name and a slash, in the order of their creation. */
  async #readLine(turn: Turn, revision: number): Promise<void> {
    const request = RangeRequest.create({
      key: encoder.encode(`${turn.name}/`),
      rangeEnd: encoder.encode(`${turn.name}0`),
      revision,
      sortOrder: SortOrder.ASCEND,
      sortTarget: SortTarget.CREATE,
    });
    const { answer, ...asked } = await this.#call(turn.member, KV.Range, request);
    if (answer instanceof GrpcError || answer === null) return this.#record(turn, "line", asked, answer);
    const leases = answer.kvs.map((kv) => kv.lease);
    const own = leases.indexOf(turn.lease);
    const line = leases.slice(0, own < 0 ? leases.length : own + 1).map(leaseName);
    this.#record(turn, "line", asked, { header: { revision } }, { line });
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

  /** Null as an answer: there is no connection. `waiting`: it has no deadline, and stands there until it is answered. */
  async #call<Request, Response>(
    member: number,
    method: Method<Request, Response>,
    request: Request,
    waiting: Set<ClientCall> | null = null,
  ): Promise<Asked & { readonly answer: Response | GrpcError | null }> {
    const { nowNs, deadlineMs } = this.#context;
    const startNs = nowNs();
    const connection = this.#links[member]?.connection ?? null;
    if (connection === null) return { startNs, endNs: startNs, answer: null };
    const answer = await new Promise<Response | GrpcError | null>((resolve) => {
      const options = waiting === null ? { timeoutMs: deadlineMs } : {};
      const call = connection.unary(method, request, options, (error, response) => {
        waiting?.delete(call);
        resolve(error ?? response);
      });
      waiting?.add(call);
    });
    return { startNs, endNs: nowNs(), answer };
  }

  #record(
    { member, lease, name }: Turn,
    action: LockRecord["action"],
    { startNs, endNs }: Asked,
    answer: { readonly header: Pick<ResponseHeader, "revision"> | null } | GrpcError | null,
    shown: { readonly line?: readonly string[] } = {},
  ): void {
    const outcome: LockRecord["outcome"] =
      answer === null
        ? { kind: "failed", reason: "not connected" }
        : answer instanceof GrpcError
          ? { kind: outcomeOf(answer), reason: reasonOf(answer) }
          : { kind: "ok", revision: answer.header?.revision ?? 0, ...shown };
    const of = { name, lease: leaseName(lease), action, member: this.#nameOf(member) };
    if (!this.#context.recorder.other({ type: "lock", ...of, startNs, endNs, outcome })) this.#full = true;
  }

  #recordLease(
    action: LeaseRecord["action"],
    lease: bigint,
    member: string,
    { startNs, endNs }: Asked,
    outcome: LeaseRecord["outcome"],
  ): void {
    const record = { type: "lease", lease: leaseName(lease), action, member, startNs, endNs, outcome } as const;
    if (!this.#context.recorder.lease(record)) this.#full = true;
  }

  #nameOf(member: number): string {
    return (this.#context.members[member] as LoadMember).name;
  }
}
