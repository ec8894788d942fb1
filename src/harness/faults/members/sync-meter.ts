/** Adds up the WAL syncs that a member reports during a fault, although each of its processes counts from zero. */
import { isMember, type LaunchedCluster, memberOf } from "../../cluster/cluster.ts";
import type { SyncFeedback, Syncs } from "../../cluster/disk-faults.ts";
import { GO_ETCD_FORMAT } from "../../targets/go-etcd.ts";
import { isHeld } from "../holds.ts";

const SCRAPE_TIMEOUT_MS = 2000;
const NO_SYNCS: Syncs = { count: 0, sumSeconds: 0 };

/** The syncs of a process that ends count up to the last `read` before that. */
export class SyncMeter implements SyncFeedback {
  readonly member: string;
  readonly atStart: Syncs;
  /** False if the member has reported no syncs at the start, and is not known to do so. */
  readonly isReporting: boolean;
  readonly #cluster: LaunchedCluster;
  readonly #firstPid: number | null;
  /** The latest report. Its `syncs` are null if the process that ran at the start did not report any then. */
  #last: { readonly pid: number | null; readonly syncs: Syncs | null };
  #sinceStart: Syncs = NO_SYNCS;
  /** Reads take turns, or a late response would look like a counter that was reset. */
  #reading: Promise<unknown> = Promise.resolve();

  static async start(cluster: LaunchedCluster, member: string): Promise<SyncMeter> {
    const { role, dataFormat } = cluster.builds.initial;
    const syncs = await readSyncs(cluster, member);
    const pid = pidOf(cluster, member);
    if (pid === null && dataFormat === GO_ETCD_FORMAT) return new SyncMeter(cluster, member, pid, NO_SYNCS);
    // A target file's store may link etcd's packages, as kine does, and then exports the series without using it.
    return new SyncMeter(cluster, member, pid, role !== undefined && syncs?.count === 0 ? null : syncs);
  }

  private constructor(cluster: LaunchedCluster, member: string, pid: number | null, syncs: Syncs | null) {
    this.member = member;
    this.atStart = syncs ?? NO_SYNCS;
    this.isReporting = syncs !== null;
    this.#cluster = cluster;
    this.#firstPid = pid;
    this.#last = { pid, syncs };
  }

  /** The syncs that have been read since the start. */
  get sinceStart(): Syncs {
    return this.#sinceStart;
  }

  /** Whether the member has been down since the start, so that some of its syncs may never be reported. */
  get wasDown(): boolean {
    return this.#firstPid === null || pidOf(this.#cluster, this.member) !== this.#firstPid;
  }

  read(signal?: AbortSignal): Promise<Syncs | null> {
    const reading = this.#reading.then(() => this.#read(signal));
    this.#reading = reading.catch(() => undefined);
    return reading;
  }

  async #read(signal: AbortSignal | undefined): Promise<Syncs | null> {
    const pid = pidOf(this.#cluster, this.member);
    const now = await readSyncs(this.#cluster, this.member, signal);
    if (now === null || pid !== pidOf(this.#cluster, this.member)) return null;
    const last = this.#last;
    // A new process in a container or a pod may have the ID of the old one.
    const before = pid !== last.pid || now.count < (last.syncs?.count ?? 0) ? NO_SYNCS : last.syncs;
    if (before === null) return null;
    this.#last = { pid, syncs: now };
    this.#sinceStart = {
      count: this.#sinceStart.count + (now.count - before.count),
      sumSeconds: this.#sinceStart.sumSeconds + (now.sumSeconds - before.sumSeconds),
    };
    const { count, sumSeconds } = this.atStart;
    return { ...now, count: count + this.#sinceStart.count, sumSeconds: sumSeconds + this.#sinceStart.sumSeconds };
  }
}

/** Null while the member is down, and once it has left the cluster. */
function pidOf(cluster: LaunchedCluster, member: string): number | null {
  return memberOf(cluster, member)?.pid ?? null;
}

async function readSyncs(cluster: LaunchedCluster, member: string, signal?: AbortSignal): Promise<Syncs | null> {
  if (!isMember(cluster, member)) return null;
  // Waiting for a paused member would delay the fault, and count the pause as a slow sync. A limit on its writes can be
  // verified without its syncs, but a delay by hooks cannot.
  if (isHeld(cluster, member, "paused") && !cluster.builds.initial.capabilities.includes("disk-hooks")) return null;
  const { walFsync, counters } = (await cluster.scrape(member, SCRAPE_TIMEOUT_MS, signal)) ?? {};
  return walFsync === undefined ? null : { ...walFsync, walBytes: counters?.walBytes };
}
