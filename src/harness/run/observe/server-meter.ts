/** Samples the members during a run's load: their processes from the OS, and their /metrics. Also samples faultline. */
import { getOrAdd } from "../../../base/get-or-add.ts";
import type { Clock, Timer } from "../../../env/clock.ts";
import { type Cluster, type ClusterMember, isMember } from "../../cluster/cluster.ts";
import type { Scrape } from "../../cluster/scrape.ts";
import type { ProcessUsage } from "../../host/pid.ts";
import type { CpuReading } from "../../metrics/cpu.ts";
import { isSliceEvent, type RunEvent } from "../../model/events.ts";
import type { ServerSamples } from "../../model/server.ts";
import { SAMPLE_MIN_NS, ServerTrack } from "./server-track.ts";

/** An injection is a boundary too, but `faultBegins` reads it. */
const BOUNDARY_EVENTS: readonly RunEvent["kind"][] = [
  "phase-started",
  "phase-ended",
  "fault-healed",
  "relist-started",
  "relist-ended",
];
/** Reading from the OS costs the members nothing. */
const USAGE_EVERY_MS = 1000;
/** A scrape costs Go etcd about 5 ms of CPU, which counts towards its CPU per request. */
const SCRAPE_EVERY_MS = 2000;
const BOUNDARY_TIMEOUT_MS = 2000;
/** Long, because a paused member still serves every abandoned request when it resumes. */
const PERIODIC_TIMEOUT_MS = 10_000;
/** A member that takes longer to respond was stalled, which leaves a gap. */
const STALLED_NS = 1e9;
/** A reading that is at most this much later than its boundary counts as taken at the boundary. */
const LATE_MAX_NS = 100e6;
/** A member's CPU time is extrapolated from its latest scrape for at most this long. */
const EXTRAPOLATED_MAX_NS = 1.25 * SCRAPE_EVERY_MS * 1e6;

interface ServerMeterOptions {
  readonly cluster: Pick<Cluster, "members" | "scrape" | "processUsage" | "onStart">;
  readonly clock: Clock;
  /** Nanoseconds since the run began. */
  readonly nowNs: () => number;
  /** The interval between periodic scrapes of each member. Default: 2 s. */
  readonly scrapeEveryMs?: number | undefined;
}

export interface ServerReadings {
  readonly server: ServerSamples;
  /** The input for each interval's CPU per request and peak memory. */
  readonly cpu: readonly CpuReading[];
}

interface Watched {
  readonly track: ServerTrack;
  scrapesInFlight: number;
  /** When the last recorded scrape ended, in success or failure. */
  scrapedNs: number;
  /** The CPU time at `scrapedNs`. Null if that scrape lacked it, or a fault has begun since. */
  scrapedCpuSeconds: number | null;
  /** Whether any scrape had the CPU time. */
  exportsCpu: boolean;
  /** When the OS last reported on the member's process. Null if it did not at the last attempt. */
  usageNs: number | null;
  /** Whether a reading has told one process of the member from another. */
  isIdentified: boolean;
}

/** The boundaries whose readings are taken in a way of their own. */
type Occasion = "fault" | "slice";

interface MemberReading {
  readonly name: string;
  readonly cpuSeconds: number | null;
  readonly fromOs?: Pick<ProcessUsage, "process" | "cpuSeconds">;
  readonly residentBytes: number | undefined;
}

/** Samples from construction until `stop`: periodically, at each boundary of an interval, and after elections. */
export class ServerMeter {
  readonly #options: ServerMeterOptions;
  readonly #watched = new Map<string, Watched>();
  readonly #harness = new ServerTrack("faultline");
  /** The reading at each boundary so far; null while it is being taken. */
  readonly #boundaries: (CpuReading | null)[] = [];
  #boundariesRead: Promise<unknown> = Promise.resolve();
  /** Each member's largest resident set after each boundary and before the next, by the number of boundaries so far. */
  readonly #peaks = new Map<number, Map<string, { readonly atNs: number; readonly bytes: number }>>();
  readonly #abandon = new AbortController();
  #betweenSlices: Promise<CpuReading> | null = null;
  #usageTimer: Timer | null = null;
  #scrapeTimer: Timer | null = null;
  #isStopped = false;
  #starts = 0;
  #faultsBegun = 0;

