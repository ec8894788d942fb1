/**
 * Ends a load before it fills the quota of an external cluster, whose NOSPACE alarm would make it reject every client's
 * writes. The guard only reads: compacting and disarming are for the cluster's operator.
 */
import { Prng } from "../../../base/prng.ts";
import { Login } from "../../../client/login.ts";
import type { Clock } from "../../../env/clock.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pause } from "../../../env/poll.ts";
import { MemberProbe } from "../../cluster/probe.ts";
import type { Space } from "../../cluster/space.ts";
import { WriteBudget } from "../../load/write-budget.ts";
import { EnvironmentError } from "../../model/exit.ts";
import { formatBytes } from "../../model/format.ts";
import { DEFAULT_QUOTA_BYTES } from "../../model/quota.ts";
import type { Access } from "../launch/launch.ts";
import { type Demand, Headroom } from "./headroom.ts";

/** A scrape costs the member far more than a Status request. */
const POLL_MS = { status: 100, metrics: 1000 } as const;
/** From here on, the writes in flight are named, since they explain the end of a load on a store that looks empty. */
const NOTABLE_IN_FLIGHT_BYTES = 1e6;
/** What a load may write to a cluster whose quota is unknown. */
const UNGUARDED_BYTES_MAX = 4e6;
const FREE_SPACE = "free space with `etcdctl compact REVISION` and `etcdctl defrag --cluster`";
const ALARM = `the cluster has the NOSPACE alarm, and rejects all writes; ${FREE_SPACE}, then run \`etcdctl alarm disarm\``;

type SpaceProbe = Pick<MemberProbe, "space" | "close">;

interface GuardOptions {
  readonly demand: Demand;
  /** Whether the user has confirmed that the cluster may be destroyed. Default: false. */
  readonly isDisposable?: boolean | undefined;
  /** Whether to poll rarely, because the rate of requests is limited. Default: false. */
  readonly isSparing?: boolean;
  readonly log: (text: string) => void;
  /** Called at most once, and must stop the load before it returns. `reason` includes the remedy. */
  readonly onFull: (reason: string) => void;
}

interface Watched {
  readonly endpoint: string;
  readonly probe: SpaceProbe;
  /** Where the member reports its size. Without that, only the load's own writes are counted. */
  readonly source: keyof typeof POLL_MS | null;
  readonly quotaBytes: number;
  readonly origin: "reported" | "stated" | "assumed";
  readonly headroom: Headroom;
  space: Space;
  /** It stays while the member does not respond, since the member will apply the same writes when it is back. */
  limitBytes: number;
}

/** Starts to guard the members at `endpoints`. Rejects as `QuotaGuard.start` does. */
export async function guardQuota(
  endpoints: readonly string[],
  { tls, user, quotaBytes, disposable }: Access,
  options: GuardOptions,
): Promise<QuotaGuard> {
  const login = user && new Login(user);
  const probes = new Map(endpoints.map((url, i) => [url, new MemberProbe(url, new Prng(i), { tls, login })]));
  const guard = new QuotaGuard(probes, nodeClock, { ...options, isDisposable: disposable });
  await guard.start(quotaBytes);
  return guard;
}

