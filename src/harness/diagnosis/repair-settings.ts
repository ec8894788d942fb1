/** Chooses the settings with which a plan reaches a repair that it has missed, if its build takes them and survives. */
import { sum } from "../../base/sum.ts";
import type { RunEvent } from "../model/events.ts";
import type { LogRepair } from "../model/log-repairs.ts";
import { OPERATIONS } from "../model/operations.ts";
import { coversPhase, isFileTarget, NEEDS_SNAPSHOT, type Plan, type PlannedFault } from "../model/plan.ts";
import type { Samples } from "../model/samples.ts";
import { effectiveSettings } from "../plan/effective-settings.ts";
import { affects, BUGS, hasChange } from "../policy/known-issues.ts";
import { CATCH_UP_ENTRIES_SINCE } from "../targets/go-etcd-flags.ts";
import type { LogLimits, RepairLog } from "./repair-log.ts";
import type { Separation } from "./separations.ts";
import { apiOf } from "./triggers.ts";

export interface RepairFacts {
  readonly plan: Plan;
  readonly events: readonly RunEvent[];
  readonly samples: Pick<Samples, "stretches">;
  readonly separations: readonly Separation[];
  /** By member. */
  readonly logs: ReadonlyMap<string, RepairLog>;
  /** The version of each build that members ran. Empty for any store but Go etcd. */
  readonly goVersions: readonly string[];
}

const CATCH_UP_FLAG = "snapshot-catchup-entries";
const DEFAULT_CATCH_UP_ENTRIES = 5000;
/** The values for both flags. The largest that will do is used, so that only the fault leaves a member behind. */
const SHORT_LOGS = [1000, 100, 10, 3];
/** A log has up to the sum of both flags, and a third part allows for compaction that lags behind. */
const MISSED_LOGS = 3;
const LONG_LOG_ENTRIES = 1_000_000;
/** An election takes up to two timeouts, and a split vote as many again. */
const ELECTION_TIMEOUTS = 5;
/** At this rate, a leader gets a write in the time that it takes to notice that it is cut off. */
const WRITES_PER_SECOND_MIN = 10;

/** By the bug's id: what a run needs besides a snapshot to meet it. */
export const WITH_A_SNAPSHOT: Readonly<Record<string, (facts: RepairFacts) => boolean>> = {
  13172: hasUsers,
  13676: (facts) => apiOf(facts).edgeValues === true,
  14571: hasUsers,
  15271: hasWatches,
  18055: (facts) => hasDefragmented(facts) || hasFault(facts, (one) => one.pauses ?? one.consequence?.impaired),
  20221: ({ plan }) => typeof plan.clients.watchFrom === "number" || plan["api"] != null,
  20271: hasDefragmented,
  20426: ({ plan }) => plan.env?.["ETCD_VERIFY"] !== undefined,
  20793: ({ goVersions }) => goVersions.length > 1,
  21873: ({ plan }) => Object.keys({ ...plan.flags, ...plan.env }).some((name) => /corrupt.check.time$/i.test(name)),
  "auth-snapshot": hasUsers,
  "lost-snapshot": (facts) => hasFault(facts, ({ powerLoss = "never" }) => powerLoss !== "never"),
};

/** Null if no setting is known to reach the repair. The flags of a target file's program are unknown. */
export function settingsFor(repair: LogRepair, facts: RepairFacts): readonly string[] | null {
  if (isFileTarget(facts.plan.target)) return null;
  if (repair === "truncation") return firstOf(facts, forTruncation);
  const isAffected = BUGS.some(
    (bug) => facts.goVersions.some((version) => affects(bug, version)) && WITH_A_SNAPSHOT[bug.id]?.(facts),
  );
  return isAffected ? null : (shorterLog(facts) ?? firstOf(facts, longerAbsence));
}

function firstOf(
  facts: RepairFacts,
  settingsOf: (separation: Separation, facts: RepairFacts) => readonly string[] | null,
): readonly string[] | null {
  const settings = facts.separations.values().map((separation) => settingsOf(separation, facts));
  return settings.find((found) => found !== null) ?? null;
}

/** Both flags are needed: one makes members compact their logs, and the other keeps them from sparing the entries. */
function shorterLog(facts: RepairFacts): readonly string[] | null {
  const missed = facts.separations.reduce((most, separation) => Math.max(most, missedWrites(separation, facts)), 0);
  const entries = SHORT_LOGS.find((length) => MISSED_LOGS * length <= missed);
  const limits = adjustableLimits(facts);
  if (entries === undefined || limits === null) return null;
  if (Math.max(limits.snapshotCount, limits.catchUpEntries) <= entries) return null;
  return [`flags.snapshot-count=${entries}`, `flags.${CATCH_UP_FLAG}=${entries}`];
}

