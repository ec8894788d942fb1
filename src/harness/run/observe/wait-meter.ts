/**
 * Measures what a cluster's processes wait for, and tells the waits that the host causes from those that the store
 * causes by its own work. It shares the load generator's thread, so it reads threads only while the host is suspect.
 */
import { assert } from "../../../base/assert.ts";
import { getOrAdd } from "../../../base/get-or-add.ts";
import { sum } from "../../../base/sum.ts";
import type { Clock, Timer } from "../../../env/clock.ts";
import { unionOf } from "../../host/stall-meter.ts";
import type { HostCounters, WaitCounters } from "../../host/wait-counters.ts";
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { HostStall } from "../../model/samples.ts";
import { type Throttler, throttlerOf } from "./throttler.ts";

const WINDOW_MS = 500;
/** The share of the cpuset from which other programs, or the hypervisor, can be the reason for a wait. */
const TAKEN_SHARE_MIN = 0.25;
/** The share of the cpuset from which they can also be the reason for a low throughput, as a quota can. */
const CROWDED_SHARE_MIN = 0.5;
/** A process is stalled when it waits for this share of the time. One that hangs is asleep, and does not wait. */
const WAIT_SHARE_MIN = 0.5;
/** Members that use this share of the cores that the run can have are themselves the reason why CPU is short. */
const OWN_CPU_SHARE = 0.7;
/**
 * While CPU is withheld, the members' share is taken over this many windows. A small quota leaves one window only a
 * dozen ticks of CPU time, in which the shares of a frugal store and of a greedy one overlap.
 */
const SHARE_WINDOWS = 6;
/** The share of the usable cores from which the run as a whole saturates them. */
const SATURATED_SHARE = 0.8;
/** Twice the p99 that etcd recommends for syncs of its WAL. */
const SLOW_SYNC_NS = 20e6;
/** Members that write this fast can themselves be the reason why syncs are slow, until the writeback is over. */
const OWN_BYTES_PER_SECOND = 50e6;
const WRITEBACK_NS = 2e9;

type Counter = Exclude<keyof HostCounters, "stoppedPids" | "anyThrottledSeconds">;

/** The CPU time in one window. */
interface CpuUse {
  readonly seconds: number;
  readonly runSeconds: number;
  readonly memberSeconds: number;
}

/** Whether the run as a whole, and its members alone, used up the cores that were available in a window. */
interface CpuShortage {
  readonly isSaturated: boolean;
  readonly isOwnWork: boolean;
}

interface WaitMeterOptions {
  readonly clock: Clock;
  readonly nowNs: () => number;
  readonly counters: WaitCounters;
  /** How long faultline's own syncs on the members' disk currently take. */
  readonly syncNs: () => number;
  /** Whether the plan limits the members' CPU, which makes them wait however idle the host is. */
  readonly hasCpuLimit: boolean;
}

/** Measures from construction until `stop`. Where the counters cannot be read, it finds and rules out nothing. */
export class WaitMeter {
  readonly #options: WaitMeterOptions;
  readonly #found = new Map<HostStall["cause"], HostStall[]>();
  readonly #ownWork: Record<HostStall["resource"], Span[]> = { cpu: [], disk: [] };
  readonly #saturated: Span[] = [];
  /** The time in which a hidden quota throttled the run, and the CPU time that the run received in it. */
  readonly #hiddenTotals = { seconds: 0, runSeconds: 0 };
  /** The latest windows of the current throttling. */
  #throttledWindows: readonly { readonly memberSeconds: number; readonly availableSeconds: number }[] = [];
  /** The periods in which the host was crowded, and the latest windows of the current one. */
  readonly #crowded: { readonly frugal: Span[]; readonly greedy: Span[] } = { frugal: [], greedy: [] };
  #crowdedWindows: readonly CpuUse[] = [];
  /** Whether a quota has held the run back at all while the host was crowded. */
  #hasReachedQuotaInCrowd = false;
  /** The time in which the run reached the limit that faultline can see. */
  #atVisibleLimitSeconds = 0;
  #runQueueSeconds: ReadonlyMap<number, number> = new Map();
  #timer: Timer | null = null;

  constructor(options: WaitMeterOptions) {
    this.#options = options;
    this.#watch(options.nowNs(), options.counters.read());
  }

