/**
 * Keeps account of the writes of unknown outcome across cuts: which are spent, which are archived, and which return.
 */
import type { Call, KeyRange, PutCall } from "../../model/calls.ts";
import { effectsOf } from "../gaps/effects.ts";
import { callOfRecord, type SimpleCall, simpleCalls } from "../index/calls.ts";
import { inRange, type Key, toValue, UNKNOWN } from "../model/store.ts";
import type { Replay } from "../replay/replay.ts";
import {
  type Archive,
  KEY_PARTITIONS,
  keyPartition,
  MULTI_KEY_PARTITION,
  type Spending,
  type UnknownWrite,
} from "./archive.ts";
import type { ArchivedKeys, Settlement } from "./settlement.ts";
import type { WindowHistory } from "./window.ts";

/**
 * How many like writes are recalled beyond the gaps that they may fill. They may explain an error after the log's end.
 */
const SPARE_WRITES = 8;

function callOf({ record }: UnknownWrite): Call {
  return callOfRecord(record).call;
}

/** The puts and deletes of a write, in all its branches. */
export function changingSteps(write: UnknownWrite): SimpleCall[] {
  return simpleCalls(callOf(write)).filter(({ kind }) => kind !== "range");
}

/** The only key that a write can change, or null if there may be several. */
function onlyKeyOf(write: UnknownWrite): string | null {
  const ranges: readonly KeyRange[] = changingSteps(write);
  const only = (ranges[0] as KeyRange).key;
  return ranges.every(({ key, rangeEnd }) => key === only && !rangeEnd) ? only : null;
}

/** Equal for writes that differ only in the values that they put. */
function shapeOf(write: UnknownWrite): string {
  return JSON.stringify(callOf(write), (_, part: Partial<PutCall> | null) =>
    part?.kind === "put" ? { ...part, value: null } : part,
  );
}

export function partitionOf(write: UnknownWrite): number {
  const key = onlyKeyOf(write);
  return key === null ? MULTI_KEY_PARTITION : keyPartition(key);
}

/** Adds what `writes` may change to `archived`. */
export function withKeysOf(writes: readonly UnknownWrite[], archived: ArchivedKeys): ArchivedKeys {
  const single = new Set(archived.single);
  const ranges = [...archived.coupled];
  const undone = new Set(archived.undone);
  const leased = new Set(archived.leased);
  for (const write of writes) {
    for (const step of changingSteps(write)) {
      if (step.kind !== "put") continue;
      if (step.lease || step.ignoreLease) leased.add(step.key);
      if (effectsOf([callOf(write)], step.key).undoes) undone.add(step.key);
    }
    const key = onlyKeyOf(write);
    if (key === null) ranges.push(...changingSteps(write));
    else single.add(key);
  }
  const coupled = new Map(ranges.map(({ key, rangeEnd = "" }) => [JSON.stringify([key, rangeEnd]), { key, rangeEnd }]));
  return { single: [...single], coupled: [...coupled.values()], undone: [...undone], leased: [...leased] };
}

/** The writes that the log contains, each with its revision. */
export function usedWrites({ history, gaps }: Replay, writes: WindowHistory["writes"]): Map<UnknownWrite, number> {
  const used = new Map<UnknownWrite, number>();
  for (const { writers, revisions } of gaps.candidates.requests)
    for (const [at, writer] of writers.slice(0, revisions.length).entries())
      used.set(writes.get(history.entry(writer)?.record ?? writer) as UnknownWrite, revisions[at] as number);
  return used;
}

/** What the responses show of the write that the log has at `revision`. */
export function spendingAt({ history, gaps }: Replay, settlement: Settlement, revision: number): Spending {
  const pins = gaps.observed.pins.get(revision) ?? [];
  const keys = history.store.changesAt(revision).map(({ key }) => key);
  const seen = pins.find(({ value }) => value !== UNKNOWN);
  const byNs = Math.min(gaps.clock.deadlineNs(revision), Number.MAX_SAFE_INTEGER);
  if (seen !== undefined)
    return { byNs, isAnonymous: false, shown: { key: seen.key.name, kind: "put", value: seen.value } };
  const isAnonymous = !keys.some((key) => gaps.candidates.valueSensitive.has(key));
  const put = pins.find(({ kind }) => kind === "put")?.key ?? keys.find((key) => settlement.isCounted(key, revision));
  if (put !== undefined) return { byNs, isAnonymous, shown: { key: put.name, kind: "put" } };
  // The end of a lease deletes a key without any write.
  const isLeased = (key: Key): boolean =>
    gaps.candidates.byKey.get(key)?.some(({ action }) => typeof action === "string") === true;
  const deleted = pins.find(({ key }) => !isLeased(key))?.key;
  return { byNs, isAnonymous, shown: deleted === undefined ? null : { key: deleted.name, kind: "delete" } };
}

/**
 * The archived writes that some log of the whole history may have left for the window of `replay`: those that are not
 * spent, and those whose place another write could have taken. `recent` are the writes that the window has already.
 */
