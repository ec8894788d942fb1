/** Compares one instance's view with the store at every change of either, and measures for how long keys differ. */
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

/** A change lags until the view shows it or a later one, so a view may skip values. Startup is not measured. */
export class LagMeter implements ViewListener {
  /** False once a limit was exceeded, or the view could not be read. */
  isComplete = true;
  readonly #view: PrintedView;
  readonly #store: StoredKeys;
  readonly #limits: typeof LAG_LIMITS;
  readonly #differences = new Map<string, Difference>();
  /** The longest lag that began in each second. */
  readonly #lags = new Map<number, ViewLag>();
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

  get lags(): readonly ViewLag[] {
    return [...this.#lags.values()].sort((a, b) => a.startNs - b.startNs);
  }

  reported(changed: readonly string[], atNs: number, unchangedUntilNs: number): void {
    if (!this.#canCompare()) return;
    if (!this.#isComparing) {
      this.#isComparing = true;
      for (const key of this.#store.keys()) this.storeChanged(key, atNs);
    }
    for (const key of changed) if (!this.#hasStopped) this.#viewChanged(key, atNs, unchangedUntilNs);
  }

  /** Call after the store's value of `key` has changed. */
  storeChanged(key: string, atNs: number): void {
    if (!this.#canCompare() || !this.#isComparing) return;
    const value = this.#store.get(key);
    const { stored, viewed } = this.#differenceOf(key);
    const index = viewed.findIndex((version) => agrees(version.value, value));
    const early = viewed[index];
    if (early !== undefined) {
      this.#record(key, "behind", this.#remove(stored), early.unchangedUntilNs);
      this.#remove(viewed, index + 1);
    }
    if (agrees(this.#view.get(key), value)) this.#settle(key, this.#view.knownUntilNs(atNs));
    else if (early === undefined) this.#append(stored, { value, atNs });
  }

  ended(atNs: number): void {
    if (this.#canCompare())
      for (const key of this.#differences.keys()) this.#settle(key, this.#view.knownUntilNs(atNs));
    this.#isComparing = false;
  }

  /** Keeps the lags up to `atNs`, and measures no more. */
  giveUp(atNs: number): void {
    this.ended(atNs);
    this.isComplete = false;
    this.#hasStopped = true;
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

  #record(key: string, state: ViewLag["state"], startNs: number | undefined, endNs: number): void {
    if (startNs === undefined || endNs <= startNs) return;
    const second = Math.floor(startNs / 1e9);
    const longest = this.#lags.get(second);
    if (longest !== undefined && lengthNs(longest) >= endNs - startNs) return;
    this.#lags.set(second, { key: displayText(key), state, startNs, endNs });
    if (this.#lags.size <= this.#limits.lags) return;
    const [shortest] = [...this.#lags].reduce((a, b) => (lengthNs(a[1]) <= lengthNs(b[1]) ? a : b));
    this.#lags.delete(shortest);
  }
}

function lengthNs({ startNs, endNs }: ViewLag): number {
  return endNs - startNs;
}
