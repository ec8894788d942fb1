/** Extracts what the responses and events of a history say about single keys. */
import type { Call, CallResult, RangeCall, RecordedKeyValue, TxnCompare } from "../../model/calls.ts";
import { shownState } from "../model/difference.ts";
import { isFiltered } from "../model/execute.ts";
import { type Key, type KeyState, stateOf, toValue, UNKNOWN } from "../model/store.ts";
import { executedCalls } from "./calls.ts";
import type { IndexedHistory } from "./history.ts";

/**
 * The key was put or deleted at `modRevision`, or absent then, and did not change through `until`. `clear` means that
 * it was deleted if it existed. Fields that the source does not reveal are UNKNOWN. For a delete, `version` is the one
 * before it.
 */
export interface Fact extends KeyState {
  readonly key: Key;
  readonly kind: "put" | "delete" | "clear" | "absent";
  readonly until: number;
  /** The index of the response or event in `IndexedHistory`. */
  readonly source: number;
}

/**
 * The parts of a key's state that a history can leave open one by one. `version` includes the create revision. The
 * key's existence and its mod revision are known whenever anything is.
 */
export const FIELDS = ["value", "version", "lease"] as const;
export type Field = (typeof FIELDS)[number];

const NOTHING: KeyState = { value: UNKNOWN, createRevision: UNKNOWN, modRevision: 0, version: UNKNOWN, lease: null };

const NO_KEYS: ReadonlyMap<Key, unknown> = new Map();

/**
 * Calls `visit` with every fact: first those of requests, then those of watch events. With
 * `revisions`, it may leave out the facts that mention no such revision.
 */
export function forEachFact(
  history: IndexedHistory,
  visit: (fact: Fact) => void,
  revisions?: (revision: number) => boolean,
): void {
  const { operations, events } = history;
  const mentions = (mod: number, create: number = mod): boolean =>
    revisions === undefined || revisions(mod) || revisions(create);
  const reader = new FactReader(history, visit, mentions);
  for (let row = 0; row < operations.length; row++)
    if (
      operations.hasValue(row)
        ? mentions(operations.modRevision.get(row), operations.createRevision.get(row))
        : mentions(operations.condition(row)?.equals ?? 0)
    )
      reader.operation(row);
  for (const [at, { call, result }] of history.entries.entries())
    if (call !== null && result !== null) reader.call(history.operations.length + at, call, result);
  for (let row = 0; row < events.length; row++)
    if (events.hasPrevious(row) || mentions(events.revision.get(row), events.createRevision(row))) reader.event(row);
}

class FactReader {
  readonly #history: IndexedHistory;
  readonly #visit: (fact: Fact) => void;
  /** Whether the facts with these revisions are wanted. */
  readonly #mentions: (mod: number, create?: number) => boolean;
  #source = 0;

  constructor(
    history: IndexedHistory,
    visit: (fact: Fact) => void,
    mentions: (mod: number, create?: number) => boolean,
  ) {
    this.#mentions = mentions;
    this.#history = history;
    this.#visit = visit;
  }

