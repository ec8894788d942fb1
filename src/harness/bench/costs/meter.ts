/** Reads a cluster's counters, its heap, and whether it is at rest. */
import { setTimeout as sleep } from "node:timers/promises";
import { sum } from "../../../base/sum.ts";
import { GrpcError, StatusCode } from "../../../grpc/status.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Scrape } from "../../cluster/scrape.ts";
import { goEtcdVersionIn } from "../../host/own-metrics.ts";
import { threadCpuNs } from "../../host/pid.ts";
import { pidsOf } from "../../run/observe/host-meter.ts";
import { durationNs } from "./open-loop.ts";
import { type Overhead, overheadOf, type Reading, type Values } from "./readings.ts";

const HTTP_TIMEOUT_MS = 30_000;
/** This endpoint forces a garbage collection, and returns the runtime's memory statistics as text. */
const HEAP_PATH = "/debug/pprof/heap?gc=1&debug=1";
const IDLE_MS = 2000;
/** A cluster is at rest once it uses less than `cores` for `windowMs`. After `waitMs`, it is measured anyway. */
const REST = { cores: 0.15, windowMs: 25, waitMs: 2000 } as const;
/** The scheduler updates a running thread's time every few milliseconds. /metrics counts in steps of 10 ms. */
const CPU_RESOLUTION_NS = { scheduler: 5e6, metrics: 100e6 } as const;

export class CostMeter {
  readonly #cluster: Cluster;
  /** The last CPU time seen for every thread, so that the total does not drop when a thread exits. */
  readonly #threadsNs = new Map<string, number>();
  /** The HTTP endpoints that have responded before. */
  readonly #served = new Set<"metrics" | "heap">();
  #restingCores: number = REST.cores;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The CPU time of the store's processes. Undefined unless they run on this Linux host. */
  cpuNs(): number | undefined {
    for (const pid of pidsOf(this.#cluster).members)
      for (const [thread, ns] of threadCpuNs(pid)) this.#threadsNs.set(thread, ns);
    return this.#threadsNs.size === 0 ? undefined : sum([...this.#threadsNs.values()]);
  }

  /** The CPU time of the store during `work`, or else the time that `work` takes. */
  async cpuNsOf(work: () => Promise<unknown>): Promise<number> {
    const beforeNs = this.cpuNs();
    const wallNs = await durationNs(work);
    return beforeNs === undefined ? wallNs : (this.cpuNs() ?? 0) - beforeNs;
  }

  /** Reads the counters directly around `work`. The CPU time leaves out the scrapes wherever it can. */
  async around(work: () => Promise<unknown>): Promise<readonly [Reading, Reading]> {
    const first = await this.scrape();
    const before = { atMs: performance.now(), values: { ...first, cpu: this.cpuNs() ?? first.cpu } };
    await work();
    const atMs = performance.now();
    const cpu = this.cpuNs();
    const last = await this.scrape();
    return [before, { atMs, values: { ...last, cpu: cpu ?? last.cpu } }];
  }

  /** Must be called while the cluster gets no requests. */
  async overhead(): Promise<Overhead> {
    const long = await this.around(() => sleep(IDLE_MS));
    const brief = await this.around(() => Promise.resolve());
    const cpuResolutionNs = CPU_RESOLUTION_NS[this.cpuNs() === undefined ? "metrics" : "scheduler"];
    const overhead = overheadOf(brief, long, cpuResolutionNs, this.#cluster.members.length);
    this.#restingCores = REST.cores + (overhead.perSecond.cpu ?? 0) / 1e9;
    return overhead;
  }

  /** Waits until the members have finished the work that outlasts a response, as a follower's does. */
  async rest(): Promise<void> {
    const untilMs = performance.now() + REST.waitMs;
    let ns = this.cpuNs() ?? 0;
    let beforeNs: number;
    do {
      beforeNs = ns;
      await sleep(REST.windowMs);
      ns = this.cpuNs() ?? 0;
    } while (ns - beforeNs > this.#restingCores * REST.windowMs * 1e6 && performance.now() < untilMs);
  }

  /** Sums each counter over the members. It is undefined if any member lacks it: a partial sum would look cheaper. */
  async scrape(): Promise<Values> {
    const cluster = this.#cluster;
    const scrapes = await Promise.all(cluster.members.map(({ name }) => cluster.scrape(name, HTTP_TIMEOUT_MS)));
    this.#requireSteady("metrics", !scrapes.includes(null));
    const total = (read: (scrape: Scrape) => number | undefined, scale = 1): number | undefined => {
      const values = scrapes.flatMap((scrape) => (scrape && read(scrape)) ?? []);
      return values.length === scrapes.length ? scale * sum(values) : undefined;
    };
    return {
      cpu: total(({ cpuSeconds }) => cpuSeconds, 1e9),
      allocated: total(({ counters }) => counters?.allocatedBytes),
      "peer-bytes": total(({ counters }) => counters?.peerSentBytes),
      "wal-bytes": total(({ counters }) => counters?.walBytes),
      syncs: total(({ walFsync }) => walFsync?.count),
      commits: total(({ backendCommit }) => backendCommit?.count),
      goroutines: total(({ goroutines }) => goroutines),
      "open-files": total(({ openFiles }) => openFiles),
    };
  }

  /** The release of Go etcd that the first member names in its metrics. Undefined for any other store. */
  async goEtcdVersion(): Promise<string | undefined> {
    const cluster = this.#cluster;
    const response = await cluster.httpGet(cluster.members[0]?.name ?? "", "/metrics", HTTP_TIMEOUT_MS);
    return goEtcdVersionIn(response?.body.toString("latin1") ?? "");
  }

  /** The member's heap after a forced collection. Undefined if it does not serve that. */
  async heapBytes(member: string): Promise<number | undefined> {
    const response = await this.#cluster.httpGet(member, HEAP_PATH, HTTP_TIMEOUT_MS);
    const bytes = /^# HeapAlloc = (\d+)$/m.exec(response?.body.toString("latin1") ?? "")?.[1];
    this.#requireSteady("heap", bytes !== undefined);
    return bytes === undefined ? undefined : Number(bytes);
  }

  /** Throws `GrpcError` if an endpoint stops responding, which must not be mistaken for a store that lacks it. */
  #requireSteady(endpoint: "metrics" | "heap", hasResponded: boolean): void {
    if (hasResponded) this.#served.add(endpoint);
    else if (this.#served.has(endpoint))
      throw new GrpcError(StatusCode.UNAVAILABLE, `a member no longer reports its ${endpoint}`);
  }
}
