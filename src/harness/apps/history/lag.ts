/** Compares one instance's view with the store at every change of either, and measures for how long keys differ. */
import type { Wait } from "../model/calls.ts";
import type { ViewLag } from "../model/checks.ts";
import { displayText } from "./recorder.ts";
import type { StoredKeys, Version } from "./stored-keys.ts";
import { agrees, type PrintedView, type ViewedValue, type ViewListener } from "./view.ts";

/** `perKey` and `unmatched` limit the values that only one side has had so far, and `lags` the results. */
const LAG_LIMITS = { perKey: 5000, unmatched: 200_000, lags: 10_000 };

/** The values of one key that only one side has had, oldest first. */
interface Difference {
  readonly stored: Version[];
  /** The instance may learn of a change before faultline does, so the store may yet turn out to have had these. */
  readonly viewed: { readonly value: ViewedValue; readonly atNs: number; readonly unchangedUntilNs: number }[];
}

/** A change lags until the view shows it or a later one, so a view may skip values. */
export class LagMeter implements ViewListener {
  /** False once a limit was exceeded, or the view could not be read. */
  isComplete = true;
  readonly #view: PrintedView;
  readonly #store: StoredKeys;
  readonly #limits: typeof LAG_LIMITS;
  readonly #differences = new Map<string, Difference>();
  readonly #lags = new Map<number, ViewLag>();
  readonly #waits = new Map<number, Wait>();
  /** The times from each start until the instance first reported its view, while the store had keys. */
  readonly #startups: Wait[] = [];
  #firstChangeNs: number | undefined;
  /** The time of the report, change or end that is being handled. */
  #nowNs = 0;
  /** The lags that reach this time had not ended. */
  #finishedNs = Number.POSITIVE_INFINITY;
  /** Whether the instance has reported its view since its start. */
  #isComparing = false;
  #unmatched = 0;
  #hasStopped = false;

  constructor(view: PrintedView, store: StoredKeys, limits: typeof LAG_LIMITS = LAG_LIMITS) {
    this.#view = view;
    this.#store = store;
    this.#limits = limits;
    view.listener = this;
  }