  operation(row: number): void {
    const history = this.#history;
    const { operations } = history;
    if (!operations.isOk(row)) return;
    this.#source = row;
    const key = history.keyOf(operations.key.get(row));
    const revision = operations.revision.get(row);
    if (operations.isGet(row)) {
      this.#state(key, revision, history.stateRead(row));
      return;
    }
    const isWrite = operations.changesStore(row);
    const condition = operations.condition(row);
    const target = condition?.target;
    const equals = condition?.equals ?? UNKNOWN;
    if (equals === 0 || target === "mod-revision") this.#unchangedSince(key, equals, isWrite ? revision - 1 : revision);
    const old = target === "version" ? equals : UNKNOWN;
    if (operations.isDelete(row)) {
      this.#add(
        key,
        isWrite ? "delete" : "absent",
        revision,
        revision,
        old === UNKNOWN ? NOTHING : { ...NOTHING, version: old },
      );
      return;
    }
    const version = operations.recreatesKey(row) ? 1 : old === UNKNOWN ? UNKNOWN : old + 1;
    const value = history.valueOf(operations.value.get(row));
    this.#state(key, revision, {
      value,
      createRevision: UNKNOWN,
      modRevision: revision,
      version,
      lease: operations.lease(row),
    });
  }

  event(row: number): void {
    const history = this.#history;
    const { events } = history;
    this.#source = history.eventIndex(row);
    const [key, revision] = [history.keyOf(events.key.get(row)), events.revision.get(row)];
    if (events.isDelete(row)) this.#add(key, "delete", revision, revision, NOTHING);
    else this.#state(key, revision, history.stateDelivered(row));
    const previous = history.previousDelivered(row);
    if (previous != null && previous.modRevision !== UNKNOWN) this.#state(key, revision - 1, previous);
  }

  call(source: number, call: Call, result: CallResult): void {
    this.#source = source;
    const { store } = this.#history;
    const revision = result.revision ?? 0;
    const before = this.#history.claim(source) === "write" ? revision - 1 : revision;
    if (call.kind === "txn" && result.kind === "txn" && result.succeeded)
      for (const { key, rangeEnd, target, result: operator, operand } of call.compare)
        if (!rangeEnd && operator === "=" && (target === "mod" || operand === 0))
          this.#unchangedSince(store.key(key), operand as number, before);
    // The state in which the request leaves each key that it writes. Later steps do not see the earlier state of these.
    const written = new Map<Key, KeyState | null>();
    for (const [step, own] of executedCalls(call, result)) {
      if (step.kind === "range") {
        // A range at a given revision does not see the request's own writes.
        const skipped = step.revision ? NO_KEYS : written;
        if (own?.kind === "range") this.#range(step, step.revision || before, own.kvs, own.more, skipped);
        continue;
      }
      const previous = own?.kind === "delete" ? own.prevKvs : own?.kind === "put" && own.prevKv ? [own.prevKv] : [];
      if (step.prevKv) this.#range({ ...step, kind: "range" }, before, previous ?? [], false, written);
      if (step.kind === "delete") for (const key of store.keysIn(step)) written.set(key, null);
      else {
        const value = step.ignoreValue ? UNKNOWN : toValue(step.value);
        const lease = step.ignoreLease ? null : (step.lease ?? "");
        written.set(store.key(step.key), { ...NOTHING, modRevision: revision, value, lease });
      }
    }
    for (const [key, state] of written)
      if (state === null && before < revision) this.#add(key, "clear", revision, revision, NOTHING);
      else this.#state(key, revision, state);
  }

  #range(
    call: RangeCall,
    at: number,
    kvs: readonly RecordedKeyValue[],
    more: boolean,
    skipped: ReadonlyMap<Key, unknown>,
  ): void {
    const { store } = this.#history;
    for (const kv of kvs) {
      // A key that was not requested makes the response malformed, and is no evidence.
      if (!this.#mentions(kv.modRevision, kv.createRevision) || (!call.rangeEnd && kv.key !== call.key)) continue;
      const key = store.key(kv.key);
      if (!skipped.has(key)) this.#state(key, at, call.keysOnly ? shownState(kv, true) : stateOf(kv));
    }
    if (more || isFiltered(call) || call.countOnly || !this.#mentions(at)) return;
    const returned = new Set(kvs.map(({ key }) => key));
    for (const key of store.keysIn(call)) if (!returned.has(key.name) && !skipped.has(key)) this.#state(key, at, null);
  }

  #unchangedSince(key: Key, modRevision: number, until: number): void {
    if (until >= Math.max(modRevision, this.#history.initialRevision))
      this.#visit(comparedFact(key, modRevision, until, this.#source));
  }

  #state(key: Key, at: number, state: KeyState | null): void {
    if (state === null) this.#add(key, "absent", at, at, NOTHING);
    else this.#add(key, "put", state.modRevision, at, state);
  }

  #add(key: Key, kind: Fact["kind"], modRevision: number, until: number, state: KeyState): void {
    // The model has no revisions before the initial one, and a state from the future is no evidence.
    if (until < this.#history.initialRevision || modRevision > until) return;
    const { value, version, lease } = state;
    const createRevision = kind === "put" && version === 1 ? modRevision : state.createRevision;
    this.#visit({ key, kind, modRevision, until, value, createRevision, version, lease, source: this.#source });
  }
}

/**
 * What a successful comparison with `mod` at revision `until` shows. A mod revision of 0 means that the key is absent.
 */
export function comparedFact(key: Key, mod: number, until: number, source: number): Fact {
  const kind = mod === 0 ? "absent" : "put";
  return {
    key,
    kind,
    modRevision: mod || until,
    until,
    value: UNKNOWN,
    createRevision: UNKNOWN,
    version: UNKNOWN,
    lease: null,
    source,
  };
}

/** The fact that a key's create revision implies, or null if it implies no other put than the fact's own. */
export function creationOf(fact: Fact): Fact | null {
  const { kind, createRevision, modRevision } = fact;
  if (kind !== "put" || createRevision < 1 || createRevision >= modRevision) return null;
  return { ...fact, modRevision: createRevision, until: createRevision, value: UNKNOWN, version: 1, lease: null };
}

/** The kinds of fact after which a key is absent. Each says more about its revision than the one before. */
const ABSENCES: readonly Fact["kind"][] = ["absent", "clear", "delete"];

/** One fact that says what both say, or null if they contradict each other. A put keeps the source of `a`. */
export function unionOf(a: Fact, b: Fact): Fact | null {
  if ((a.kind === "put") !== (b.kind === "put")) return null;
  if (a.kind !== "put") return ABSENCES.indexOf(b.kind) > ABSENCES.indexOf(a.kind) ? b : a;
  const differs = (one: unknown, other: unknown, unknown: unknown): boolean =>
    one !== other && one !== unknown && other !== unknown;
  if (differs(a.value, b.value, UNKNOWN) || differs(a.version, b.version, UNKNOWN)) return null;
  if (differs(a.createRevision, b.createRevision, UNKNOWN) || differs(a.lease, b.lease, null)) return null;
  return {
    key: a.key,
    kind: a.kind,
    modRevision: a.modRevision,
    until: Math.max(a.until, b.until),
    value: a.value === UNKNOWN ? b.value : a.value,
    createRevision: a.createRevision === UNKNOWN ? b.createRevision : a.createRevision,
    version: a.version === UNKNOWN ? b.version : a.version,
    lease: a.lease ?? b.lease,
    source: a.source,
  };
}

/** Whether the fact gives this field of its key. A key that is absent has no open field. */
export function shows({ kind, value, version, createRevision, lease }: Fact, field: Field): boolean {
  if (kind !== "put") return true;
  if (field === "version") return version !== UNKNOWN && createRevision !== UNKNOWN;
  return field === "value" ? value !== UNKNOWN : lease !== null;
}

/** Whether the fact is the change that a watch event reports, and not its prev_kv or its key's creation. */
export function isEventFact(history: IndexedHistory, { source, modRevision }: Fact): boolean {
  return source >= history.length && modRevision === history.revision(source);
}

/** The fields that decide a comparison, besides the existence and the mod revisions of its keys. */
export function fieldsCompared({ target }: TxnCompare): readonly Field[] {
  return target === "mod" ? [] : [target === "create" ? "version" : target];
}
