/**
 * The reference model's part of an epoch: it checks a window, and cuts it. docs/internals/checker.md has the argument.
 */
import { Analysis, type AnalysisOptions, type Comparison, type Totals } from "../analysis.ts";
import { withinTraits } from "../deviations.ts";
import type { IndexedHistory } from "../index/history.ts";
import type { Past } from "../index/past.ts";
import { Anomalies } from "../replay/anomalies.ts";
import type { Anomaly } from "../replay/anomaly.ts";
import {
  type Archive,
  type ArchiveEntry,
  type ArchiveSizes,
  archiveBefore,
  leasePartition,
  type UnknownWrite,
} from "./archive.ts";
import { type Attempt, compareWindow } from "./attempts.ts";
import { Cut } from "./cut.ts";
import type { EpochTimes } from "./epoch.ts";
import { noRecords, packLists, unpackLists } from "./packed.ts";
import { release } from "./release.ts";
import { ALL_SERVABLE, advanceServable, type Servable } from "./servable.ts";
import { type ArchivedKeys, Settlement } from "./settlement.ts";
import { partitionOf, withKeysOf } from "./unknown-writes.ts";
import { floorOfWatches, releasesNotice } from "./watches.ts";
import { MARGINS, type Margins, type Segment, Window, type WindowCarry } from "./window.ts";

/** What the model leaves to the next epoch. */
export interface ModelCarry extends WindowCarry {
  /** The number of epochs so far. */
  readonly epochs: number;
  /** `completeNs` of the window. */
  readonly completeNs: number;
  readonly past: Past | null;
  readonly servable: Servable;
  /** The writes of unknown outcome that are not in the archive. */
  readonly recent: readonly UnknownWrite[];
  readonly archivedKeys: ArchivedKeys;
  readonly archiveSizes: ArchiveSizes;
  /** The archive itself, if the caller has none. */
  readonly archive: readonly ArchiveEntry[];
  /** The reported anomalies that the next window may show again, as results of `nameOf`. */
  readonly reported: readonly string[];
  readonly totals: Totals;
}

export interface ModelEpochOptions {
  /** Default: the carry holds the archive. */
  readonly archive?: Archive | undefined;
  /** Default: those that suit a real run. */
  readonly margins?: Margins | undefined;
}

const FIRST_CARRY: ModelCarry = {
  epochs: 0,
  completeNs: 0,
  horizon: 0,
  kept: noRecords(),
  deferred: noRecords(),
  unknownWrites: 0,
  past: null,
  servable: ALL_SERVABLE,
  recent: [],
  archivedKeys: { single: [], coupled: [] },
  archiveSizes: {},
  archive: [],
  reported: [],
  totals: {},
};

export class ModelEpoch {
  /** It has the anomalies that no earlier epoch reported, and the counts of all epochs. */
  readonly analysis: Analysis;
  readonly carry: ModelCarry;
  /** The entries to add to the archive. */
  readonly archived: readonly ArchiveEntry[];

  /**
   * `previous` is null for the first segment. `recorded` must have all terms and clock rates so far. Throws if the
   * archive cannot be read, or lacks entries.
   */
  constructor(
    previous: ModelCarry | null,
    recorded: Segment,
    options: AnalysisOptions & ModelEpochOptions & Pick<EpochTimes, "settledNs">,
  ) {
    const carry = previous ?? FIRST_CARRY;
    const { past, recent, epochs, archiveSizes } = carry;
    const { isLast } = recorded;
    const { margins = MARGINS, settledNs } = options;
    const carried: Archive = { read: (wanted) => carry.archive.filter(({ partition }) => partition === wanted) };
    const archive = archiveBefore(epochs, archiveSizes, options.archive ?? carried);
    const unpacked = { ...carry, kept: unpackLists(carry.kept), deferred: unpackLists(carry.deferred) };
    const window = new Window(unpacked, { ...recorded, ...withinTraits(recorded) }, margins);
    const attempt = compareWindow({ window, past, recent, archive, isLast, settledNs, options });
    const { cut, next, archived } = isLast
      ? { cut: null, next: carry, archived: [] }
      : cutWindow(carry, window, attempt, margins);
    const { comparison, reported } = dueAnomalies(attempt, cut, new Set(carry.reported));
    this.analysis = new Analysis(comparison, options.checks, carry.totals);
    this.archived = archived;
    const ownArchive = options.archive === undefined ? carry.archive.concat(archived) : [];
    this.carry = { ...next, archive: ownArchive, reported, totals: this.analysis.totals };
  }
}

