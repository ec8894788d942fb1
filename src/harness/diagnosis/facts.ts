/** The input of a diagnosis: the few facts of a run's stored records that tell causes apart. */
import { executedCalls, simpleCalls } from "../checks/index/calls.ts";
import { isAcquire } from "../checks/lock.ts";
import { isCompacted, isDenied } from "../model/etcd-errors.ts";
import type { CallRecord, HistoryRecord, OperationRecord, WatchEventRecord } from "../model/history.ts";
import type { Plan } from "../model/plan.ts";
import type { Verdict } from "../model/verdict.ts";
import type { Timeline } from "./timeline.ts";

export interface RunFacts extends Timeline {
  readonly plan: Plan;
  readonly verdict: Pick<Verdict, "checks" | "outcome" | "divergence">;
  /** By crash signature: the innermost functions of the store's own code. */
  readonly frames: ReadonlyMap<string, readonly string[]>;
  readonly requests: RequestFacts;
}

/** The most facts from the history, and from the logs. A trigger beyond them goes unseen, and its bug unnamed. */
export const FACTS_MAX = 200_000;

/**
 * The order of changes within one revision. A rewrite deletes before it puts. `absent` is a delete that found no key,
 * so its revision belongs to an earlier write.
 */
const CHANGE_ORDER = { delete: 0, put: 1, absent: 2 } as const;

interface KeyChange {
  readonly kind: keyof typeof CHANGE_ORDER;
  readonly key: string;
  readonly revision: number;
}

/** Collects the requests of a history that can trigger a known bug. */
export class RequestFacts {
  /** The transactions with a put and a historical read that were rejected for its revision, or had no response. */
  readonly lookBacks: OperationRecord[] = [];
  /** The transactions that may have deleted a key and created it again. */
  readonly rewrites: OperationRecord[] = [];
  /** The revisions that are known to have put a key. */
  readonly putRevisions: Set<number> = new Set();
  /** The revisions that are known to have deleted a key. */
  readonly deleteRevisions: Set<number> = new Set();
  /** By member: when a watcher first requested a progress notification. */
  readonly progressRequestedNs: Map<string, number> = new Map();
  /** The times of the events that lacked their prev_kv, before any event of their watch had one. */
  readonly earlyWithoutPrevKvNs: Set<number> = new Set();
  /** By member: when each waiting Lock or Campaign call lost its connection or was cancelled. */
  readonly abandonedWaitsNs: Map<string, number[]> = new Map();
  /** The denied transactions that both read and write. */
  readonly deniedReadWrites: Pick<CallRecord, "member" | "startNs">[] = [];
  /** Deduplicated, because a response and several watchers can report the same change. */
  readonly #keyChanges = new Map<string, KeyChange>();
  readonly #watchersWithPrevKv = new Set<number>();

  add(record: HistoryRecord): void {
    const count = this.lookBacks.length + this.rewrites.length + this.putRevisions.size + this.deleteRevisions.size;
    if (count + this.earlyWithoutPrevKvNs.size >= FACTS_MAX) return;
    if (record.type === "operation") this.#addOperation(record);
    if (record.type === "call") this.#addCall(record);
    if (record.type === "lock" && isAcquire(record) && record.outcome.kind === "unknown") {
      const timesNs = this.abandonedWaitsNs.get(record.member) ?? [];
      if (timesNs.length < FACTS_MAX) timesNs.push(record.endNs);
      this.abandonedWaitsNs.set(record.member, timesNs);
    }
    if (record.type === "watcher") {
      const { what, watcher, member, atNs } = record;
      if (what === "opened") this.#watchersWithPrevKv.delete(watcher);
      if (what === "progress-requested" && !this.progressRequestedNs.has(member))
        this.progressRequestedNs.set(member, atNs);
    }
    if (record.type === "event") this.#addEvent(record);
  }

  /** The latest revision that deleted the last of the known keys, even to create it again. 0 if none did. */
  emptiedRevision(): number {
    const changes = [...this.#keyChanges.values()].sort(
      (a, b) => a.revision - b.revision || CHANGE_ORDER[a.kind] - CHANGE_ORDER[b.kind],
    );
    const liveKeys = new Set<string>();
    let emptied = 0;
    for (const { kind, key, revision } of changes) {
      if (kind === "put") liveKeys.add(key);
      else if (liveKeys.delete(key) && liveKeys.size === 0) emptied = revision;
    }
    return emptied;
  }

  /** No response has the revision of an expiry, or of a delete whose outcome is unknown. */
  mayHaveDeleted(revision: number): boolean {
    return this.deleteRevisions.has(revision) || !this.putRevisions.has(revision);
  }

  #addCall({ request, outcome, member, startNs }: CallRecord): void {
    if (outcome.kind === "failed" && isDenied(outcome.reason) && request.kind === "txn") {
      const reads = [...request.success, ...request.failure].some(({ kind }) => kind === "range");
      const writes = simpleCalls(request).some(({ kind }) => kind !== "range");
      if (reads && writes && this.deniedReadWrites.length < FACTS_MAX) this.deniedReadWrites.push({ member, startNs });
    }
    if (outcome.kind !== "ok") return;
    for (const [{ kind }, result] of executedCalls(request, outcome.response)) {
      if (kind === "put") this.putRevisions.add(outcome.response.revision);
      if (result?.kind === "delete" && result.deleted > 0) this.deleteRevisions.add(outcome.response.revision);
    }
  }

  #addEvent({ kind, key, revision, anew, previous, version, watcher, atNs }: WatchEventRecord): void {
    // A write that got no response is known only from its watch event.
    this.#addKeyChange({ kind, key, revision });
    if (anew) this.#addKeyChange({ kind: "delete", key, revision });
    if (previous === undefined) return;
    // The creation of a key, whose version is 1, has no prev_kv to lack.
    if (previous !== null) this.#watchersWithPrevKv.add(watcher);
    else if (version !== 1 && !this.#watchersWithPrevKv.has(watcher)) this.earlyWithoutPrevKvNs.add(atNs);
  }

  #followKeys({ request, outcome }: OperationRecord): void {
    if (outcome.kind !== "ok") return;
    const { response } = outcome;
    const change = { key: request.key, revision: response.revision };
    if (response.kind === "delete") this.#addKeyChange({ ...change, kind: response.deleted > 0 ? "delete" : "absent" });
    if (request.kind !== "put") return;
    this.#addKeyChange({ ...change, kind: "put" });
    if (request.form === "rewrite") this.#addKeyChange({ ...change, kind: "delete" });
  }

  #addKeyChange(change: KeyChange): void {
    if (this.#keyChanges.size < FACTS_MAX)
      this.#keyChanges.set(`${change.revision} ${change.kind} ${change.key}`, change);
  }

  #addOperation(record: OperationRecord): void {
    const { request, outcome } = record;
    this.#followKeys(record);
    if (outcome.kind === "ok" && outcome.response.kind === "delete" && outcome.response.deleted > 0)
      this.deleteRevisions.add(outcome.response.revision);
    if (request.kind !== "put") return;
    if (outcome.kind === "ok") {
      if (request.form === "rewrite" && outcome.response.replaced !== 0) this.rewrites.push(record);
      this.putRevisions.add(outcome.response.revision);
    } else if (request.form === "rewrite" && outcome.kind === "unknown") this.rewrites.push(record);
    else if (request.form === "look-back" && (outcome.kind === "unknown" || isCompacted(outcome.reason)))
      this.lookBacks.push(record);
  }
}