/** The fault itself then appends the entries, so this works with any load, and on a build that lacks a flag. */
function longerAbsence(separation: Separation, facts: RepairFacts): readonly string[] | null {
  const planned = adjustableFault(separation, facts);
  const isKnownBuild = facts.goVersions.length > 0 || adjustableLimits(facts) !== null;
  return planned === null || !isKnownBuild ? null : [`faults.${planned.name}.until=${NEEDS_SNAPSHOT}`];
}

/** A snapshot has replaced the deposed leader's log, or else the partition healed before the leader was deposed. */
function forTruncation(separation: Separation, facts: RepairFacts): readonly string[] | null {
  const { plan, logs } = facts;
  const { cutOffLeader, hadElection } = separation;
  if (cutOffLeader === null) return null;
  if (hadElection) {
    const limits = logs.get(cutOffLeader)?.repairs.has("snapshot") ? adjustableLimits(facts) : null;
    const mayKeepMore = limits !== null && limits.catchUpEntries < LONG_LOG_ENTRIES;
    return mayKeepMore ? [`flags.${CATCH_UP_FLAG}=${LONG_LOG_ENTRIES}`] : null;
  }
  const planned = adjustableFault(separation, facts);
  const phase = plan.phases.find(({ name }) => name === planned?.phase);
  if (planned === null || phase === undefined) return null;
  const seconds = Math.ceil((ELECTION_TIMEOUTS * effectiveSettings(plan).electionTimeoutMs) / 1000);
  const fits = planned.durationMs < seconds * 1000 && planned.atMs + seconds * 1000 < phase.durationMs;
  const hasWrites = writesPerSecond(facts, ({ phase: name }) => name === phase.name) >= WRITES_PER_SECOND_MIN;
  return fits && hasWrites ? [`faults.${planned.name}.duration=${seconds}s`] : null;
}

/** The planned fault, if it takes a minority out once, and its end can move without upsetting another fault. */
function adjustableFault({ fault, absent }: Separation, { plan }: RepairFacts): PlannedFault | null {
  const planned = plan.faults.find(({ name }) => name === fault);
  const phase = plan.phases.find(({ name }) => name === planned?.phase);
  if (planned === undefined || phase === undefined || coversPhase(planned, phase)) return null;
  const isFree = (planned.everyMs ?? planned.after ?? planned.until) === undefined;
  const isAwaited = plan.faults.some(({ after }) => after === fault);
  return isFree && !isAwaited && absent.length > 0 && absent.length < plan.members / 2 ? planned : null;
}

/** Null if a build lacks the flag for the kept entries, or if a fault or a variable has set it instead of the plan. */
function adjustableLimits({ plan, logs, goVersions }: RepairFacts): LogLimits | null {
  if (!goVersions.every((version) => hasChange(version, CATCH_UP_ENTRIES_SINCE))) return null;
  const planned = Number(plan.flags?.[CATCH_UP_FLAG] ?? DEFAULT_CATCH_UP_ENTRIES);
  const logged = [...logs.values()].flatMap(({ limits }) => limits);
  return logged.every((limits) => limits?.catchUpEntries === planned) ? (logged[0] ?? null) : null;
}

/** The writes that the others committed while the fault lasted, or for one that flaps, while it was on. */
function missedWrites({ fault, durationNs }: Separation, facts: RepairFacts): number {
  const flapMs = facts.plan.faults.find(({ name }) => name === fault)?.fault["everyMs"];
  const seconds = Math.min(durationNs / 1e9, typeof flapMs === "number" ? flapMs / 1000 : Infinity);
  return seconds * writesPerSecond(facts, ({ faults }) => faults.includes(fault));
}

/** The rate of the successful writes in the selected intervals; 0 if none was measured. */
function writesPerSecond(
  { samples: { stretches = [] } }: RepairFacts,
  isSelected: (interval: NonNullable<Samples["stretches"]>[number]) => boolean,
): number {
  const intervals = stretches.filter(isSelected);
  const writes = intervals.flatMap(({ classes }) => classes.filter((one) => OPERATIONS[one.class].request !== "get"));
  const seconds = sum(intervals.map(({ durationNs }) => durationNs / 1e9));
  return seconds === 0 ? 0 : sum(writes.map(({ ok }) => ok)) / seconds;
}

function hasUsers({ plan }: RepairFacts): boolean {
  return (plan.clients.users ?? 0) > 0;
}

function hasWatches({ plan }: RepairFacts): boolean {
  return plan.checks.includes("watch") || plan.apps !== undefined;
}

function hasDefragmented({ logs }: RepairFacts): boolean {
  return logs.values().some((log) => log.hasDefragmented);
}

function hasFault(
  { events }: RepairFacts,
  has: (injection: RunEvent & { kind: "fault-injected" }) => unknown,
): boolean {
  return events.some((event) => event.kind === "fault-injected" && Boolean(has(event)));
}