  constructor(options: ServerMeterOptions) {
    this.#options = options;
    options.cluster.onStart((member) => {
      // The other roles of a target file are not sampled.
      if (this.#isStopped || !isMember(options.cluster, member)) return;
      this.#starts++;
      this.#watch(member).track.missedScrape();
      this.#readUsage(member);
    });
    for (const { name } of options.cluster.members) this.#watch(name);
    this.#scheduleUsage();
    this.#scheduleScrape(0);
  }

  /**
   * Scrapes, a moment before a scheduled fault, the members of which that fault may prevent a reading: all if it ends
   * or freezes processes, and otherwise those on which the OS does not report. A scrape costs its member CPU time.
   */
  faultIsNear(stopsProcesses: boolean): void {
    if (this.#isStopped) return;
    for (const { name } of this.#options.cluster.members)
      if (stopsProcesses || this.#watch(name).usageNs === null) this.#scrapeIfIdle(name);
  }

  /** Reads the members before the fault's first step. Its event comes later, when they may be gone. */
  faultBegins(atNs: number): void {
    if (this.#isStopped) return;
    this.#addBoundary(this.#readAll(atNs, "fault"));
    this.#faultsBegun++;
    for (const watched of this.#watched.values()) watched.scrapedCpuSeconds = null;
  }

  happened(event: RunEvent): void {
    const { kind, atNs } = event;
    if (this.#isStopped) return;
    if (kind === "leader") for (const { name } of this.#options.cluster.members) this.#scrapeIfIdle(name);
    if (BOUNDARY_EVENTS.includes(kind)) this.#addBoundary(this.#readAll(atNs));
    // A slice begins as the one before it ends, so they share a reading.
    if (kind === "slice-ended") this.#betweenSlices = this.#readAll(atNs, "slice");
    else if (kind === "slice-started") this.#betweenSlices ??= this.#readAll(atNs, "slice");
    else if (kind === "phase-ended") this.#betweenSlices = null;
    if (isSliceEvent(event) && this.#betweenSlices !== null)
      this.#addBoundary(this.#betweenSlices.then((reading) => ({ ...reading, atNs })));
  }

  /** Waits for the readings at boundaries, and abandons the others. May be called more than once. */
  async stop(): Promise<ServerReadings> {
    this.#isStopped = true;
    this.#usageTimer?.cancel();
    this.#scrapeTimer?.cancel();
    await this.#boundariesRead;
    this.#abandon.abort();
    return this.readings();
  }

  /** What has been read so far. */
  readings(): ServerReadings {
    const boundaries = this.#boundaries.filter((reading) => reading !== null);
    const peaks = [...this.#peaks.values()].flatMap((byMember) =>
      [...byMember]
        .sort(([, a], [, b]) => b.bytes - a.bytes || a.atNs - b.atNs)
        .map(([member, { atNs, bytes }], rank) => ({
          atNs,
          members: {},
          clientMicros: 0,
          ...(rank === 0 && { residentBytes: [bytes] }),
          residentOf: { [member]: bytes },
        })),
    );
    return {
      server: {
        members: [...this.#watched.values()].map(({ track }) => track.samples),
        harness: this.#harness.samples.process,
      },
      cpu: [...boundaries, ...peaks],
    };
  }

  /** Whether each member's process has been replaced; null if neither the OS nor its metrics identify that process. */
  restarts(): Readonly<Record<string, boolean | null>> {
    return Object.fromEntries(
      [...this.#watched].map(([name, { track, isIdentified }]) => [
        name,
        isIdentified ? track.samples.restartsNs !== undefined : null,
      ]),
    );
  }

  #addBoundary(pending: Promise<CpuReading>): void {
    const index = this.#boundaries.push(null) - 1;
    this.#boundariesRead = Promise.all([pending, this.#boundariesRead]).then(([reading]) => {
      this.#boundaries[index] = reading;
    });
  }

  async #readAll(atNs: number, occasion?: Occasion): Promise<CpuReading> {
    const { user, system } = process.cpuUsage();
    const known = { atNs, starts: this.#starts, clientMicros: user + system };
    const members = await Promise.all(
      this.#options.cluster.members.map(({ name }) => this.#read(name, atNs, occasion)),
    );
    return {
      ...known,
      members: Object.fromEntries(members.map(({ name, cpuSeconds }) => [name, cpuSeconds])),
      processes: Object.fromEntries(
        members.flatMap(({ name, fromOs }) => (fromOs === undefined ? [] : [[name, fromOs]])),
      ),
      residentBytes: members.flatMap(({ residentBytes }) => residentBytes ?? []),
      residentOf: Object.fromEntries(
        members.flatMap(({ name, residentBytes }) => (residentBytes === undefined ? [] : [[name, residentBytes]])),
      ),
    };
  }

  /** The OS is read before this method returns its promise. */
  async #read(name: string, atNs: number, occasion?: Occasion): Promise<MemberReading> {
    const { clock, nowNs } = this.#options;
    const usage = this.#readUsage(name);
    // A scrape for every slice would be a load of its own. The errors of the OS's ticks average out over the slices.
    if (occasion === "slice" && usage !== null)
      return { name, cpuSeconds: usage.cpuSeconds, residentBytes: usage.residentBytes };
    const extrapolated = usage === null ? this.#extrapolatedCpuSeconds(name, atNs) : null;
    const faultsBegun = this.#faultsBegun;
    // The fault's first step must not wait while requests are written.
    if (occasion === "fault") await new Promise<void>((resolve) => clock.after(0, resolve));
    // CPU per request is taken from the scrape, because etcd-ts reports microseconds and the OS only ticks of 10 ms.
    const scrape = await this.#scrape(name, BOUNDARY_TIMEOUT_MS);
    const isDisturbed = this.#faultsBegun > faultsBegun;
    // A response that a fault has held up includes what the member did after it, or comes from its next process.
    const timely = isDisturbed && nowNs() - atNs > LATE_MAX_NS ? null : scrape;
    if (usage === null) {
      const cpuSeconds = timely?.cpuSeconds ?? (isDisturbed ? extrapolated : null) ?? scrape?.cpuSeconds ?? null;
      return { name, cpuSeconds, residentBytes: timely?.residentBytes };
    }
    const { process, cpuSeconds, residentBytes } = usage;
    const fromOs = this.#watch(name).exportsCpu && { fromOs: { process, cpuSeconds } };
    return { name, cpuSeconds: timely?.cpuSeconds ?? null, ...fromOs, residentBytes };
  }

  /**
   * A member's CPU time at `atNs`, if it has gone on at its latest rate since its latest scrape. That is all that is
   * known of a member which a fault has ended, unless the OS reports on it. Null if that scrape failed or is too old.
   */
  #extrapolatedCpuSeconds(member: string, atNs: number): number | null {
    const { track, scrapedNs, scrapedCpuSeconds } = this.#watch(member);
    const latest = track.samples.process.at(-1);
    const sinceNs = atNs - scrapedNs;
    if (scrapedCpuSeconds === null || latest === undefined || latest.endNs < scrapedNs) return null;
    if (sinceNs > EXTRAPOLATED_MAX_NS) return null;
    return scrapedCpuSeconds + (latest.cpuSeconds * sinceNs) / (latest.endNs - latest.startNs);
  }

  #scheduleUsage(): void {
    const { clock, cluster, nowNs } = this.#options;
    this.#usageTimer = clock.after(USAGE_EVERY_MS, () => {
      for (const { name } of cluster.members)
        if (nowNs() - (this.#watch(name).usageNs ?? -Infinity) >= SAMPLE_MIN_NS) this.#readUsage(name);
      this.#harness.addUsage(nowNs(), ownUsage());
      this.#scheduleUsage();
    });
  }

  /** Members take turns, so that scrapes never delay a quorum, and responses arrive one at a time. */
  #scheduleScrape(turn: number): void {
    const { clock, cluster, nowNs, scrapeEveryMs = SCRAPE_EVERY_MS } = this.#options;
    this.#scrapeTimer = clock.after(scrapeEveryMs / cluster.members.length, () => {
      const { name } = cluster.members[turn % cluster.members.length] as ClusterMember;
      if (nowNs() - this.#watch(name).scrapedNs >= SAMPLE_MIN_NS) this.#scrapeIfIdle(name);
      this.#scheduleScrape(turn + 1);
    });
  }

  #readUsage(member: string): ProcessUsage | null {
    const { cluster, nowNs } = this.#options;
    const usage = cluster.processUsage(member);
    this.#watch(member).usageNs = usage === null ? null : nowNs();
    if (usage !== null) this.#addUsage(member, usage, true);
    return usage;
  }

