/** Follows the store's keys under a view's prefix, makes the plan's writes there, and compares the views with them. */
import type { Etcd } from "../../../client/app/etcd.ts";
import { pause, pollUntil } from "../../../env/poll.ts";
import { formatCount } from "../../model/format.ts";
import { LagMeter } from "../history/lag.ts";
import { APP_LIMITS } from "../history/recorder.ts";
import { StoredKeys } from "../history/stored-keys.ts";
import { type Listing, type PrintedView, shortValue } from "../history/view.ts";
import { faultEffects, faultTimes } from "../metrics/holds.ts";
import type { MeasuredViews } from "../metrics/summary.ts";
import { instanceNames } from "../model/app.ts";
import { recordsOfKind, type View, type ViewChanges, type Writes } from "../model/checks.ts";
import type { AppContext } from "./context.ts";
import { type KeyChange, StoreFollower } from "./follower.ts";
import { pollRecords } from "./poll.ts";

const POLL_MS = 100;
/** Leaves room in a view for the application's own keys. */
const WRITES_MAX = APP_LIMITS.viewKeys / 2;
/** The next write waits no longer for this one, which may have gone to a faulted member. */
const WRITE_PATIENCE_MS = 200;
/** Changes that are closer together count as one period of changes. */
const CHANGES_GAP_NS = 500e6;
/** Beyond this number, the last period is prolonged. */
const CHANGE_PERIODS_MAX = 50_000;
/** Deleted keys count too. */
const FOLLOWED_KEYS_MAX = 2 * APP_LIMITS.viewKeys;

interface Comparison {
  readonly startNs: number;
  /** The store's keys at the start and at the end. */
  readonly first: Listing;
  readonly last: Listing;
  /** By instance, the keys that never agreed with the store. */
  readonly pending: ReadonlyMap<string, readonly string[]>;
  readonly haveAllAgreed: boolean;
  /** By instance, the changes of the store that this comparison puts to the test. */
  readonly changes: ReadonlyMap<string, ViewChanges>;
}

/** Its requests end with the context's signal, and its watch when the client closes. */
export class ViewObserver {
  readonly #context: AppContext;
  readonly #settings: View;
  readonly #etcd: Etcd;
  readonly #members: readonly Etcd[];
  readonly #changes: { readonly startNs: number; endNs: number }[] = [];
  readonly #store = new StoredKeys();
  readonly #meters = new Map<string, LagMeter>();
  readonly #loadEnded = new AbortController();
  /** Null unless the store's keys are being followed. */
  #follower: StoreFollower | null = null;
  #writing: Promise<void> | undefined;
  #writes = 0;
  /** Aborted from the loss of the cluster until it has been restored. */
  #serving = new AbortController();
  #hasWriteFailed = false;

  constructor(context: AppContext, settings: View, etcd: Etcd, members: readonly Etcd[]) {
    this.#context = context;
    this.#settings = settings;
    this.#etcd = etcd;
    this.#members = members;
    for (const instance of instanceNames(context.app))
      this.#meters.set(instance, new LagMeter(context.recorder.viewOf(instance), this.#store));
  }

