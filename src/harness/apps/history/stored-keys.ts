/** The store's keys under a view's prefix, with enough of their past to tell which changes a view cannot hide. */
import { shortValue } from "./view.ts";

const VERSIONS_MAX = 16;

/** What a key held from `atNs` on. A null value means that it was absent. */
export interface Version {
  readonly value: string | null;
  readonly atNs: number;
}

const NEVER_WRITTEN: Version = { value: null, atNs: Number.NEGATIVE_INFINITY };

export class StoredKeys {
  /** The latest versions of each key, oldest first. Deleted keys stay. */
  readonly #versions = new Map<string, Version[]>();

  /** The number of keys that have ever existed. The caller limits it. */
  get size(): number {
    return this.#versions.size;
  }

  keys(): Iterable<string> {
    return this.#versions.keys();
  }

  /** The key's value as `shortValue` gives it, or null if it is absent. */
  get(key: string): string | null {
    return this.#versions.get(key)?.at(-1)?.value ?? null;
  }

  /** Returns whether the value is another than before. */
  set(key: string, written: string | null, atNs: number): boolean {
    const value = written === null ? null : shortValue(written);
    if (value === this.get(key)) return false;
    const earlier = this.#versions.get(key) ?? [NEVER_WRITTEN];
    this.#versions.set(key, [...earlier, { value, atNs }].slice(-VERSIONS_MAX));
    return true;
  }

  /**
   * Whether a view that had missed the changes between these times would still be wrong: some key changed in them,
   * did not return to its earlier value, and has not changed since. A view without values shows only which keys exist.
   */
  hasLastingChange(fromNs: number, toNs: number, hasValues: boolean): boolean {
    for (const versions of this.#versions.values()) {
      const { atNs: lastNs } = versions.at(-1) as Version;
      if (lastNs <= fromNs || lastNs > toNs) continue;
      // Of a key that changes often, the oldest version that is left stands for the one at `fromNs`.
      const start = Math.max(
        0,
        versions.findLastIndex(({ atNs }) => atNs <= fromNs),
      );
      const [before, ...later] = versions.slice(start).map(({ value }) => (hasValues ? value : value !== null));
      const firstChange = later.findIndex((value) => value !== before);
      if (firstChange >= 0 && later.slice(firstChange).every((value) => value !== before)) return true;
    }
    return false;
  }
}