  /** The lags after the startup, which `view.maxLag` limits. */
  get lags(): readonly ViewLag[] {
    return [...this.#lags.values()].sort((a, b) => a.startNs - b.startNs);
  }

  /** All times in which the view differed. An instance that never loads its view must not seem to have no lag. */
  get waits(): readonly Wait[] {
    return [...this.#startups, ...this.#waits.values()].map(({ startNs, endNs }) =>
      endNs >= this.#finishedNs ? { startNs, endNs, isUnended: true } : { startNs, endNs },
    );
  }

  reported(changed: readonly string[], atNs: number, unchangedUntilNs: number): void {
    this.#nowNs = atNs;
    if (!this.#canCompare()) return;
    if (!this.#isComparing) {
      this.#endStartup(atNs);
      this.#isComparing = true;
      for (const key of this.#store.keys()) this.storeChanged(key, atNs);
    }
    for (const key of changed) if (!this.#hasStopped) this.#viewChanged(key, atNs, unchangedUntilNs);
  }

  /** Call after the store's value of `key` has changed. */
  storeChanged(key: string, atNs: number): void {
    this.#nowNs = atNs;
    this.#firstChangeNs ??= atNs;
    if (!this.#canCompare() || !this.#isComparing) return;
    const value = this.#store.get(key);
    const { stored, viewed } = this.#differenceOf(key);
    const index = viewed.findIndex((version) => agrees(version.value, value));
    const early = viewed[index];
    if (early !== undefined) {
      this.#record(key, "behind", this.#remove(stored), early.unchangedUntilNs, early.atNs);
      this.#remove(viewed, index + 1);
    }
    if (agrees(this.#view.get(key), value)) this.#settle(key, this.#view.knownUntilNs(atNs));
    else if (early === undefined) this.#append(stored, { value, atNs });
  }

  ended(atNs: number): void {
    this.#nowNs = atNs;
    if (this.#canCompare()) {
      if (!this.#isComparing) this.#endStartup(atNs);
      for (const key of this.#differences.keys()) this.#settle(key, this.#view.knownUntilNs(atNs));
    }
    this.#isComparing = false;
  }

  /** Ends the measurement with the run. */
  finish(atNs: number): void {
    const isOpen = this.#differences.size > 0 || !this.#isComparing;
    if (isOpen) this.#finishedNs = atNs;
    this.ended(atNs);
    this.#hasStopped = true;
  }

  /** Keeps the lags up to `atNs`, and measures no more. */
  giveUp(atNs: number): void {
    this.ended(atNs);
    this.isComplete = false;
    this.#hasStopped = true;
  }

  #endStartup(endNs: number): void {
    // After lost output, the comparison begins again without a start.
    if (!this.#view.isRunning || !this.isComplete || this.#firstChangeNs === undefined) return;
    if (this.#startups.length >= this.#limits.lags) this.isComplete = false;
    else this.#startups.push({ startNs: Math.max(this.#view.startedNs, this.#firstChangeNs), endNs });
  }

  #viewChanged(key: string, atNs: number, unchangedUntilNs: number): void {
    const value = this.#view.get(key);
    if (agrees(value, this.#store.get(key))) {
      this.#settle(key, unchangedUntilNs);
      return;
    }
    const { stored, viewed } = this.#differenceOf(key);
    const index = stored.findLastIndex((version) => agrees(value, version.value));
    if (index < 0) this.#append(viewed, { value, atNs, unchangedUntilNs });
    else this.#settle(key, unchangedUntilNs, index + 1);
  }

  /** Records that the view has caught up with the store's oldest `count` values of the key. Default: with all. */
  #settle(key: string, endNs: number, count?: number): void {
    const { stored, viewed } = this.#differenceOf(key);
    this.#record(key, "behind", this.#remove(stored, count), endNs);
    this.#record(key, "diverged", this.#remove(viewed), endNs);
    if (stored.length === 0) this.#differences.delete(key);
  }

  /** Forgets the open differences of a view that has lost an update, since any of them may have ended. */
  #canCompare(): boolean {
    if (!this.#view.isIncomplete) return !this.#hasStopped;
    this.#differences.clear();
    this.#unmatched = 0;
    this.#isComparing = false;
    this.isComplete = false;
    return false;
  }

  #differenceOf(key: string): Difference {
    const difference = this.#differences.get(key) ?? { stored: [], viewed: [] };
    this.#differences.set(key, difference);
    return difference;
  }

  #append<Item extends { readonly atNs: number }>(versions: Item[], version: Item): void {
    versions.push(version);
    this.#unmatched++;
    if (versions.length > this.#limits.perKey || this.#unmatched > this.#limits.unmatched) this.giveUp(version.atNs);
  }

  /** Removes the oldest versions, and returns the time of the first. */
  #remove(versions: { readonly atNs: number }[], count: number = versions.length): number | undefined {
    this.#unmatched -= count;
    return versions.splice(0, count)[0]?.atNs;
  }

  /**
   * The view certainly differed until `endNs`, and was seen to agree at `seenNs`. With a probe, those are not the same.
   * The check takes the first, so that a violation is true. The metric takes the second, so that a probe that fails
   * hides no lag.
   */
  #record(
    key: string,
    state: ViewLag["state"],
    startNs: number | undefined,
    endNs: number,
    seenNs: number = this.#nowNs,
  ): void {
    if (startNs === undefined) return;
    this.#keep(this.#lags, { startNs, endNs }, () => ({ key: displayText(key), state, startNs, endNs }));
    this.#keep(this.#waits, { startNs, endNs: seenNs }, () => ({ startNs, endNs: seenNs }));
  }

  /** Keeps the longest that began in each second, and of too many seconds the longest. */
  #keep<Kept extends Wait>(bySecond: Map<number, Kept>, span: Wait, create: () => Kept): void {
    const second = Math.floor(span.startNs / 1e9);
    const longest = bySecond.get(second);
    if (lengthNs(span) <= (longest === undefined ? 0 : lengthNs(longest))) return;
    bySecond.set(second, create());
    if (bySecond.size <= this.#limits.lags) return;
    const [shortest] = [...bySecond].reduce((a, b) => (lengthNs(a[1]) <= lengthNs(b[1]) ? a : b));
    bySecond.delete(shortest);
  }
}

function lengthNs({ startNs, endNs }: Wait): number {
  return endNs - startNs;
}