export class QuotaGuard {
  /** The load must count its puts here. Other writes are noticed only by the database's growth. */
  readonly budget: WriteBudget = new WriteBudget(() => this.#end());
  readonly #probes: ReadonlyMap<string, SpaceProbe>;
  readonly #clock: Clock;
  readonly #options: GuardOptions;
  readonly #closed = new AbortController();
  #members: readonly Watched[] = [];
  #reason: string | null = null;

  /** `probes` are by endpoint. The guard closes them. */
  constructor(probes: ReadonlyMap<string, SpaceProbe>, clock: Clock, options: GuardOptions) {
    this.#probes = probes;
    this.#clock = clock;
    this.#options = options;
  }

  /** Why the guard has ended the load, or null if it has not. */
  get reason(): string | null {
    return this.#reason;
  }

  /**
   * Reads the quotas, and watches the members until `stop`. `statedBytes` is the user's quota, which may lower a
   * reported one. Rejects with `EnvironmentError` if the load may have no room; nothing stays open then.
   */
  async start(statedBytes: number | undefined): Promise<void> {
    const { demand, log } = this.#options;
    const inspected = await Promise.all([...this.#probes].map((one) => inspect(...one)));
    // A member that is down, or that hides its quota, most likely has that of the others.
    const reported = inspected.flatMap(({ reportedBytes }) => reportedBytes ?? []);
    const lowest = reported.length === 0 ? undefined : Math.min(...reported);
    this.#members = inspected.map(({ reportedBytes = lowest, ...member }) => {
      const quota = quotaOf(reportedBytes, statedBytes, member.space.sizeBytes ?? 0);
      return { ...member, ...quota, headroom: new Headroom(quota.quotaBytes, demand), limitBytes: Infinity };
    });
    for (const member of this.#members) {
      const refusal = this.#admit(member);
      if (refusal === null) continue;
      this.#close();
      throw new EnvironmentError(refusal);
    }
    for (const note of new Set(this.#members.flatMap(notesOn))) log(note);
    for (const member of this.#members) void this.#watch(member);
  }

  /** Call it when the load's writes have ended. It reports an alarm that the last of them have raised. */
  async stop(): Promise<void> {
    if (this.#closed.signal.aborted) return;
    this.#closed.abort();
    const last = await Promise.all(this.#members.map(({ probe }) => probe.space("status")));
    this.#close();
    if (!last.some((space) => space?.hasAlarm) || this.#reason === ALARM) return;
    if (this.#reason === null) this.#end(ALARM);
    else this.#options.log(ALARM);
  }

  #close(): void {
    this.#closed.abort();
    for (const probe of this.#probes.values()) probe.close();
  }

  /** Sets a member's first limit. Returns why the load cannot start, or null. */
  #admit(member: Watched): string | null {
    const { headroom, space } = member;
    const { sizeBytes = 0, inUseBytes = sizeBytes, hasAlarm } = space;
    const { preloadBytes = 0, totalBytes } = this.#options.demand;
    if (hasAlarm) return ALARM;
    if (member.origin === "assumed" && totalBytes > UNGUARDED_BYTES_MAX && this.#options.isDisposable !== true)
      return unknownQuotaText(totalBytes);
    const limit = headroom.limitAfter(this.#clock.monotonicMs(), sizeBytes, this.budget);
    if (limit === null) return `the cluster has too little room for these writes: ${usageText(member)}`;
    if (!headroom.fitsPreload(inUseBytes))
      return `the cluster has too little room for a preload of ${formatBytes(preloadBytes)}: ${usageText(member)}`;
    this.#setLimit(member, limit);
    return null;
  }

  async #watch(member: Watched): Promise<void> {
    const { probe, source, headroom } = member;
    const { signal } = this.#closed;
    while (source !== null && this.#reason === null && !signal.aborted) {
      const atMs = this.#clock.monotonicMs();
      const { sentBytes, endedBytes, writes } = this.budget;
      const space = await probe.space(source);
      if (signal.aborted) return;
      if (space?.hasAlarm) this.#end(ALARM);
      else if (space?.sizeBytes !== undefined) {
        member.space = space;
        const limit = headroom.limitAfter(atMs, space.sizeBytes, { sentBytes, endedBytes, writes });
        this.#setLimit(member, limit ?? 0);
        if (limit === null) this.#end();
      }
      await pause(this.#clock, POLL_MS[this.#options.isSparing ? "metrics" : source], signal);
    }
  }

  #setLimit(member: Watched, limitBytes: number): void {
    member.limitBytes = limitBytes;
    this.budget.limitTo(this.#fullest().limitBytes);
  }

  #fullest(): Watched {
    return this.#members.reduce((fullest, one) => (one.limitBytes < fullest.limitBytes ? one : fullest));
  }

  #end(reason?: string): void {
    if (this.#reason !== null) return;
    const inFlight = this.budget.sentBytes - this.budget.endedBytes;
    const burst =
      inFlight < NOTABLE_IN_FLIGHT_BYTES
        ? ""
        : `, with up to ${formatBytes(inFlight)} in flight and still to be stored,`;
    this.#reason =
      reason ??
      `writes at this rate${burst} could soon fill the cluster: ${usageText(this.#fullest(), "last reported using")}`;
    this.#options.onFull(this.#reason);
  }
}

async function inspect(
  endpoint: string,
  probe: SpaceProbe,
): Promise<Pick<Watched, "endpoint" | "probe" | "source" | "space"> & { readonly reportedBytes: number | undefined }> {
  const status = (await probe.space("status")) ?? {};
  const isComplete = status.sizeBytes !== undefined && status.quotaBytes !== undefined;
  const readings = { status, metrics: isComplete ? {} : ((await probe.space("metrics")) ?? {}) };
  const source = (["status", "metrics"] as const).find((name) => readings[name].sizeBytes !== undefined) ?? null;
  const space = { ...status, ...readings[source ?? "status"] };
  return { endpoint, probe, source, space, reportedBytes: status.quotaBytes ?? readings.metrics.quotaBytes };
}

export function unknownQuotaText(totalBytes: number): string {
  const amount = Number.isFinite(totalBytes) ? `up to ${formatBytes(totalBytes)}` : "an unknown amount";
  return `the cluster does not report its quota, and the load may write ${amount}, which could leave it read-only; pass --quota SIZE, or --quota none if it has no quota`;
}

function quotaOf(
  reported: number | undefined,
  stated: number | undefined,
  sizeBytes: number,
): Pick<Watched, "quotaBytes" | "origin"> {
  if (reported !== undefined && reported <= (stated ?? reported)) return { quotaBytes: reported, origin: "reported" };
  if (stated !== undefined) return { quotaBytes: stated, origin: "stated" };
  const quotaBytes = sizeBytes > DEFAULT_QUOTA_BYTES ? Number.POSITIVE_INFINITY : DEFAULT_QUOTA_BYTES;
  return { quotaBytes, origin: "assumed" };
}

function notesOn({ source, origin, quotaBytes }: Watched): readonly string[] {
  const isLimited = Number.isFinite(quotaBytes);
  const assumption = isLimited
    ? "so etcd's default of 2 GiB is assumed"
    : "and the database is larger than etcd's default, so nothing keeps the load from filling it";
  const notes: string[] = [];
  if (origin === "assumed") notes.push(`cannot read the cluster's quota, ${assumption}; state it with --quota SIZE`);
  if (source === null && isLimited)
    notes.push("cannot read the database's size, so only the load's own writes are counted towards the quota");
  return notes;
}

function usageText({ endpoint, space: { sizeBytes }, quotaBytes, origin }: Watched, verb = "uses"): string {
  const size = sizeBytes === undefined ? "uses an unknown part" : `${verb} ${formatBytes(sizeBytes)}`;
  const quota = `${origin === "reported" ? "its" : `the ${origin}`} quota of ${formatBytes(quotaBytes)}`;
  const advice = origin === "reported" ? "raise --quota-backend-bytes" : "state another with --quota";
  return `${endpoint} ${size} of ${quota}; write less, ${advice}, or ${FREE_SPACE}`;
}