function cutWindow(
  carry: ModelCarry,
  window: Window,
  attempt: Attempt,
  margins: Margins,
): { readonly cut: Cut; readonly next: ModelCarry; readonly archived: readonly ArchiveEntry[] } {
  const { replay } = attempt;
  const { history, gaps } = replay;
  const { archivedKeys, epochs: epoch } = carry;
  const servable = advanceServable(carry.servable, replay, window.completeNs, margins.inFlightNs);
  const settlement = new Settlement(replay, archivedKeys);
  // The model cannot follow the keys of others. After the final wait, a watcher's earlier sessions count too.
  const hasWaited = history.recorded.events.some(
    ({ kind, atNs }) => kind === "watchers-waited" && atNs < window.completeNs,
  );
  const canCut = !gaps.outside.exists && !hasWaited && !attempt.awaitsRecords;
  // An event at the compaction revision may have the state before it as its prev_kv.
  const floorMax = Math.min((servable.marks[0]?.revision ?? 0) - 1, floorOfWatches(history, settlement));
  const cut = new Cut(attempt, settlement, canCut ? window.completeNs : -Infinity, floorMax);
  const { past, kept, recent, oldWrites, oldLeases } = release(cut, {
    window,
    attempt,
    settlement,
    archivedKeys,
    margins,
  });
  const archived = [
    ...oldWrites.map((write) => ({ partition: partitionOf(write), epoch, write })),
    ...oldLeases.map((lease) => ({ partition: leasePartition(lease.id), epoch, lease })),
  ];
  const archiveSizes = { ...carry.archiveSizes };
  for (const { partition } of archived) archiveSizes[partition] = (archiveSizes[partition] ?? 0) + 1;
  const next = {
    ...carry,
    epochs: epoch + 1,
    completeNs: window.completeNs,
    horizon: window.horizon,
    kept: packLists(kept),
    deferred: packLists(window.deferred),
    unknownWrites: carry.unknownWrites + window.newWrites.length,
    past: canCut || carry.past !== null ? past : null,
    servable,
    recent,
    archivedKeys: withKeysOf(oldWrites, archivedKeys),
    archiveSizes,
  };
  return { cut, next, archived };
}

/**
 * Selects the anomalies that this epoch reports. A proven one is due at once. Any other is due when the cut passes it,
 * since a later search may still explain it. `cut` is null in the last epoch.
 */
function dueAnomalies(
  attempt: Comparison,
  cut: Cut | null,
  earlier: ReadonlySet<string>,
): { readonly comparison: Comparison; readonly reported: readonly string[] } {
  const { history } = attempt.replay;
  const all = attempt.anomalies.ofWindow;
  const isRefuted =
    attempt.isRefuted && all.every((anomaly) => !anomaly.isProven && !earlier.has(nameOf(history, anomaly)));
  const anomalies = new Anomalies(history);
  const reported = new Set<string>();
  for (const anomaly of all) {
    const { source, revision, isProven, isOptional = false } = anomaly;
    const name = nameOf(history, anomaly);
    const isReleased =
      cut === null || (typeof source === "number" ? cut.releases(source) : releasesNotice(cut, source));
    const isDue = isProven || isRefuted || isReleased || (!isOptional && revision <= cut.revision);
    if (isDue && !earlier.has(name)) anomalies.add(anomaly);
    // Some records of leases and compactions stay after their release.
    const mayRecur = !isReleased || (typeof source === "number" && history.entry(source)?.call === null);
    if (mayRecur && (isDue || earlier.has(name))) reported.add(name);
  }
  return { comparison: { ...attempt, anomalies, isRefuted }, reported: [...reported] };
}

/** Identifies an anomaly across windows, in which its source has different indexes. */
function nameOf(history: IndexedHistory, { check, rule, source, revision, isProven, missed }: Anomaly): string {
  // A later window may find another response that has passed the same event, and another rule.
  if (missed !== undefined) return [missed.watch, revision, isProven].join(" ");
  const response =
    typeof source === "number" ? [history.member(source), history.endNs(source)] : [source.member, source.atNs];
  return [check, rule, revision, isProven, ...response].join(" ");
}
