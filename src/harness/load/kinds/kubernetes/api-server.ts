/** Simulates the list, watch-progress and compaction traffic of one Kubernetes API server. */

import type { Clock } from "../../../../env/clock.ts";
import { pollUntil } from "../../../../env/poll.ts";
import { GrpcError } from "../../../../grpc/status.ts";
import { LeaseGrantRequest, type LeaseGrantResponse, type TxnResponse } from "../../../../proto/gen/etcdserverpb.ts";
import { Lease } from "../../../../proto/gen/rpc.ts";
import { isCompacted } from "../../../model/etcd-errors.ts";
import type { Profile } from "../../../model/store-traits.ts";
import type { Timing } from "../../../model/timings.ts";
import { compact } from "../../compact.ts";
import { type KvWorkload, UPDATE } from "../../kv.ts";
import { type Connection, Link, type LinkOptions } from "../../link.ts";
import { MissedTurns } from "../../missed-turns.ts";
import { outcomeOf, reasonOf, timedOutcome } from "../../outcomes.ts";
import { leaseName } from "../../values.ts";
import type { Watcher } from "../../watch.ts";
import type { BackoffName } from "./backoff.ts";
import { type Claim, CompactKey } from "./compact-key.ts";
import { ListClient, type ListClientOptions, type ListQuery } from "./list-client.ts";
import { ListTimer } from "./list-timer.ts";
import type { RelistResult } from "./relists.ts";

/** Leases outlast the planned phases by this much, so that no key expires during a preload or a long recovery. */
const LEASE_MARGIN_SECONDS = 24 * 3600;
/** Added to the current revision to get one that no run reaches. */
const FUTURE_REVISIONS = 1_000_000_000;
/** The interval at which Kubernetes requests progress while it waits for its watch cache to catch up with a read. */
const PROGRESS_EVERY_MS = 100;
/** How often the first API server looks whether its lease is full, if the plan has no `listEvery`. */
export const LEASE_CHECK_EVERY_MS = 1000;
const POLL_MS = 20;

/**
 * The settings of the `kubernetes` workload. The operation mix does not touch the run's last key, which stands in for
 * Kubernetes' `compact_rev_key` unless the store has the profile `kubernetes`.
 */
export interface KubernetesPlan {
  /** The number of API servers, assigned to the members round-robin. */
  readonly apiServers: number;
  readonly pageKeys: number;
  /** Default: no periodic lists. */
  readonly listEveryMs?: number | undefined;
  /** Whether `listEveryMs` counts from the start of a list instead of its end. Default: false. */
  readonly paceLists?: boolean | undefined;
  /** For how long an API server retries a watch without a leader before it lists again. Default: forever. */
  readonly relistAfterMs?: number | undefined;
  /** Default: the plan's request timeout. */
  readonly listDeadlineMs?: number | undefined;
  /** Default: the API servers whose relists failed list again together. */
  readonly relistBackoff?: BackoffName | undefined;
  /** Default: false. */
  readonly streamRelists?: boolean | undefined;
  readonly compactEveryMs: number;
  /** The number of the mix's transactional puts that share one lease. The leases outlive the run. */
  readonly keysPerLease: number;
}

/** Whether lists stay in flight when a phase ends. Waiting for a long deadline would leave the store without load. */
export function outlastsPhases({ listDeadlineMs }: KubernetesPlan): boolean {
  return listDeadlineMs !== undefined;
}

/** The next page of a paginated list. `revision` is 0 for the first one. */
interface Page {
  readonly from: string;
  readonly revision: number;
}

/** How a paginated list ended. `compacted` means that its revision no longer exists. */
type PagesResult =
  | { readonly kind: "completed"; readonly revision: number }
  | { readonly kind: "paused"; readonly next: Page }
  | { readonly kind: "compacted" | "failed" };