  /** Complete after `finish`. */
  get measured(): MeasuredViews {
    const instances = [...this.#meters].map(
      ([name, { waits, isComplete }]) => [name, { lags: waits, isComplete }] as const,
    );
    return { changes: this.#changes, instances: new Map(instances) };
  }

  /** Call before the instances start. Never rejects: the records say if the keys could not be followed. */
  async follow(): Promise<void> {
    const { recorder } = this.#context;
    const follower = new StoreFollower({
      changed: (changes) => recorder.inOrder((atNs) => this.#apply(changes, atNs)),
      listed: (mirror) => {
        // The mirror goes on changing.
        const listed = new Map(mirror);
        recorder.inOrder((atNs) => {
          const keys = new Set([...this.#store.keys(), ...listed.keys()]);
          const changes = [...keys].map((key) => ({ key, value: listed.get(key) ?? null }));
          this.#apply(changes, atNs);
        });
      },
      failed: (reason) => this.#stopFollowing(reason),
    });
    this.#follower = follower;
    await follower.start(this.#members, this.#settings.prefix, this.#context.signal);
  }

  clusterLost(): void {
    this.#follower?.close();
    this.#follower = null;
    this.#serving.abort();
  }

  /** What the restore has undone counts as a change of the store, which the views must follow. */
  async clusterRestored(): Promise<void> {
    await this.follow();
    this.#serving = new AbortController();
  }

  /** Makes the plan's `writes`, if any, until `finish`. */
  startWriting(): void {
    const { writes } = this.#settings;
    if (writes !== undefined) this.#writing = this.#keepWriting(writes);
  }

  /** After the load: compares the views with the store, and records the results. */
  async finish(): Promise<void> {
    const { recorder, signal } = this.#context;
    const { writes } = this.#settings;
    this.#loadEnded.abort();
    await this.#writing;
    try {
      let comparison = await this.#compare();
      // An instance may have caught up by listing the keys. Only a later change shows that it still follows them.
      if (comparison.haveAllAgreed && writes !== undefined) {
        await this.#write(writes);
        comparison = await this.#compare();
      }
      if (!signal.aborted) for (const [instance, view] of recorder.views) this.#record(instance, view, comparison);
    } catch (error) {
      const reason = `could not be compared with the store: ${(error as Error).message}`;
      for (const instance of recorder.views.keys()) recorder.add({ kind: "not-compared", instance, reason });
    }
    recorder.inOrder((atNs) => {
      for (const meter of this.#meters.values()) meter.finish(atNs);
    });
    await recorder.caughtUp();
    for (const [instance, { lags, isComplete }] of this.#meters)
      recorder.add({ kind: "lag-measured", instance, lags, isComplete });
  }

  #apply(changes: readonly KeyChange[], atNs: number): void {
    for (const { key, value } of changes) {
      if (!this.#store.set(key, value, atNs)) continue;
      for (const meter of this.#meters.values()) meter.storeChanged(key, atNs);
      this.#noteChange(atNs);
    }
    if (this.#follower !== null && this.#store.size > FOLLOWED_KEYS_MAX)
      this.#stopFollowing(`there have been more than ${formatCount(FOLLOWED_KEYS_MAX)}`);
  }

  #noteChange(atNs: number): void {
    const last = this.#changes.at(-1);
    const isFull = this.#changes.length >= CHANGE_PERIODS_MAX;
    if (last !== undefined && (isFull || atNs - last.endNs < CHANGES_GAP_NS)) last.endNs = atNs + 1;
    else this.#changes.push({ startNs: atNs, endNs: atNs + 1 });
  }

  #stopFollowing(reason: string): void {
    const { app, recorder, journal, signal } = this.#context;
    this.#follower?.close();
    this.#follower = null;
    recorder.inOrder((atNs) => {
      for (const meter of this.#meters.values()) meter.giveUp(atNs);
    });
    if (!signal.aborted) journal.note(`stopped following the keys in the view of ${app.name}: ${reason}`);
  }

  async #keepWriting(writes: Writes): Promise<void> {
    const ended = AbortSignal.any([this.#loadEnded.signal, this.#context.signal]);
    const { clock } = this.#context;
    // The client's timeout limits their number.
    const inFlight = new Set<Promise<void>>();
    while (!ended.aborted && this.#writes < WRITES_MAX) {
      const done = new AbortController();
      const write = this.#write(writes).then(() => {
        inFlight.delete(write);
        done.abort();
      });
      inFlight.add(write);
      await pause(clock, WRITE_PATIENCE_MS, done.signal);
      if (!ended.aborted) await pause(clock, writes.everyMs, ended);
    }
    await Promise.all(inFlight);
  }

  /** A write may fail under a fault. That is harmless, because only changes that were seen in the store count. */
  async #write({ key, value, deletes }: Writes): Promise<void> {
    const { app, journal } = this.#context;
    if (this.#serving.signal.aborted) return;
    const signal = AbortSignal.any([this.#context.signal, this.#serving.signal]);
    const number = ++this.#writes;
    try {
      await this.#etcd.put(numbered(key, number), numbered(value, number), { signal });
      // This deletes the odd keys, oldest first. The even ones stay as evidence of a missed put.
      if (deletes && number % 4 === 0) await this.#etcd.delete(numbered(key, number / 2 - 1), { signal });
    } catch (error) {
      if (!this.#hasWriteFailed && !signal.aborted)
        journal.note(`a write for the view of ${app.name} failed: ${(error as Error).message}`);
      this.#hasWriteFailed = true;
    }
  }

  /**
   * The instances keep running and may keep writing, so a view need not equal the store at any one moment. A key is
   * right if it agrees with the store in any comparison.
   */
  async #compare(): Promise<Comparison> {
    const { recorder, journal, clock, signal } = this.#context;
    const polling = { clock, intervalMs: POLL_MS, timeoutMs: this.#settings.withinMs, signal };
    const first = await this.#list();
    const revision = [...first.values()].reduce((latest, { modRevision }) => Math.max(latest, modRevision), 0);
    await pollUntil(() => this.#follower === null || this.#follower.revision >= revision, polling);
    await recorder.caughtUp();
    const changes = new Map([...this.#meters.keys()].map((instance) => [instance, this.#changesFor(instance)]));
    const startNs = journal.nowNs();
    const pending = new Map<string, readonly string[]>();
    let last = first;
    const haveAgreed = async (): Promise<boolean> => {
      if (recorder.hasTimedOut("view")) return true;
      last = await this.#list();
      for (const [instance, view] of recorder.views)
        if (view.knownUntilNs(journal.nowNs()) >= startNs)
          pending.set(instance, view.differing(last, pending.get(instance)));
      return recorder.views.size > 0 && [...recorder.views.keys()].every((name) => pending.get(name)?.length === 0);
    };
    const haveAllAgreed = await pollRecords(recorder, haveAgreed, polling);
    return { startNs, first, last, pending, changes, haveAllAgreed };
  }

  #changesFor(instance: string): ViewChanges {
    const { recorder, journal } = this.#context;
    const { hasValues, reportedNs } = recorder.viewOf(instance);
    const hasChanged = (fromNs: number, toNs = Number.POSITIVE_INFINITY): boolean =>
      this.#follower !== null && this.#store.hasLastingChange(fromNs, toNs, hasValues);
    const compactions = recordsOfKind(recorder.records, "watch-compacted");
    const faults = faultTimes(journal.events);
    // While TCP may be silent, a watch may or may not get a change, so that counts as neither during nor after a fault.
    const effectEndsNs = faultEffects(journal.events).map(({ endNs }) => endNs);
    const cuts = faults.flatMap(({ name, members, startNs, endNs }, index) => {
      if (!members.includes(instance)) return [];
      // A watch that resumes at the compaction still gets the changes after it.
      const missedUntilNs = compactions.find(({ fault }) => fault === name)?.atNs ?? endNs;
      const after = hasChanged(effectEndsNs[index] as number);
      return { fault: name, during: hasChanged(startNs, missedUntilNs), after };
    });
    return {
      cuts,
      afterAll: reportedNs !== null && hasChanged(Math.max(reportedNs, ...effectEndsNs)),
    };
  }

  #record(instance: string, view: PrintedView, { startNs, first, last, pending, changes }: Comparison): void {
    const { recorder } = this.#context;
    const keys = pending.get(instance) ?? [];
    const stale = keys.filter((key) => first.get(key)?.modRevision === last.get(key)?.modRevision);
    const reason = this.#whyNotCompared(view, startNs, stale.length > 0);
    if (reason !== null) {
      recorder.add({ kind: "not-compared", instance, reason });
      return;
    }
    recorder.add({
      kind: "compared",
      instance,
      startNs,
      keys: last.size,
      stale: stale.length,
      moving: keys.length - stale.length,
      differences: view.differences(last, stale),
      changes: changes.get(instance) as ViewChanges,
    });
  }

  #whyNotCompared(view: PrintedView, startNs: number, isStale: boolean): string | null {
    const { prefix, withinMs } = this.#settings;
    if (this.#context.recorder.hasTimedOut("view")) return "was not compared, because a pattern of `view` timed out";
    if (view.isIncomplete)
      return "printed output that exceeded the limits or could not be read, such as an object as a value";
    // An early answer does not show that the view stayed wrong.
    if (view.knownUntilNs(this.#context.journal.nowNs()) < startNs + (isStale ? withinMs * 0.5e6 : 0))
      return "answered no probe at the end";
    if (!view.hasReported) {
      const hint = view.hintFor("missing");
      return `printed no key under ${prefix} in a line that matches \`view\`${hint === undefined ? "" : ` (${hint})`}`;
    }
    return isStale && view.startedNs > startNs ? "restarted during the comparison" : null;
  }

  async #list(): Promise<Listing> {
    const { viewKeys } = APP_LIMITS;
    const { prefix } = this.#settings;
    const entries = await this.#etcd.list(prefix, { limit: viewKeys + 1, signal: this.#context.signal });
    if (entries.length > viewKeys) throw new Error(`it has more than ${formatCount(viewKeys)} keys under ${prefix}`);
    return new Map(entries.map(({ key, value, modRevision }) => [key, { value: shortValue(value), modRevision }]));
  }
}

function numbered(template: string, number: number): string {
  return template.replaceAll("{n}", String(number));
}
