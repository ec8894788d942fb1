/** One watcher of the naive store, which records what faultline's watchers record. */
import type { Prng } from "../../../../src/base/prng.ts";
import { CANCELED_PREFIX, type WatcherRecord } from "../../../../src/harness/model/history.ts";
import { chance } from "./random-calls.ts";
import { eventsOf, type WatchRecord } from "./records.ts";
import type { WatchPlan } from "./script.ts";
import { revisionOf, type Store } from "./store.ts";

export class Watcher {
  readonly #plan: WatchPlan;
  /** The lowest revision at which a watch may start. */
  readonly #lowest: number;
  /** The first revision that the open watch has not passed, or null between two watches. */
  #next: number | null = null;
  /** Where the next watch starts, if that is decided. */
  #start: number | null;
  #response = 0;
  /** Like etcd's `minRev`, this passes only the revisions of events. */
  #needed = 0;

  constructor(plan: WatchPlan, lowest: number, initialRevision: number) {
    this.#plan = plan;
    this.#lowest = lowest;
    this.#start = plan.isFromStart ? initialRevision + 1 : null;
  }

  /** Opens a watch, ends it, or delivers whatever the member has applied, which is `store`. */
  turn(prng: Prng, store: Store, atNs: number): WatchRecord[] {
    const { watcher, member, selects, wantsPrevious, breaks, resumes } = this.#plan;
    const revision = revisionOf(store);
    const common = { watcher, member, atNs };
    const notice = { type: "watcher", ...common, reason: "" } as const;
    const next = this.#next;
    if (next === null) return [{ ...notice, ...this.#open(prng, store) }];
    const end = breaks ? this.#end(prng, store) : [];
    if (end.length > 0) {
      this.#next = null;
      if (resumes) this.#start = Math.max(this.#needed, end[0]?.compactRevision ?? 0);
      return end.map((part) => ({ ...notice, revision: (resumes ? this.#needed : next) - 1, ...part }));
    }
    const records: WatchRecord[] = [];
    const events = eventsOf(store, next, selects);
    for (const [i, { previous, ...event }] of events.entries()) {
      const extra = wantsPrevious ? { previous: event.revision <= store.compacted ? null : previous } : {};
      records.push({ type: "event", ...common, ...event, ...extra, response: this.#response });
      this.#needed = event.revision + 1;
      const following = events[i + 1];
      if (following === undefined || (following.revision > event.revision && chance(prng, 60))) this.#response++;
    }
    if (revision >= next && chance(prng, 35))
      records.push({ ...notice, what: "progress", revision, response: this.#response++ });
    if (breaks && chance(prng, 20)) records.push({ ...notice, what: "progress-requested", revision });
    this.#next = Math.max(next, revision + 1);
    return records;
  }

  #open(prng: Prng, store: Store): Pick<WatcherRecord, "what" | "revision"> & Partial<WatcherRecord> {
    const revision = revisionOf(store);
    const upTo = (highest: number): number => this.#lowest + prng.below(Math.max(1, highest + 1 - this.#lowest));
    if (this.#start === null && this.#plan.prefersDeletes) {
      const deletion = store.revisions.findLastIndex(({ changes }) => changes.some(({ kv }) => kv === null));
      if (deletion >= this.#lowest) this.#start = deletion;
    }
    const fromNow = this.#start === null && chance(prng, 30);
    let next = fromNow ? revision + 1 : Math.max(store.compacted, this.#start ?? upTo(revision + 2));
    if (this.#plan.breaks && this.#start === null && !fromNow && chance(prng, 30)) next = upTo(revision);
    this.#start = null;
    if (next < store.compacted && this.#response > 0 && chance(prng, 70))
      return { what: "refused", revision: next, ...compactedAt(store) };
    this.#next = next;
    this.#needed = next;
    const start = { revision: next, ...(fromNow ? { fromNow } : {}) };
    return { what: "opened", ...start, response: this.#response++, selects: this.#plan.selects };
  }

  /** The records with which the watch ends now, if it does. */
  #end(prng: Prng, store: Store): Pick<WatcherRecord, "what" | "compactRevision">[] {
    if (this.#needed < store.compacted && chance(prng, 70)) return [{ what: "closed", ...compactedAt(store) }];
    if (!chance(prng, 15)) return [];
    return chance(prng, 50) ? [{ what: "cancel-requested" }, { what: "closed" }] : [{ what: "closed" }];
  }
}

function compactedAt({ compacted }: Store): Pick<WatcherRecord, "reason" | "compactRevision"> {
  return { reason: CANCELED_PREFIX, compactRevision: compacted };
}
