/**
 * What other clients may have done in a shared store. The model cannot follow the keys that they wrote. It does follow
 * a key that they deleted, because a delete leaves nothing unknown.
 */

import { simpleCalls } from "../index/calls.ts";
import type { Fact } from "../index/facts.ts";
import type { IndexedHistory } from "../index/history.ts";
import { type Key, toValue, UNKNOWN, type Value } from "../model/store.ts";
import type { ObservedChanges } from "./observed.ts";

export class OtherClients {
  /**
   * The keys that got a value in a gap although no request has that value. Each is mapped to whether the history puts
   * it too.
   */
  readonly sharedKeys: ReadonlyMap<Key, boolean>;
  /**
   * Whether their keys may lie in the ranges that the history reads, without a response that shows them. A run of
   * faultline has a prefix of its own, so this holds only for a history without a run.
   */
  readonly mayBeAnywhere: boolean;
  /** The keys that the history puts, if they were needed. */
  readonly #ours = new Set<Key>();
  /** The applications that share a launched store belong to the plan, so only a running cluster has such clients. */
  readonly mayDeleteOurs: boolean;

  constructor(history: IndexedHistory, observed: ObservedChanges) {
    const { operations, entries, store } = history;
    this.mayBeAnywhere = !history.isExclusive && history.recorded.header.run === "";
    const isLaunched = history.recorded.events.some(({ kind, atNs }) => kind === "member-started" && atNs === 0);
    this.mayDeleteOurs = !history.isExclusive && !isLaunched;
    const foreign = new Map<Key, Set<Value>>();
    for (const { key, value } of history.isExclusive ? [] : [...observed.pins.values()].flat())
      foreign.set(key, (foreign.get(key) ?? new Set()).add(value));
    const put = (key: Key, value: Value): void => {
      this.#ours.add(key);
      foreign.get(key)?.delete(value);
      foreign.get(key)?.delete(UNKNOWN);
    };
    if (foreign.size > 0 || this.mayBeAnywhere) {
      // Any key may have had a put that has been released, and a put with `ignoreValue` repeats a carried value.
      for (const key of history.past === null ? [] : foreign.keys()) {
        this.#ours.add(key);
        for (const { value } of key.changes) put(key, value);
      }
      for (let row = 0; row < operations.length; row++)
        if (!operations.isGet(row) && !operations.isDelete(row))
          put(history.keyOf(operations.key.get(row)), history.valueOf(operations.value.get(row)));
      for (const step of entries.flatMap(({ call }) => (call === null ? [] : simpleCalls(call))))
        if (step.kind === "put") put(store.key(step.key), toValue(step.value));
    }
    const shared = [...foreign].filter(([, values]) => values.size > 0);
    this.sharedKeys = new Map(shared.map(([key]) => [key, this.#ours.has(key)]));
  }

  /**
   * The history's own keys that another client would have deleted if it had made the gap with these pins. Empty if it
   * cannot have. Only a watch event pins a delete, so a key that is merely missing is never among them.
   */
  deletableKeys(pins: readonly Fact[]): readonly Key[] {
    const own = pins.filter(({ key }) => !this.sharedKeys.has(key));
    return this.mayDeleteOurs && own.every(({ kind }) => kind === "delete") ? own.map(({ key }) => key) : [];
  }

  /** Whether another client may have written the key. */
  mayOwn(key: Key): boolean {
    if (this.sharedKeys.has(key)) return true;
    return this.mayBeAnywhere && !this.#ours.has(key);
  }
}
