/** What happened outside the history: keys that existed before it, and keys that other clients wrote. */

import { simpleCalls } from "../index/calls.ts";
import { type Fact, forEachFact } from "../index/facts.ts";
import type { IndexedHistory } from "../index/history.ts";
import { BEFORE_HISTORY, type Key, toValue, UNKNOWN, type Value } from "../model/store.ts";
import type { ObservedChanges } from "./observed.ts";

/** Starts the log with the keys that existed before the history, as far as responses reveal them. Returns how many. */
export function addOldKeys(history: IndexedHistory): number {
  const { initialRevision, store, recorded } = history;
  const earliest = new Map<Key, Fact>();
  const oldest = new Map<Key, Fact>();
  const keepEarlier = (facts: Map<Key, Fact>, fact: Fact): void => {
    const known = facts.get(fact.key);
    const isFuller = known?.modRevision === fact.modRevision && known.value === UNKNOWN;
    if (known === undefined || fact.modRevision < known.modRevision || isFuller) facts.set(fact.key, fact);
  };
  forEachFact(history, (fact) => {
    keepEarlier(earliest, fact);
    const created = fact.createRevision === UNKNOWN ? fact.modRevision : fact.createRevision;
    if (fact.kind === "put" && created > 0 && created <= initialRevision) keepEarlier(oldest, fact);
  });
  for (const [key, fact] of earliest)
    if (fact.kind === "absent") oldest.delete(key);
    else if (fact.kind === "delete" && recorded.header.run === "" && !oldest.has(key)) oldest.set(key, fact);
  for (const [key, fact] of oldest) {
    const { createRevision, value, modRevision, version, lease } = fact;
    const isInitial = fact.kind === "put" && modRevision <= initialRevision;
    const state = isInitial
      ? { value, modRevision, version, lease }
      : { value: UNKNOWN, modRevision: UNKNOWN, version: UNKNOWN, lease: null };
    if (fact.kind === "put") key.firstSeen = fact;
    key.changes.push({ key, ...state, createRevision, writer: BEFORE_HISTORY, index: -1 });
  }
  return [...store.loaded].filter(({ changes }) => changes.length > 0).length;
}

/**
 * In a shared store, the keys that got a value in a gap although no request has that value. Each is mapped to whether
 * the history puts it too.
 */
export function keysOfOthers(history: IndexedHistory, observed: ObservedChanges): Map<Key, boolean> {
  const { operations, entries, store } = history;
  const foreign = new Map<Key, Set<Value>>();
  for (const { key, value } of history.isExclusive ? [] : [...observed.pins.values()].flat())
    foreign.set(key, (foreign.get(key) ?? new Set()).add(value));
  const ours = new Set<Key>();
  const put = (key: Key, value: Value): void => {
    ours.add(key);
    foreign.get(key)?.delete(value);
    foreign.get(key)?.delete(UNKNOWN);
  };
  // Any key may have had a put that has been released, and a put with `ignoreValue` repeats a carried value.
  for (const key of history.past === null ? [] : foreign.keys()) {
    ours.add(key);
    for (const { value } of key.changes) put(key, value);
  }
  for (let row = 0; row < operations.length && foreign.size > 0; row++)
    if (!operations.isGet(row) && !operations.isDelete(row))
      put(history.keyOf(operations.key.get(row)), history.valueOf(operations.value.get(row)));
  for (const step of entries.flatMap(({ call }) => (call === null || foreign.size === 0 ? [] : simpleCalls(call))))
    if (step.kind === "put") put(store.key(step.key), toValue(step.value));
  return new Map([...foreign].flatMap(([key, values]) => (values.size > 0 ? [[key, ours.has(key)] as const] : [])));
}