export function recallWrites(archive: Archive, recent: readonly UnknownWrite[], replay: Replay): UnknownWrite[] {
  const recentIds = new Set(recent.map(({ id }) => id));
  const recentByPartition = Map.groupBy(recent, partitionOf);
  const read = (partition: number): UnknownWrite[] => {
    const all = [
      ...archive.read(partition).flatMap(({ write }) => write ?? []),
      ...(recentByPartition.get(partition) ?? []),
    ];
    return [...new Map(all.map((write) => [write.id, write])).values()];
  };
  const multiKey = read(MULTI_KEY_PARTITION);
  const multiKeyRivals = new Rivals(multiKey);
  const leftMultiKey = new Set(multiKey.filter((write) => multiKeyRivals.mayBeLeft(write)));
  const isUseful = usefulIn(replay);
  const wanted = (writes: readonly UnknownWrite[]): UnknownWrite[] =>
    writes.filter((write) => !recentIds.has(write.id) && isUseful(write));
  const recalled: UnknownWrite[][] = [];
  const shownIn = Map.groupBy(multiKey, ({ spent }) => keyPartition(spent?.shown?.key ?? ""));
  for (let partition = 0; partition < KEY_PARTITIONS; partition++) {
    const writes = read(partition);
    if (writes.length === 0) continue;
    const rivals = new Rivals(writes);
    for (const write of shownIn.get(partition) ?? []) if (rivals.mayBeLeft(write)) leftMultiKey.add(write);
    recalled.push(wanted(writes.filter((write) => rivals.mayBeLeft(write) || multiKeyRivals.mayBeLeft(write))));
  }
  return [...recalled.flat(), ...wanted([...leftMultiKey])];
}

interface Rival {
  readonly step: SimpleCall;
  /** Its whole request. Equal requests are no rivals, since it makes no difference which of them is left. */
  readonly request: string;
}

/** The writes that might have made the change for which the released log has another. */
class Rivals {
  /** By key; null for ranges. */
  readonly #byKey: ReadonlyMap<string | null, readonly Rival[]>;

  constructor(writes: readonly UnknownWrite[]) {
    const all = writes.flatMap((write) =>
      changingSteps(write).map((step) => ({ step, request: JSON.stringify(callOf(write)) })),
    );
    this.#byKey = Map.groupBy(all, ({ step }) => (step.kind === "delete" && step.rangeEnd ? null : step.key));
  }

  mayBeLeft(write: UnknownWrite): boolean {
    const shown = write.spent?.shown;
    if (shown == null) return true;
    const own = JSON.stringify(callOf(write));
    const isRival = ({ step, request }: Rival): boolean => {
      if (step.kind !== shown.kind || !inRange(shown.key, step) || request === own) return false;
      return (
        step.kind !== "put" ||
        shown.value === undefined ||
        step.ignoreValue === true ||
        toValue(step.value) === shown.value
      );
    };
    return [shown.key, null].some((key) => this.#byKey.get(key)?.some(isRival));
  }
}

/** Returns a filter that bounds a recall: of writes that the window cannot tell apart, it passes as many as can fit. */
function usefulIn({ history, gaps }: Replay): (write: UnknownWrite) => boolean {
  const { store, initialRevision } = history;
  const pins = Map.groupBy([...gaps.observed.pins.values()].flat(), ({ key }) => key.name);
  const sensitive = new Set(Array.from(gaps.candidates.valueSensitive, ({ name }) => name));
  const open = gaps.known.openBetween(initialRevision, gaps.clock.lastRevision);
  const taken = new Map<string, number>();
  return (write) => {
    const { record, spent } = write;
    if (record.type === "call") return true;
    const { request } = record;
    const own = pins.get(request.key) ?? [];
    const isSeen = request.kind === "put" && own.some(({ value }) => value === toValue(request.value));
    if (isSeen || sensitive.has(request.key)) return true;
    // A key never returns to a mod revision that it has left.
    const required = request.condition?.target === "mod-revision" ? request.condition.equals : 0;
    if (
      required > 0 &&
      required <= initialRevision &&
      store.key(request.key).at(initialRevision)?.modRevision !== required
    )
      return false;
    const name = `${spent === undefined} ${shapeOf(write)}`;
    const count = taken.get(name) ?? 0;
    taken.set(name, count + 1);
    return count < open + own.length + SPARE_WRITES;
  };
}

/**
 * Frees each spent write that the log of `replay` uses, if another of `writes` can take its place in the released log.
 */
export function tradePlaces(
  writes: readonly UnknownWrite[],
  used: ReadonlyMap<UnknownWrite, number>,
  { gaps }: Replay,
): UnknownWrite[] {
  const isSeen = (write: UnknownWrite): boolean =>
    gaps.observed.pins.get(used.get(write) ?? 0)?.some(({ value }) => value !== UNKNOWN) === true;
  const substitutes = Map.groupBy(
    writes.filter((write) => write.spent === undefined && !isSeen(write)),
    shapeOf,
  );
  const traded = new Map<UnknownWrite, Spending | undefined>();
  const needed = writes.filter((write) => write.spent?.isAnonymous && used.has(write));
  for (const write of needed.sort((a, b) => Number(isSeen(b)) - Number(isSeen(a)) || a.id - b.id)) {
    const spent = write.spent as Spending;
    const substitute = substitutes
      .get(shapeOf(write))
      ?.find((other) => !traded.has(other) && other.record.startNs <= spent.byNs);
    if (substitute !== undefined) traded.set(write, undefined).set(substitute, spent);
  }
  return writes.map((write) => (traded.has(write) ? { ...write, spent: traded.get(write) } : write));
}
