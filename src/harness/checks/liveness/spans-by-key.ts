/** Collects the periods in which each of several conditions held, from their states in order of time. */
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";

export class SpansByKey<Key> {
  readonly #closed = new Map<Key, Span[]>();
  readonly #openSinceNs = new Map<Key, number>();

  /** The periods of each key in any of the collections. */
  static union<Key>(...all: readonly SpansByKey<Key>[]): ReadonlyMap<Key, SpanSet> {
    const keys = new Set(all.flatMap((one) => [...one.#closed.keys(), ...one.#openSinceNs.keys()]));
    return new Map([...keys].map((key) => [key, new SpanSet(all.flatMap((one) => one.spansOf(key)))]));
  }

  get isAnyOpen(): boolean {
    return this.#openSinceNs.size > 0;
  }

  isOpen(key: Key): boolean {
    return this.#openSinceNs.has(key);
  }

  /** Records whether the condition holds from `atNs` on. */
  set(key: Key, holds: boolean, atNs: number): void {
    const startNs = this.#openSinceNs.get(key);
    if (holds) this.#openSinceNs.set(key, startNs ?? atNs);
    else if (startNs !== undefined) {
      this.#openSinceNs.delete(key);
      this.add(key, { startNs, endNs: atNs });
    }
  }

  /** Records that exactly these conditions hold from `atNs` on. The periods of the others end `lingerNs` later. */
  setAll(keys: readonly Key[], atNs: number, lingerNs = 0): void {
    for (const key of this.#openSinceNs.keys()) if (!keys.includes(key)) this.set(key, false, atNs + lingerNs);
    for (const key of keys) this.set(key, true, atNs);
  }

  add(key: Key, span: Span): void {
    const spans = this.#closed.get(key) ?? [];
    this.#closed.set(key, spans);
    spans.push(span);
  }

  /** A period that is still open never ends. */
  spansOf(key: Key): readonly Span[] {
    const startNs = this.#openSinceNs.get(key);
    const closed = this.#closed.get(key) ?? [];
    return startNs === undefined ? closed : [...closed, { startNs, endNs: Number.POSITIVE_INFINITY }];
  }
}
