import { Operations } from "../history/operations.ts";
import { WatchEvents } from "../history/watch-events.ts";
import type { RunEvent } from "../model/events.ts";
import type { WindowSummary } from "../model/samples.ts";
import type { Verdict, VerdictKind } from "../model/verdict.ts";
import { CHECK_KINDS } from "./catalogue.ts";
import { resultOf } from "./findings.ts";
import type { CheckKind, CheckOptions, RunRecords, RunTables } from "./kind.ts";
import { checkLinearizable } from "./linearizable/linearizable.ts";
import { DEFAULT_STEPS } from "./linearizable/partitions.ts";
import { checkLiveness, type LivenessOptions } from "./liveness/liveness.ts";
import { type StalenessWindow, staleness, stalenessIn } from "./staleness.ts";
import { silentPhases } from "./unresponsive.ts";
import { combine, guarded, type VerdictInput } from "./verdict.ts";

export interface RunChecksOptions {
  /** Default: the built-in checks. */
  readonly kinds?: readonly CheckKind[];
  /** Names of the catalogue; one that it does not know stays without a result. */
  readonly checks: readonly string[];
  /** Nobody planned these checks: those that find nothing to judge are left out. Absent: each is owed an answer. */
  readonly unplanned?: boolean;
  readonly windows: readonly StalenessWindow<WindowSummary["name"]>[];
  /** Absent: there are none. */
  readonly stretches?: readonly StalenessWindow[];
  readonly interruptedBy: VerdictInput["interruptedBy"];
  /** Why having passed decides nothing, beside what the events say; absent: no reason. */
  readonly doubts?: readonly string[];
  /** Milliseconds on any clock that does not go back. */
  readonly nowMs: () => number;
  /** Time for each of the two searches, after which they say unknown. */
  readonly limitMs?: number;
  readonly steps?: number;
  /** Leases the plan holds. */
  readonly leases?: number;
  /** Faults compacted, too. */
  readonly othersCompact?: boolean;
  /** Absent for a history without its run, which does not say when faults were active. */
  readonly liveness?: LivenessOptions;
}

const LIMIT_MS = 20_000;
/** And for each operation of the run: a long history is no hard one. */
const LIMIT_EACH_MS = 0.01;

/** Runs the planned checks over a run's records and says what follows. */
export function runChecks(all: RunRecords | RunTables, options: RunChecksOptions): Verdict {
  const operations = Operations.of(all.operations);
  const watchEvents = WatchEvents.of(all.watchEvents, operations.texts);
  const records = { ...all, operations, watchEvents, events: owedEvents(all.events) };
  const { initialRevision, exclusive = true } = records.header;
  const reads = staleness(operations);
  const judgeAll = (): VerdictKind => {
    if (!operations.hasSerializable()) return "unknown";
    // One stale read is proof; only without any has the whole history to be looked at.
    if (reads.revisions.some((behind) => behind > 0)) return "invalid";
    const { budget } = checkOptions(options, operations.length);
    const asked = { initialRevision, exclusive, budget, serializableToo: true, verdictOnly: true };
    return guarded("linearizable", options.nowMs, () => checkLinearizable(operations, asked)).verdict;
  };
  let known: VerdictKind | null = null;
  const serializableAsLinearizable = (): VerdictKind => {
    known ??= judgeAll();
    return known;
  };
  const isAllInOrder = (): boolean => serializableAsLinearizable() === "valid";
  const checks = options.checks
    .flatMap((name) => (options.kinds ?? CHECK_KINDS).filter((kind) => kind.name === name))
    .map((kind) => ({
      ...guarded(kind.name, options.nowMs, () =>
        resultOf(kind, kind.check(records, { ...checkOptions(options, operations.length), isAllInOrder })),
      ),
      ...(CHECK_KINDS.includes(kind) ? {} : { label: kind.label }),
    }))
    .filter(({ judged, verdict }) => !(options.unplanned && judged === 0 && verdict === "unknown"));
  const crashes = records.events.flatMap((event) => (event.kind === "member-exited" && event.crashed ? [event] : []));
  return combine({
    run: records.header.run,
    planned: options.unplanned ? [] : options.checks,
    checks,
    silentPhases: silentPhases(operations, records.events),
    staleness: stalenessIn(reads, options.windows),
    stretchStaleness: stalenessIn(reads, options.stretches ?? []),
    serializableAsLinearizable: serializableAsLinearizable(),
    interruptedBy: options.interruptedBy,
    crashed: crashes.map(({ member }) => member),
    crashReasons: crashes.flatMap(({ reason }) => reason ?? []),
    doubts: [...(options.doubts ?? []), ...records.events.flatMap(doubtOf)],
    liveness: options.liveness === undefined ? [] : checkLiveness(records, options.liveness),
  });
}

/** Where the harness itself broke (its proxy died, say) nobody could come back or catch up, so that they waited in vain tells nothing. */
function owedEvents(events: readonly RunEvent[]): readonly RunEvent[] {
  if (!events.some((event) => event.kind === "harness-broke")) return events;
  return events.filter((event) => event.kind !== "converged" && event.kind !== "watchers-waited");
}

function doubtOf(event: RunEvent): string[] {
  if (event.kind === "fault-unproven") return [`fault ${event.fault} was not proven`];
  return event.kind === "harness-broke" ? [event.reason] : [];
}

function checkOptions(options: RunChecksOptions, operations: number): Omit<CheckOptions, "isAllInOrder"> {
  const {
    nowMs,
    limitMs = LIMIT_MS + operations * LIMIT_EACH_MS,
    steps = DEFAULT_STEPS,
    leases = 1,
    othersCompact = false,
  } = options;
  // A long history takes its time before anything is searched: that is not the search's.
  let startedMs: number | null = null;
  const expired = (): boolean => {
    startedMs ??= nowMs();
    return nowMs() - startedMs > limitMs;
  };
  return { budget: { steps, expired }, leases, othersCompact };
}
