/** Simulates the watchers of a correct store. */
import type { Prng } from "../../../src/base/prng.ts";
import type { WatchEventRecord, WatcherRecord, WatchSelection } from "../../../src/harness/model/history.ts";
import type { Shape, Simulated } from "./simulated.ts";
import type { Change, SimulatedStore } from "./simulated-store.ts";

const MS = 1e6;

/**
 * Generates the watchers' records. All events up to revision `sure` are delivered; later ones may still be in flight at
 * the end. The first watcher sees every change in one session. The others start anywhere, filter by key or event type,
 * and sometimes lose their stream and resume.
 */
export function watch(
  prng: Prng,
  store: SimulatedStore,
  shape: Shape,
  sure: number,
): Pick<Simulated, "watchers" | "watchEvents"> {
  const all = Array.from({ length: shape.watchers }, (_, i) => new SimulatedWatcher(prng, store, shape, i));
  for (const watcher of all) watcher.run(sure);
  return {
    watchers: all.flatMap(({ watchers }) => watchers),
    watchEvents: all.flatMap(({ watchEvents }) => watchEvents),
  };
}

class SimulatedWatcher {
  readonly watchers: WatcherRecord[] = [];
  readonly watchEvents: WatchEventRecord[] = [];
  readonly #prng: Prng;
  readonly #store: SimulatedStore;
  readonly #who: { readonly watcher: number; readonly member: string };
  readonly #selects: WatchSelection;
  #atNs = 0;
  #responses = 0;
  /** The first revision not delivered yet; `#place` is the index of the first change from there on. */
  #next: number;
  #place = 0;

  constructor(prng: Prng, store: SimulatedStore, shape: Shape, watcher: number) {
    this.#prng = prng;
    this.#store = store;
    this.#who = { watcher, member: `n${(watcher % shape.members) + 1}` };
    this.#next = store.initialRevision + 1;
    const middle = `k${shape.keys >> 1}`;
    const kinds = prng.pick(["puts", "deletes"] as const);
    const selections = [
      { from: "", to: null },
      { from: middle, to: null },
      { from: "", to: middle, kinds },
    ] as const;
    this.#selects = { kinds: "all", ...(selections[watcher % 3] as (typeof selections)[number]) };
  }

  run(sure: number): void {
    const { changes } = this.#store;
    const isFirst = this.#who.watcher === 0;
    if (!isFirst && changes.length > 0) {
      this.#atNs = this.#prng.pick(changes).atNs;
      this.#next += this.#prng.below(this.#store.revisionAt(this.#atNs) - this.#store.initialRevision + 1);
    }
    this.#open(isFirst);
    for (let change = changes[this.#place]; change !== undefined; change = changes[this.#place]) {
      if (change.revision > sure && this.#prng.below(3) === 0) break;
      this.#atNs = Math.max(this.#atNs + 1, change.atNs + this.#prng.below(MS));
      this.#send();
      if (this.#prng.below(10) === 0) this.#record("progress", this.#next - 1);
      // Reconnect a few times per run.
      if (isFirst || this.#prng.below(10 + (changes.length >> 2)) > 0) continue;
      this.#record("closed", this.#next - 1);
      this.#atNs += 1 + this.#prng.below(5 * MS);
      this.#open(false);
    }
    this.#record("closed", this.#next - 1);
  }

  /** Opens a watch at `#next`, or at the compact revision if that is later. */
  #open(isFirst: boolean): void {
    const { compactions, changes } = this.#store;
    const compacted = isFirst ? undefined : compactions.findLast(({ atNs }) => atNs <= this.#atNs);
    this.#next = Math.max(this.#next, compacted?.revision ?? 0);
    while ((changes[this.#place]?.revision ?? this.#next) < this.#next) this.#place++;
    this.#responses = 0;
    this.#record("opened", this.#next);
  }

  /** Sends one response: the next change, often batched with others that have already happened. */
  #send(): void {
    const { changes } = this.#store;
    const response = this.#responses++;
    do {
      const change = changes[this.#place++] as Change;
      this.#next = change.revision + 1;
      const shown = change.anew && this.#selects.kinds === "deletes" ? { ...change, kv: null, anew: false } : change;
      if (this.#isSelected(shown)) this.watchEvents.push(this.#event(shown, response));
    } while ((changes[this.#place]?.atNs ?? Number.POSITIVE_INFINITY) <= this.#atNs && this.#prng.below(2) === 0);
  }

  #event({ key, revision, kv, before, anew }: Change, response: number): WatchEventRecord {
    const { value = "", version = 0, createRevision = 0 } = kv ?? {};
    const kind = kv === null ? "delete" : "put";
    const what = { kind, key, value, revision, version, createRevision, response } as const;
    // A watcher that filters out deletes receives only the put, as a creation without a prev_kv.
    const isWhole = anew && this.#selects.kinds === "all";
    const recreated = isWhole ? ({ anew: true } as const) : {};
    const event = { type: "event", ...this.#who, atNs: this.#atNs, ...what, ...recreated } as const;
    if (anew && !isWhole) return this.#who.watcher % 2 === 0 ? event : { ...event, previous: null };
    // Odd watchers request prev_kv. It is sometimes missing, as after a compaction.
    return this.#who.watcher % 2 === 0 ? event : { ...event, previous: this.#prng.below(10) === 0 ? null : before };
  }

  #record(what: WatcherRecord["what"], revision: number): void {
    const record = { type: "watcher", ...this.#who, atNs: this.#atNs, what, revision, reason: "" } as const;
    const selects = what === "opened" ? { selects: this.#selects } : {};
    this.watchers.push(what === "closed" ? record : { ...record, response: this.#responses++, ...selects });
  }

  #isSelected({ key, kv }: Change): boolean {
    const { from, to, kinds } = this.#selects;
    return (
      key >= from && (to === null || key < to) && (kinds === "all" || kinds === (kv === null ? "deletes" : "puts"))
    );
  }
}