  #addUsage(member: string, usage: ProcessUsage, identifies: boolean): void {
    this.#watch(member).isIdentified ||= identifies;
    const atNs = this.#options.nowNs();
    const bytes = usage.residentBytes;
    const peaks = getOrAdd(this.#peaks, this.#boundaries.length, () => new Map());
    this.#watch(member).track.addUsage(atNs, usage);
    if (bytes > (peaks.get(member)?.bytes ?? 0)) peaks.set(member, { atNs, bytes });
  }

  #scrapeIfIdle(member: string): void {
    if (this.#watch(member).scrapesInFlight === 0) void this.#scrape(member, PERIODIC_TIMEOUT_MS);
  }

  async #scrape(member: string, timeoutMs: number): Promise<Scrape | null> {
    const { cluster, nowNs } = this.#options;
    const watched = this.#watch(member);
    const startNs = nowNs();
    const faultsBegun = this.#faultsBegun;
    watched.scrapesInFlight++;
    const scrape = await cluster.scrape(member, timeoutMs, this.#abandon.signal);
    watched.scrapesInFlight--;
    // Overlapping scrapes may have been served in either order, so only the first to end is recorded.
    if (this.#abandon.signal.aborted || watched.scrapedNs > startNs) return scrape;
    watched.scrapedNs = nowNs();
    watched.scrapedCpuSeconds = faultsBegun === this.#faultsBegun ? (scrape?.cpuSeconds ?? null) : null;
    watched.exportsCpu ||= scrape?.cpuSeconds !== undefined;
    // Without the OS, as in an external cluster, the process samples come from what the member reports of itself.
    const hasOs = watched.usageNs !== null || cluster.processUsage(member) !== null;
    if (scrape === null || nowNs() - startNs > STALLED_NS) {
      watched.track.missedScrape();
      if (!hasOs) watched.track.missedUsage();
    }
    if (scrape === null) return null;
    watched.track.addScrape(nowNs(), scrape);
    const { startedSeconds, cpuSeconds, residentBytes } = scrape;
    if (!hasOs && cpuSeconds !== undefined && residentBytes !== undefined)
      this.#addUsage(
        member,
        { process: `started at ${startedSeconds}`, cpuSeconds, residentBytes },
        startedSeconds !== undefined,
      );
    return scrape;
  }

  #watch(member: string): Watched {
    let watched = this.#watched.get(member);
    if (watched === undefined) {
      watched = {
        track: new ServerTrack(member),
        scrapesInFlight: 0,
        scrapedNs: -Infinity,
        scrapedCpuSeconds: null,
        exportsCpu: false,
        usageNs: null,
        isIdentified: false,
      };
      this.#watched.set(member, watched);
    }
    return watched;
  }
}

function ownUsage(): ProcessUsage {
  const { user, system } = process.cpuUsage();
  return { process: String(process.pid), cpuSeconds: (user + system) / 1e6, residentBytes: process.memoryUsage.rss() };
}
