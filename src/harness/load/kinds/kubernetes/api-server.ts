/** Simulates the list, watch-progress and compaction traffic of one Kubernetes API server. */

import type { Clock } from "../../../../env/clock.ts";
import { pollUntil } from "../../../../env/poll.ts";
import { GrpcError, StatusCode } from "../../../../grpc/status.ts";
import {
  LeaseGrantRequest,
  type LeaseGrantResponse,
  RangeRequest,
  type TxnResponse,
} from "../../../../proto/gen/etcdserverpb.ts";
import { Lease } from "../../../../proto/gen/rpc.ts";
import type { Recorder } from "../../../history/recorder.ts";
import { isCompacted } from "../../../model/etcd-errors.ts";
import type { ListRecord } from "../../../model/history.ts";
import type { Profile } from "../../../model/store-traits.ts";
import type { Timing } from "../../../model/timings.ts";
import { compact } from "../../compact.ts";
import type { Keys } from "../../keys.ts";
import { type KvWorkload, UPDATE } from "../../kv.ts";
import { type Connection, Link, type LinkOptions } from "../../link.ts";
import { MissedTurns } from "../../missed-turns.ts";
import { CancelledInFlight, outcomeOf, reasonOf, timedOutcome } from "../../outcomes.ts";
import { leaseName } from "../../values.ts";
import type { Watcher } from "../../watch.ts";
import { type Claim, CompactKey } from "./compact-key.ts";
import {
  type EncodedList,
  type ListDecoder,
  type ListSummary,
  UNDECODED_RANGE,
  UNDECODED_RANGE_STREAM,
} from "./list-decoder.ts";
import { ListTimer } from "./list-timer.ts";
import type { ListedKeys, ListedResponse } from "./listed-keys.ts";
import type { RelistResult } from "./relists.ts";

/** Leases outlast the planned phases by this much, so that no key expires during a preload or a long recovery. */
const LEASE_MARGIN_SECONDS = 24 * 3600;
/** Added to the current revision to get one that no run reaches. */
const FUTURE_REVISIONS = 1_000_000_000;
/** The interval at which Kubernetes requests progress while it waits for its watch cache to catch up with a read. */
const PROGRESS_EVERY_MS = 100;
/** How often the first API server looks whether its lease is full, if the plan has no `listEvery`. */
const LEASE_CHECK_EVERY_MS = 1000;
const POLL_MS = 20;
const decoder = new TextDecoder();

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
  /** For how long an API server retries a watch without a leader before it lists again. Default: forever. */
  readonly relistAfterMs?: number | undefined;
  readonly compactEveryMs: number;
  /** The number of the mix's transactional puts that share one lease. The leases outlive the run. */
  readonly keysPerLease: number;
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