  /** The periods in which the run itself used up the cores that were available to it. */
  get saturated(): readonly Span[] {
    return new SpanSet(this.#saturated).spans;
  }

  /**
   * The mean cores that the run received while a hidden quota throttled it. Undefined unless that quota limited the run
   * for longer than the usable cores did.
   */
  get hiddenCpuLimit(): number | undefined {
    const { seconds, runSeconds } = this.#hiddenTotals;
    if (seconds <= this.#atVisibleLimitSeconds) return undefined;
    return Number((runSeconds / seconds).toFixed(2));
  }

  /**
   * The periods in which the host withheld CPU that would have raised the throughput: a quota throttled the run, or
   * others crowded it out. On a crowded host, a run waits for a core instead of for its quota, so little throttling
   * shows. Leaves out the periods in which the members used up what the run could have. That is unknown on a crowded
   * host with a quota, where even a correct store may take most of the little that the run receives.
   */
  get withheld(): readonly Span[] {
    const { frugal, greedy } = this.#crowded;
    const ownWork = new SpanSet(this.#ownWork.cpu);
    const underQuota = [...(this.#found.get("throttling") ?? []), ...(this.#hasReachedQuotaInCrowd ? greedy : [])];
    return new SpanSet([...underQuota.flatMap((period) => ownWork.gapsIn(period)), ...frugal]).spans;
  }

  /**
   * Combines the measured waits with faultline's own `delays`, in time order. Leaves out what the store's work can have
   * caused, and the stops during `faults`.
   */
  stalls(delays: readonly HostStall[], faults: SpanSet): readonly HostStall[] {
    const ownCpu = new SpanSet(this.#ownWork.cpu);
    const ownWrites = new SpanSet(this.#ownWork.disk);
    // A test sync that a freeze interrupts says nothing about the disk.
    const freezes = new SpanSet(delays.filter(({ cause }) => cause === "freeze"));
    const partsOfHost = (stall: HostStall): readonly Span[] => {
      if (stall.cause === "stop") return faults.gapsIn(stall);
      if (stall.resource === "cpu") return ownCpu.gapsIn(stall);
      // Members cannot go on writing once they have clogged the disk, so their writes account for the whole stall.
      return ownWrites.touches(stall.startNs, stall.startNs) ? [] : freezes.gapsIn(stall);
    };
    const stalls = [...delays, ...[...this.#found.values()].flat()];
    return unionOf(stalls.flatMap((stall) => partsOfHost(stall).map((part) => ({ ...stall, ...part }))));
  }

  /** May be called more than once. */
  stop(): void {
    this.#timer?.cancel();
  }

  #watch(startNs: number, before: HostCounters | null): void {
    const { clock, nowNs, counters } = this.#options;
    this.#timer = clock.after(WINDOW_MS, () => {
      const endNs = nowNs();
      const after = counters.read();
      // Skip a window in which the run's CPU total fell, as when a process is orphaned: that looks like outside load.
      if (before !== null && after !== null && after.runSeconds >= before.runSeconds)
        this.#measure({ startNs, endNs }, before, after);
      else this.#runQueueSeconds = new Map();
      this.#watch(endNs, after);
    });
  }

  #measure(window: Span, before: HostCounters, after: HostCounters): void {
    const { counters, syncNs, hasCpuLimit } = this.#options;
    const seconds = (window.endNs - window.startNs) / 1e9;
    const rate = (name: Counter): number => (after[name] - before[name]) / seconds;
    const add = (resource: HostStall["resource"], cause: NonNullable<HostStall["cause"]>): void =>
      extend(
        getOrAdd(this.#found, cause, () => []),
        { ...window, resource, cause },
      );

    const [anyBefore, anyAfter] = [before.anyThrottledSeconds, after.anyThrottledSeconds];
    const throttled = rate("throttledSeconds");
    const anyThrottled = anyBefore === null || anyAfter === null ? null : (anyAfter - anyBefore) / seconds;
    const throttler = throttlerOf({
      throttled,
      anyThrottled,
      ownWait: rate("ownWaitSeconds"),
      idleShare: rate("idleSeconds") / counters.cpusetCores,
    });
    const runSeconds = after.runSeconds - before.runSeconds;
    // The members' total falls when one of them exits.
    const memberSeconds = Math.max(0, after.memberSeconds - before.memberSeconds);
    const use = { seconds, runSeconds, memberSeconds };
    const { isSaturated, isOwnWork } = this.#shortage(use, throttler);
    if (isSaturated) extend(this.#saturated, window);
    if (rate("memberWrittenBytes") >= OWN_BYTES_PER_SECOND)
      extend(this.#ownWork.disk, { ...window, endNs: window.endNs + WRITEBACK_NS });

    const takenCoresMin = TAKEN_SHARE_MIN * counters.cpusetCores;
    const neighbourCores = rate("busySeconds") - rate("runSeconds");
    const readsWaits = neighbourCores >= takenCoresMin && !hasCpuLimit;
    if (!readsWaits) this.#runQueueSeconds = new Map();
    const waitsForNeighbours = readsWaits && this.#longestWaitSeconds() >= WAIT_SHARE_MIN * seconds;
    if (waitsForNeighbours) add("cpu", "neighbours");
    if (rate("stolenSeconds") >= takenCoresMin) add("cpu", "steal");
    // A load generator that waits lowers the throughput too, and its wait is known from the first window on.
    const isDelayed = waitsForNeighbours || rate("ownWaitSeconds") >= WAIT_SHARE_MIN || throttler !== null;
    const takenCores = (isDelayed ? neighbourCores : 0) + rate("stolenSeconds");
    const isCrowded = takenCores >= CROWDED_SHARE_MIN * counters.cpusetCores;
    if (isCrowded) this.#addCrowded(window, use);
    else this.#crowdedWindows = [];
    this.#hasReachedQuotaInCrowd ||= isCrowded && (throttler !== null || throttled > 0 || (anyThrottled ?? 0) > 0);
    // Only on a host with room does the CPU that the run received show the size of a hidden quota.
    if (isOwnWork && !(isCrowded && throttler === "hidden")) extend(this.#ownWork.cpu, window);
    if (throttler !== null) add("cpu", "throttling");
    if (after.stoppedPids.some((pid) => before.stoppedPids.includes(pid))) add("cpu", "stop");
    // On saturated cores, a test sync is slow because its thread waits for one of them.
    if (!isSaturated && syncNs() >= SLOW_SYNC_NS && counters.isWaitingForDisk()) add("disk", "slow-disk");
  }

  #shortage({ seconds, runSeconds, memberSeconds }: CpuUse, throttler: Throttler): CpuShortage {
    assert(runSeconds >= 0, "a window in which the run's CPU total fell is not measured");
    // Under a hidden quota, what the run received is all that it could have. Against the usable cores, a greedy store
    // would look frugal. A visible quota counts whole, because other programs in its cgroup may have taken a part.
    const availableSeconds = throttler === "hidden" ? runSeconds : this.#options.counters.usableCores * seconds;
    const isSaturated = runSeconds > 0 && runSeconds >= SATURATED_SHARE * availableSeconds;
    if (throttler === "hidden") {
      this.#hiddenTotals.seconds += seconds;
      this.#hiddenTotals.runSeconds += runSeconds;
    } else if (isSaturated || throttler === "visible") this.#atVisibleLimitSeconds += seconds;

    const earlier = throttler === null ? [] : this.#throttledWindows;
    const windows = [...earlier, { memberSeconds, availableSeconds }].slice(-SHARE_WINDOWS);
    this.#throttledWindows = throttler === null ? [] : windows;
    const used = sum(windows.map((one) => one.memberSeconds));
    const available = sum(windows.map((one) => one.availableSeconds));
    return { isSaturated, isOwnWork: available > 0 && used >= OWN_CPU_SHARE * available };
  }

  /** On a crowded host, as under a hidden quota, what the run received is all that it could have. */
  #addCrowded(window: Span, use: CpuUse): void {
    this.#crowdedWindows = [...this.#crowdedWindows, use].slice(-SHARE_WINDOWS);
    const used = sum(this.#crowdedWindows.map(({ memberSeconds }) => memberSeconds));
    const received = sum(this.#crowdedWindows.map(({ runSeconds }) => runSeconds));
    extend(this.#crowded[received > 0 && used >= OWN_CPU_SHARE * received ? "greedy" : "frugal"], window);
  }

  /** The longest that a process has waited for a core in this window; 0 unless the previous one was read too. */
  #longestWaitSeconds(): number {
    const before = this.#runQueueSeconds;
    this.#runQueueSeconds = this.#options.counters.runQueueSeconds();
    return Math.max(0, ...[...this.#runQueueSeconds].map(([pid, seconds]) => seconds - (before.get(pid) ?? seconds)));
  }
}

/** Appends a window, or prolongs the period that it continues, so that a state that lasts takes no more memory. */
function extend<Period extends Span>(periods: Period[], window: Period): void {
  const last = periods.at(-1);
  if (last === undefined || last.endNs < window.startNs) periods.push(window);
  else periods[periods.length - 1] = { ...last, endNs: window.endNs };
}