interface ApiServerOptions extends ListClientOptions {
  readonly plan: KubernetesPlan;
  /** Default: etcd. */
  readonly profile?: Profile | undefined;
  /** The index of this API server. Only the first one grants leases. */
  readonly index: number;
  readonly link: Omit<LinkOptions, "opened">;
  readonly clock: Clock;
  readonly deadlineMs: number;
  readonly plannedMs: number;
  readonly kv: KvWorkload;
  /** Aborted when the run is interrupted. */
  readonly signal: AbortSignal;
  /** A watcher of all keys on the same member, or null if there is none. */
  readonly watcher: Watcher | null;
}

/**
 * A Kubernetes API server as etcd sees it, except for single-object writes, which come from the operation mix. It lists
 * in pages at one revision, lists as a stream, counts, requests watch progress up to a list's revision, and reads
 * compacted and future revisions. API servers compete for each compaction with a transaction on one key.
 */
export class ApiServer {
  readonly #options: ApiServerOptions;
  readonly #link: Link;
  /** Null if the last key stands in for it. */
  readonly #compactKey: CompactKey | null;
  readonly #lists: ListClient;
  readonly #allKeys: ListQuery;
  #periodicLists: Promise<void> = Promise.resolve();
  /** When the next periodic list is due, with `paceLists`. */
  #listDueMs = 0;
  /** The revision at the previous compaction round, which is the target of the next compaction. */
  #nextCompaction = 0;
  #compactionDueMs = Number.NEGATIVE_INFINITY;
  #compacted = 0;
  /** Set while a relist waits for the next phase. */
  #pausedRelist: Page | undefined;
  #relistTimer = new ListTimer();
  readonly #missedLists: MissedTurns;
  #phase = 0;
  #running = false;

  constructor(options: ApiServerOptions) {
    this.#options = options;
    this.#link = new Link(options.link);
    this.#lists = new ListClient(options);
    this.#allKeys = { from: options.keys.text(0), limit: 0, revision: 0, countOnly: false };
    this.#missedLists = new MissedTurns(options.plan.listEveryMs ?? 0);
    this.#compactKey = options.profile === "kubernetes" ? new CompactKey(options) : null;
  }