interface ApiServerOptions {
  readonly plan: KubernetesPlan;
  /** Default: etcd. */
  readonly profile?: Profile | undefined;
  /** The index of this API server. Only the first one grants leases. */
  readonly index: number;
  /** The member to which `link` currently leads. */
  readonly member: string;
  readonly link: Omit<LinkOptions, "opened">;
  readonly clock: Clock;
  readonly nowNs: () => number;
  readonly deadlineMs: number;
  readonly plannedMs: number;
  readonly keys: Keys;
  readonly kv: KvWorkload;
  readonly listedKeys: ListedKeys;
  readonly listDecoder: ListDecoder;
  /** Aborted when the run is interrupted. */
  readonly signal: AbortSignal;
  readonly recorder: Recorder;
  /** A watcher of all keys on the same member, or null if there is none. */
  readonly watcher: Watcher | null;
  /** Reports that the member lacks a feature, which is then no longer used. */
  readonly note: (text: string) => void;
  /** Called for each unpaginated list that times out or breaks off. */
  readonly onUnanswered: (member: string) => void;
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
  /** Set once the member has responded that it does not implement RangeStream. */
  #lacksRangeStream = false;
  /** The revision at the previous compaction round, which is the target of the next compaction. */
  #nextCompaction = 0;
  #newest = 0;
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
    this.#missedLists = new MissedTurns(options.plan.listEveryMs ?? 0);
    this.#compactKey = options.profile === "kubernetes" ? new CompactKey(options) : null;
  }

  /** Runs until `ended` aborts, and resolves when its last request has finished. */
  async run(phase: number, ended: AbortSignal): Promise<void> {
    this.#phase = phase;
    this.#running = !ended.aborted;
    ended.addEventListener("abort", () => {
      this.#running = false;
    });
    const { plan, index } = this.#options;
    const { listEveryMs } = plan;
    const leaseCheckEveryMs = listEveryMs ?? LEASE_CHECK_EVERY_MS;
    await Promise.all([
      listEveryMs === undefined
        ? this.#listAtStart()
        : this.#repeat(
            listEveryMs,
            (connection) => this.#list(connection),
            () => this.#countMissedList(),
          ),
      this.#repeat(plan.compactEveryMs, (connection) => this.#compact(connection)),
      ...(index === 0 ? [this.#repeat(leaseCheckEveryMs, (connection) => this.#renewLease(connection))] : []),
    ]);
  }

  /**
   * Lists all keys as the watch cache does: in pages, or in one response if their revision is compacted meanwhile.
   * The end of a phase pauses it between two pages, and the next call continues there.
   */
  async relist(): Promise<RelistResult> {
    if (this.#link.connection === null) this.#relistTimer.add(this.#unsent());
    const result = await this.#relist(this.#relistTimer);
    if (result !== "paused") this.#relistTimer.end("list", this.#options.recorder);
    return result;
  }

  async #relist(timer: ListTimer): Promise<RelistResult> {
    const { connection } = this.#link;
    const start = this.#pausedRelist;
    this.#pausedRelist = undefined;
    if (connection === null) return "failed";
    const listed = await this.#pages(connection, () => this.#running, timer, start);
    if (listed.kind === "paused") this.#pausedRelist = listed.next;
    if (listed.kind !== "compacted") return listed.kind;
    if (!this.#running) return "paused";
    const whole = { from: this.#options.keys.text(0), limit: 0, revision: 0, countOnly: false, stream: false };
    return (await this.#range(connection, whole, timer)).kind === "ok" ? "completed" : "failed";
  }

  /** Stands for the restart that an API server needs after a restore. */
  forgetRevisions(): void {
    this.#nextCompaction = 0;
    this.#newest = 0;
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
    if (connection !== null) await this.#pages(connection, () => !signal.aborted);
  }

  async #list(connection: Connection): Promise<void> {
    const { plan, keys, watcher, recorder } = this.#options;
    const first = keys.text(0);
    const paged = new ListTimer();
    const listed = await this.#pages(connection, () => this.#running, paged);
    if (listed.kind !== "paused") paged.end("list", recorder);
    if (listed.kind === "completed" && watcher !== null) await this.#catchUp(watcher, listed.revision);
    const unpaged = new ListTimer();
    const whole = { from: first, limit: 0, revision: 0, countOnly: false, stream: !this.#lacksRangeStream };
    await this.#range(connection, whole, unpaged);
    unpaged.end("list-unpaged", recorder);
    await this.#range(connection, { from: first, limit: 0, revision: 0, countOnly: true, stream: false });
    const outOfRange = { from: first, limit: plan.pageKeys, countOnly: false, stream: !this.#lacksRangeStream };
    if (this.#compacted > 1) await this.#range(connection, { ...outOfRange, revision: this.#compacted - 1 });
    if (this.#newest > 0)
      await this.#range(connection, { ...outOfRange, revision: this.#newest + FUTURE_REVISIONS, stream: false });
  }

  /** Lists the keys in pages at the first page's revision, for as long as `goesOn` is true. */
  async #pages(connection: Connection, goesOn: () => boolean, timer?: ListTimer, start?: Page): Promise<PagesResult> {
    const limit = this.#options.plan.pageKeys;
    let page = start ?? { from: this.#options.keys.text(0), revision: 0 };
    for (;;) {
      const { from } = page;
      const query = { from, limit, revision: page.revision, countOnly: false, stream: false };
      const outcome = await this.#range(connection, query, timer);
      if (outcome.kind !== "ok") return { kind: isCompacted(outcome.reason) ? "compacted" : "failed" };
      const revision = page.revision === 0 ? outcome.revision : page.revision;
      const last = outcome.kvs.at(-1);
      if (!outcome.more || last === undefined) return { kind: "completed", revision };
      page = { from: `${last.key}\0`, revision };
      if (!goesOn()) return { kind: "paused", next: page };
      // Pause between pages, as a real consumer does, so that writes interleave.
      await this.#wait(1);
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

  async #range(
    connection: Connection,
    query: Omit<ListRecord["request"], "to">,
    timer?: ListTimer,
  ): Promise<ListRecord["outcome"]> {
    const { keys, nowNs, recorder, member, listDecoder, listedKeys } = this.#options;
    const rangeEnd = keys.rangeEnd();
    const request = { ...query, to: decoder.decode(rangeEnd) };
    const startNs = nowNs();
    const message = RangeRequest.create({
      key: new TextEncoder().encode(query.from),
      rangeEnd,
      limit: query.limit,
      revision: query.revision,
      countOnly: query.countOnly,
    });
    const encoded = await (query.stream ? this.#stream(connection, message) : this.#unary(connection, message));
    const endNs = nowNs();
    if (encoded instanceof GrpcError && query.stream && encoded.code === StatusCode.UNIMPLEMENTED) {
      if (!this.#lacksRangeStream)
        this.#options.note(`${member} does not implement RangeStream (new in etcd 3.7); listing with Range instead`);
      this.#lacksRangeStream = true;
      return await this.#range(connection, { ...query, stream: false }, timer);
    }
    if (query.limit === 0 && !query.countOnly && isUnanswered(encoded)) this.#options.onUnanswered(member);
    const outcome = await recorder.list({ type: "list", member, request, startNs, endNs }, async () => {
      const listed: ListedResponse = { kvs: [], sharedKeys: 0 };
      const result =
        encoded instanceof GrpcError ? encoded : await listDecoder.decode(encoded, (kv) => listedKeys.add(listed, kv));
      if (!(result instanceof GrpcError) && result.header !== null)
        recorder.identity(member, result.header, startNs, nowNs());
      return { outcome: listOutcome(result, listed), sharedKeys: listed.sharedKeys };
    });
    timer?.add({ member, startNs, endNs, outcome });
    if (outcome.kind === "ok") this.#newest = Math.max(this.#newest, outcome.revision);
    return outcome;
  }

  #unary(connection: Connection, request: RangeRequest): Promise<EncodedList | GrpcError> {
    return new Promise((resolve) => {
      connection.unary(UNDECODED_RANGE, request, { timeoutMs: this.#options.deadlineMs }, (error, response) =>
        resolve(error ?? { messages: [response as Uint8Array], isStream: false }),
      );
    });
  }

  #stream(connection: Connection, request: RangeRequest): Promise<EncodedList | GrpcError> {
    return new Promise((resolve) => {
      const messages: Uint8Array[] = [];
      const stream = connection.stream(
        UNDECODED_RANGE_STREAM,
        { timeoutMs: this.#options.deadlineMs },
        {
          message: (message) => void messages.push(message),
          closed: (error) => resolve(error ?? { messages, isStream: true }),
        },
      );
      stream.send(request);
      stream.end();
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

/** A request that faultline has cancelled itself does not count. */
function isUnanswered(result: EncodedList | GrpcError): boolean {
  if (!(result instanceof GrpcError) || result instanceof CancelledInFlight) return false;
  return outcomeOf(result) === "unknown" && result.code !== StatusCode.CANCELLED;
}

function listOutcome(result: ListSummary | GrpcError, { kvs }: ListedResponse): ListRecord["outcome"] {
  if (result instanceof GrpcError) return { kind: outcomeOf(result), reason: reasonOf(result) };
  return { kind: "ok", revision: result.header?.revision ?? 0, count: result.count, more: result.more, kvs };
}