  /** Runs until `ended` aborts, and resolves when its last request has finished, but see `outlastsPhases`. */
  async run(phase: number, ended: AbortSignal): Promise<void> {
    this.#phase = phase;
    this.#running = !ended.aborted && !this.#options.signal.aborted;
    ended.addEventListener("abort", () => {
      this.#running = false;
    });
    const { plan, index } = this.#options;
    const { listEveryMs } = plan;
    const leaseCheckEveryMs = listEveryMs ?? LEASE_CHECK_EVERY_MS;
    await Promise.all([
      listEveryMs === undefined ? this.#listAtStart() : this.#listPeriodically(listEveryMs),
      this.#compactPeriodically(),
      ...(index === 0 ? [this.#repeat(leaseCheckEveryMs, (connection) => this.#renewLease(connection))] : []),
    ]);
  }

  /** Waits for the periodic list in flight. Call it after the last phase, once no relist has a request in flight. */
  async finish(): Promise<void> {
    this.#relistTimer.abandon(this.#options.recorder);
    await this.#periodicLists;
  }

  /**
   * Lists all keys as the watch cache does. If a compaction overtakes the pages, it lists in one response. The end of a
   * phase pauses it between two pages, and the next call continues there. In both cases the metrics count one list,
   * since the cache waits for all of its requests.
   */
  async relist(): Promise<RelistResult> {
    if (this.#options.signal.aborted) return "paused";
    if (this.#link.connection === null) this.#relistTimer.add(this.#unsent());
    const result = await this.#relist(this.#relistTimer);
    if (result !== "paused") this.#endList("list", this.#relistTimer);
    return result;
  }

  async #relist(timer: ListTimer): Promise<RelistResult> {
    const { connection } = this.#link;
    const start = this.#pausedRelist;
    this.#pausedRelist = undefined;
    if (connection === null) return "failed";
    const listed = await this.#fillCache(connection, () => this.#running, timer, start);
    if (listed.kind === "paused") this.#pausedRelist = listed.next;
    if (listed.kind !== "compacted") return listed.kind;
    if (!this.#running) return "paused";
    return (await this.#lists.range(connection, this.#allKeys, timer)).kind === "ok" ? "completed" : "failed";
  }

  /** The watch cache of Kubernetes 1.37 asks for one stream without a limit, and for pages if the store has none. */
  async #fillCache(
    connection: Connection,
    goesOn: () => boolean,
    timer: ListTimer,
    start?: Page,
  ): Promise<PagesResult> {
    const { streamRelists = false } = this.#options.plan;
    const streamed = streamRelists ? await this.#lists.stream(connection, this.#allKeys, timer) : null;
    if (streamed === null) return await this.#pages(connection, goesOn, timer, start);
    return streamed.kind === "ok" ? { kind: "completed", revision: streamed.revision } : { kind: "failed" };
  }

  #endList(subject: "list" | "list-unpaged", timer: ListTimer): void {
    const { tally, signal, recorder } = this.#options;
    tally.lists++;
    // An interrupt cancels the list, which is no error of the store.
    if (!signal.aborted) timer.end(subject, recorder);
  }

  /** Cancels the lists in flight, so that an interrupt does not wait for their deadline. */
  interrupt(): void {
    this.#running = false;
    this.#lists.cancelAll();
  }

  /** Stands for the restart that an API server needs after a restore. */
  forgetRevisions(): void {
    this.#nextCompaction = 0;
    this.#lists.newest = 0;
    this.#compacted = 0;
    this.#relistTimer = new ListTimer();
    this.#pausedRelist = undefined;
  }

  close(): void {
    this.#running = false;
    this.#link.close();
  }

  async #repeat(everyMs: number, work: (connection: Connection) => Promise<void>, onTurn?: () => void): Promise<void> {
    while (this.#running) {
      onTurn?.();
      const { connection } = this.#link;
      if (connection !== null) await work(connection);
      // If there is no connection yet, retry soon: the first iteration runs before the dial completes.
      await this.#pause(connection === null ? POLL_MS : everyMs);
    }
  }

  #countMissedList(): void {
    const { nowNs, recorder } = this.#options;
    if (!this.#missedLists.isMissed(this.#link.connection !== null, nowNs())) return;
    recorder.timing({ subject: "list", ...this.#unsent() });
    recorder.timing({ subject: "list-unpaged", ...this.#unsent() });
  }

  /** A request that is due now, and has no connection. */
  #unsent(): Omit<Timing, "subject"> {
    const { member, nowNs } = this.#options;
    const atNs = nowNs();
    return { member, startNs: atNs, endNs: atNs, outcome: timedOutcome(null) };
  }

  /** Sleeps for `ms`, or until the phase ends. */
  async #pause(ms: number): Promise<void> {
    const { clock } = this.#options;
    await pollUntil(() => !this.#running, { clock, intervalMs: Math.min(ms, POLL_MS), timeoutMs: ms });
  }

  #wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.#options.clock.after(ms, resolve));
  }

  /**
   * The first list of a run costs faultline the most, because later ones are recorded as their differences. One list
   * in the first phase, which is not measured and waits for it, keeps that cost out of a relist.
   */
  async #listAtStart(): Promise<void> {
    const { index, signal } = this.#options;
    if (index !== 0 || this.#phase !== 0) return;
    while (this.#running && this.#link.connection === null) await this.#pause(POLL_MS);
    const { connection } = this.#link;
    if (connection === null || signal.aborted) return;
    await this.#fillCache(connection, () => !signal.aborted, new ListTimer());
    this.#options.tally.lists++;
  }

  async #listPeriodically(everyMs: number): Promise<void> {
    const { plan, clock, index } = this.#options;
    // The API servers are evenly staggered. With the extra half step, no list is due just as a phase ends, where
    // chance would decide whether it is sent.
    this.#listDueMs = clock.monotonicMs() + ((index + 0.5) * everyMs) / plan.apiServers;
    // If the previous phase's loop is still listing, it continues through this phase, and the new loop ends at once.
    this.#periodicLists = this.#periodicLists.then(() =>
      plan.paceLists === true ? this.#listOnSchedule(everyMs) : this.#listWithPauses(everyMs),
    );
    if (!outlastsPhases(plan)) await this.#periodicLists;
  }

  #listWithPauses(everyMs: number): Promise<void> {
    return this.#repeat(
      everyMs,
      (connection) => this.#list(connection),
      () => this.#countMissedList(),
    );
  }

  async #listOnSchedule(everyMs: number): Promise<void> {
    while (this.#running) {
      const lateMs = this.#options.clock.monotonicMs() - this.#listDueMs;
      if (lateMs < 0) {
        await this.#wait(Math.min(POLL_MS, Math.ceil(-lateMs)));
        continue;
      }
      this.#countMissedList();
      const { connection } = this.#link;
      if (connection === null) {
        // Skip the lists that were missed during an outage. They already count as errors.
        this.#listDueMs += Math.floor(lateMs / everyMs) * everyMs;
        await this.#wait(POLL_MS);
      } else {
        this.#listDueMs += everyMs;
        await this.#list(connection);
      }
    }
  }

  async #list(connection: Connection): Promise<void> {
    const { plan, watcher, signal, recorder } = this.#options;
    // After the load, each further request could take another long deadline.
    const goesOn = (): boolean => (outlastsPhases(plan) ? this.#running : !signal.aborted);
    const paged = new ListTimer();
    const listed = await this.#pages(connection, () => this.#running, paged);
    if (listed.kind === "paused") paged.abandon(recorder);
    else this.#endList("list", paged);
    if (listed.kind === "completed" && watcher !== null) await this.#catchUp(watcher, listed.revision);
    if (!goesOn()) return;
    const unpaged = new ListTimer();
    await this.#lists.streamOrRange(connection, this.#allKeys, unpaged);
    this.#endList("list-unpaged", unpaged);
    if (goesOn()) await this.#lists.range(connection, { ...this.#allKeys, countOnly: true });
    const page = { ...this.#allKeys, limit: plan.pageKeys };
    if (goesOn() && this.#compacted > 1)
      await this.#lists.streamOrRange(connection, { ...page, revision: this.#compacted - 1 });
    if (goesOn() && this.#lists.newest > 0)
      await this.#lists.range(connection, { ...page, revision: this.#lists.newest + FUTURE_REVISIONS });
  }

  /** Lists the keys in pages at the first page's revision, for as long as `goesOn` is true. */
  async #pages(connection: Connection, goesOn: () => boolean, timer: ListTimer, start?: Page): Promise<PagesResult> {
    const limit = this.#options.plan.pageKeys;
    let page = start ?? { from: this.#options.keys.text(0), revision: 0 };
    for (;;) {
      const query = { from: page.from, limit, revision: page.revision, countOnly: false };
      const outcome = await this.#lists.range(connection, query, timer);
      if (outcome.kind !== "ok") return { kind: isCompacted(outcome.reason) ? "compacted" : "failed" };
      const revision = page.revision === 0 ? outcome.revision : page.revision;
      const last = outcome.kvs.at(-1);
      if (!outcome.more || last === undefined) return { kind: "completed", revision };
      page = { from: `${last.key}\0`, revision };
      // Pause between pages, as a real consumer does, so that writes interleave.
      await this.#wait(1);
      if (!goesOn()) return { kind: "paused", next: page };
    }
  }

  /**
   * Requests progress until the watch reaches `revision`, as the API server does for a consistent read from its cache.
   */
  async #catchUp(watcher: Watcher, revision: number): Promise<void> {
    const untilNs = this.#options.nowNs() + this.#options.deadlineMs * 1e6;
    while (this.#running && watcher.open && watcher.seenRevision < revision && this.#options.nowNs() < untilNs) {
      watcher.requestProgress();
      await this.#wait(PROGRESS_EVERY_MS);
    }
  }

  async #compactPeriodically(): Promise<void> {
    const { plan, clock } = this.#options;
    // A round at the start of every phase would overtake the lists that are still in flight.
    const remainingMs = this.#compactionDueMs - clock.monotonicMs();
    if (outlastsPhases(plan) && remainingMs > 0) await this.#pause(remainingMs);
    await this.#repeat(plan.compactEveryMs, async (connection) => {
      await this.#compact(connection);
      this.#compactionDueMs = clock.monotonicMs() + plan.compactEveryMs;
    });
  }

  /**
   * One round of Kubernetes' compactor: the API server that wins the compare-and-swap on `compact_rev_key` compacts to
   * the revision of its previous round.
   */
  async #compact(connection: Connection): Promise<void> {
    const revision = this.#nextCompaction;
    const claim = await (this.#compactKey?.claim(connection, revision) ?? this.#claimLastKey(connection));
    if (claim === null) return;
    this.#nextCompaction = claim.revision;
    if (!claim.won || revision <= this.#compacted) return;
    if (await compact(connection, this.#options.member, revision, this.#options)) this.#compacted = revision;
  }

  /** Like `CompactKey.claim`, on a key that lists and watches cover. */
  async #claimLastKey(connection: Connection): Promise<Claim | null> {
    const { keys, member, nowNs, recorder, kv, deadlineMs } = this.#options;
    const key = keys.count - 1;
    const startNs = nowNs();
    const id = recorder.begin(this.#phase, recorder.firstClientOf(member), UPDATE, key, startNs, startNs);
    const result = await new Promise<TxnResponse | GrpcError>((resolve) => {
      const operation = { kind: UPDATE, key, id, target: "version" } as const;
      kv.transact(connection, operation, { timeoutMs: deadlineMs }, (error, response) =>
        resolve(error ?? (response as TxnResponse)),
      );
    });
    if (result instanceof GrpcError) {
      recorder.fail(id, nowNs(), outcomeOf(result), reasonOf(result));
      return null;
    }
    kv.record(UPDATE, key, id, nowNs(), result);
    return { won: result.succeeded, revision: result.header?.revision ?? 0 };
  }

  /**
   * Grants a new lease once the current one has `keysPerLease` keys. The member chooses the id, as it does for
   * Kubernetes, so only an acknowledged grant can be recorded; no other lease ever gets a key.
   */
  async #renewLease(connection: Connection): Promise<void> {
    const { plan, kv, deadlineMs, plannedMs, recorder, member, nowNs } = this.#options;
    if (kv.lease !== 0n && kv.leased < plan.keysPerLease) return;
    const request = LeaseGrantRequest.create({ ttl: Math.floor(plannedMs / 1000) + LEASE_MARGIN_SECONDS });
    const startNs = nowNs();
    const granted = await new Promise<LeaseGrantResponse | GrpcError>((resolve) => {
      connection.unary(Lease.LeaseGrant, request, { timeoutMs: deadlineMs }, (error, response) =>
        resolve(error ?? (response as LeaseGrantResponse)),
      );
    });
    recorder.timing({ subject: "grant", member, startNs, endNs: nowNs(), outcome: timedOutcome(granted) });
    if (granted instanceof GrpcError) return;
    // kube-apiserver does not read the granted TTL, and relies on the one that it asked for.
    const ttlSeconds = this.#options.profile === "kubernetes" ? Math.max(granted.ttl, request.ttl) : granted.ttl;
    const lease = leaseName(granted.id);
    const outcome = { kind: "ok", ttlSeconds } as const;
    recorder.lease({ type: "lease", lease, action: "grant", member, startNs, endNs: nowNs(), outcome });
    kv.lease = granted.id;
    kv.leased = 0;
  }
}
