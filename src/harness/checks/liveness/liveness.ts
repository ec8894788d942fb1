/**
 * Liveness: the store serves its requests and does what is due unless a fault explains why not, and after the last
 * fault every member serves every shape of request again. Every run is checked; a failure is exit code 1, since no
 * safety guarantee was violated.
 */

import type { Interval, Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { type AccountEntry, isOfLoad, shapeLabel, WATCH_STREAM } from "../../model/account.ts";
import { isRefusalUnder } from "../../model/etcd-errors.ts";
import { type RunEvent, wasCutShort } from "../../model/events.ts";
import { formatCount, formatPercent, plural } from "../../model/format.ts";
import { pastAndFinalMembers } from "../../model/membership.ts";
import { type Evidence, withDetails } from "../../model/outcome.ts";
import type { PlannedFault } from "../../model/plan.ts";
import type { ExceededLimit } from "../../model/request-limits.ts";
import type { HostStall } from "../../model/samples.ts";
import { WAIVER_LIMITS } from "../../policy/waivers.ts";
import { type Epoch, WHOLE_HISTORY } from "../epochs/epoch.ts";
import { MemberClocks } from "../member-clocks.ts";
import { checkAdminRequests } from "./admin.ts";
import type { Allowances } from "./allowances.ts";
import { type Batch, countRequests, isClosed } from "./batches.ts";
import { type Coverage, coverageEvidence, NO_COVERAGE, unprovenFailover, withGaps } from "./coverage.ts";
import { type Disruptions, disruptionsOf, ELECTION_REACH } from "./disruptions.ts";
import {
  checkRates,
  ERRORS_MIN,
  type EvaluatedRates,
  evaluateRates,
  mostlyFailing,
  type ShapeSum,
  troubledSpans,
} from "./error-limits.ts";
import { type ClassTotal, classTotals, gapRates } from "./error-rates.ts";
import { checkFloor, excusedOutages, type FloorState, followWrites } from "./floor.ts";
import { checkGenerator, countDrops, type Drops } from "./generator.ts";
import { checkHealth, excusedHealth } from "./health.ts";
import { earliestOfEach } from "./outages.ts";
import { type Duties, findWaits, type LivenessHistory } from "./overdue.ts";
import { type PromptSlot, PromptWrites } from "./prompt-writes.ts";
import { checkRecovery } from "./recovery.ts";
import { slowFailovers } from "./slow-failovers.ts";
import { checkSpace, lastRefusalNs } from "./space.ts";
import { Stalls } from "./stalls.ts";
import { doubt, evidence, oneLine, tolerated } from "./texts.ts";
import { evaluateWaits, type Wait } from "./waits.ts";

/** Number of election timeouts for which errors after a fault are not counted. The recovery probe follows. */
export const RECOVERY_ELECTIONS: number = WAIVER_LIMITS.recovery.elections;
/** What is due may take this long plus two election timeouts, which is etcd's own request timeout. */
export const GRACE_NS = 5e9;

export interface LivenessOptions extends Allowances {
  /** The measured intervals, sorted by time. */
  readonly intervals: readonly Interval[];
  readonly faults: readonly PlannedFault[];
  readonly electionTimeoutMs: number;
  /** Whether the cluster's real election timeout may be longer. Default: false. */
  readonly isTimingAssumed?: boolean | undefined;
  /** Whether the store is no Raft group, and its target file does not say what it may lose. Default: false. */
  readonly lacksPromise?: boolean | undefined;
  readonly deadlineMs: number;
  /** The longest round trip of the plan's topology. Default: 0. */
  readonly topologyRttMs?: number | undefined;
  /** Whether the plan sets a quota that the store may have reached, so that it may reject writes. */
  readonly hasQuota: boolean;
  /** The limits under which the store may refuse requests. Default: none. */
  readonly exceededLimits?: readonly ExceededLimit[] | undefined;
  /** The largest size of a member's database, if it is known. */
  readonly dbBytes?: number | undefined;
  /** Whether the plan sets a memory budget, under which a reset stream is backpressure. */
  readonly hasMemoryBudget?: boolean | undefined;
  /** Whether the plan accepts the errors of an overloaded store. Default: false. */
  readonly mayOverload?: boolean | undefined;
  readonly hostStalls: readonly HostStall[];
  /** The periods in which the run itself used up the CPU. Default: none. */
  readonly cpuSaturation?: readonly Span[] | undefined;
  /** The requests besides the operations. Absent for runs of earlier versions, which had no recovery probe. */
  readonly account?: readonly AccountEntry[] | undefined;
}

/** What liveness carries from one epoch to the next. */
interface LivenessState {
  readonly batches: readonly Batch[];
  /** Absent in the state that an earlier release carried. */
  readonly promptSlots?: readonly PromptSlot[];
  readonly rates: EvaluatedRates;
  readonly classes: readonly ClassTotal[];
  /** Of the closed gaps. Absent if the earlier epochs did not count it. */
  readonly coverage?: Coverage | undefined;
  readonly floor: FloorState;
  /** Absent if the cluster's timing is known. */
  readonly resumptions?: readonly Span[] | undefined;
  /** When the last request began that was refused for lack of space. Only a run with a quota keeps it. */
  readonly refusedNs?: number | undefined;
  readonly drops: Drops;
  readonly duties: Duties;
  readonly waits: readonly Wait[];
  /** The stalls that may excuse those waits. An epoch before the last is given only the recent ones. */
  readonly starvation: readonly HostStall[];
}

/**
 * Returns failures and inconclusive evidence, or else one pass, and then warnings. An interrupted run has no pass. In
 * epochs, `run` and the account are those of one segment, and the evidence is that of the run so far.
 */
export function checkLiveness(
  run: LivenessHistory,
  options: LivenessOptions,
  epoch: Epoch = WHOLE_HISTORY,
): readonly Evidence[] {
  const { events } = run;
  const has = (wanted: RunEvent["kind"]): boolean => events.some(({ kind }) => kind === wanted);
  if (has("harness-broke"))
    return [
      doubt(
        "harness-failed",
        "Liveness was not checked: faultline, its runtime or a plugin failed and may have caused the errors",
      ),
    ];
  const { state, disruptions, stalls, late, coverage } = advance(run, options, epoch);
  epoch.carry(state);
  const { rates } = state;
  const space = checkSpace(events, state.refusedNs, options.hasQuota);
  const inProbe = [
    ...checkRecovery("recovery-probed", run, disruptions, stallsOf(options), options.exceededLimits),
    ...space.found,
  ];
  const admin = checkAdminRequests(events, stalls);
  const found = [
    ...checkRecovery("converged", run, disruptions, stallsOf(options)),
    ...withProbe(checkRates(rates, stalls), inProbe),
    ...checkFloor(state.floor, disruptions.floor.recoveryNs, stalls),
    ...late.evidence,
    ...admin.found,
    ...checkHealth(events, disruptions, stallsOf(options)),
    ...checkGenerator(state.drops, stalls),
  ];
  const notes = [...plannedErrors(rates, late.whileOverloaded), ...refusedMembers(events), ...admin.notes];
  notes.push(...space.notes, ...excusedOutages(state.floor, found), ...excusedHealth(events));
  if (!wasCutShort(events))
    notes.push(...coverageEvidence(coverage, disruptions, state.floor.isChecked, options.lacksPromise));
  if (found.length > 0 || wasCutShort(events)) return [...found, ...notes];
  const preload = events.find((event) => event.kind === "preloaded");
  if (preload?.failure !== undefined) {
    const summary = `No phase ran: the preload gave up after ${plural(preload.keys, "key")} (${oneLine(preload.failure)})`;
    if (isRefusalUnder("max-request-bytes", preload.failure))
      return [doubt("request-limit", `${summary}, because its puts exceed the store's max-request-bytes`), ...notes];
    return [doubt("preload-failed", summary), ...notes];
  }
  const lacksProbe = options.account !== undefined && has("fault-injected") && !has("recovery-probed");
  if (!has("converged") || lacksProbe)
    return [doubt("no-result", "Liveness is inconclusive: the members were not probed after the load"), ...notes];
  const doubts = [...mostlyFailing(rates, stalls), ...unprovenFailover(coverage)];
  if (doubts.length > 0) return [...doubts, ...notes];
  const hasLoad = coverage.requests > 0 || state.classes.length > 0;
  const ifNoneChecked = hasLoad
    ? "No measured request fell outside faults and their recovery time"
    : "faultline sent no measured load of its own";
  return [
    evidence("pass", passText(rates.shapes, events, [...disruptions.lostNs.keys()], ifNoneChecked)),
    ...notes,
    ...(has("recovery-probed") ? [] : unchecked(state.classes, rates.shapes)),
  ];
}

/** Adds a segment to the carried state. Also returns what the evidence needs besides that. */
function advance(run: LivenessHistory, options: LivenessOptions, epoch: Epoch) {
  const { header, operations, events } = run;
  const account = (options.account ?? []).filter(isOfLoad);
  const carried = epoch.carried as LivenessState | undefined;
  const electionNs = options.electionTimeoutMs * 1e6;
  const recoveryNs = RECOVERY_ELECTIONS * electionNs;
  const timing = { ...options, topologyRttMs: options.topologyRttMs ?? 0 };
  const clocks = new MemberClocks(run);
  const disruptionsBeside = (isHarmless: (rate: number) => boolean): Disruptions => {
    const harmless = [...(options.clockRates ?? [])].flatMap(([name, rate]) => (isHarmless(rate) ? name : []));
    const others = events.filter((event) => !("fault" in event && harmless.some((name) => name === event.fault)));
    return disruptionsOf(others, header.members, options.faults, recoveryNs, timing);
  };
  // A jump of the wall clock excuses nothing. A slow clock excuses errors, but only stretches deadlines.
  const disruptions = disruptionsBeside((rate) => rate === 1);
  const withoutDeadlines = disruptionsBeside((rate) => rate <= 1);
  const elections = clocks.terms.firstSeen
    .slice(1)
    .map(({ atNs }) => ({ startNs: atNs - ELECTION_REACH * electionNs, endNs: atNs + ELECTION_REACH * electionNs }));
  const hostStalls = distinctStalls([...(carried?.starvation ?? []), ...options.hostStalls]);
  const failovers =
    options.isTimingAssumed === true ? slowFailovers(run, disruptions, electionNs, carried?.resumptions) : undefined;
  const stalls = new Stalls(epoch.isLast ? options.hostStalls : hostStalls, recoveryNs, failovers?.spans);
  const context = {
    ...options,
    allowances: options,
    disruptions,
    members: pastAndFinalMembers(header.members, events),
    replaced: events.flatMap((event) => (event.kind === "member-replaced" ? event.member : [])),
    deadlineNs: options.deadlineMs * 1e6,
    stalls,
    promptWrites: new PromptWrites(operations, options.deadlineMs * 1e6, carried?.promptSlots),
    elections: new SpanSet(elections),
    epoch,
  };
  const { gaps, requests } = countRequests(operations, account, carried?.batches ?? [], context);
  const open = gaps.filter((gap) => !isClosed(gap, epoch.settledNs));
  const rates = evaluateRates(gaps, context, carried?.rates);
  const earlier = carried === undefined ? NO_COVERAGE : carried.coverage;
  const closed = gaps.filter((gap) => isClosed(gap, epoch.settledNs));
  const coverage = earlier && withGaps({ ...earlier, requests: earlier.requests + requests }, closed, context);
  // A client of one delayed member can hold up a lock that the others wait for.
  const slow = [disruptions.explained.get("timeout"), ...disruptions.delayed.values()].flatMap(
    (set) => set?.spans ?? [],
  );
  const unhealthy = new SpanSet([...withoutDeadlines.exempt.spans, ...slow, ...elections]);
  const health = { unhealthy, disruptions, clocks, graceNs: GRACE_NS + 2 * electionNs, epoch };
  const { waits, duties } = findWaits(run, health, carried?.duties);
  const excuses = { ...troubledSpans(open.flatMap(gapRates), rates), stalls };
  const late = evaluateWaits([...(carried?.waits ?? []), ...waits], health, excuses);
  const waiting = new SpanSet(late.kept);
  const state: LivenessState = {
    batches: open.flatMap(({ batches }) => batches),
    promptSlots: context.promptWrites.since(epoch.settledNs),
    rates,
    classes: classTotals(operations, options.intervals, carried?.classes),
    coverage,
    floor: followWrites(operations, account, context, carried?.floor),
    resumptions: failovers?.resumptions,
    refusedNs: options.hasQuota ? lastRefusalNs(operations, account, carried?.refusedNs) : carried?.refusedNs,
    drops: countDrops(account, context, carried?.drops),
    duties,
    waits: late.kept,
    starvation: hostStalls.filter(({ startNs, endNs }) => waiting.touches(startNs, endNs + recoveryNs)),
  };
  return { state, disruptions, stalls, late, coverage: coverage ? withGaps(coverage, open, context) : NO_COVERAGE };
}

/** A stall that has gone on replaces its earlier entry. */
function distinctStalls(all: readonly HostStall[]): HostStall[] {
  return [...new Map(all.map((stall) => [`${stall.resource} ${stall.cause} ${stall.startNs}`, stall])).values()];
}

/** The measured stalls of a run's host, with the cluster's recovery time. */
export function stallsOf(options: Pick<LivenessOptions, "hostStalls" | "electionTimeoutMs">): Stalls {
  return new Stalls(options.hostStalls, RECOVERY_ELECTIONS * options.electionTimeoutMs * 1e6);
}

/** If the load has already shown that the store fails, the probe only confirms that, and becomes a detail. */
function withProbe(inLoad: readonly Evidence[], inProbe: readonly Evidence[]): readonly Evidence[] {
  const [failed] = inLoad;
  if (failed?.kind !== "liveness") return [...inLoad, ...inProbe];
  const outages = earliestOfEach([failed, ...inProbe].flatMap((found) => found.outages ?? []));
  const symptoms = inProbe.map(({ summary }) => summary);
  return [withDetails({ ...failed, outages }, symptoms)];
}

/** Counts the errors and delays that would fail the run if the plan did not provoke or allow them. */
function plannedErrors({ planned, excesses }: EvaluatedRates, late: readonly string[]): Evidence[] {
  const delays = excesses.length === 0 ? late : [];
  return tolerated("planned-errors", [...planned.symptoms, ...delays], planned.count + delays.length);
}

function refusedMembers(events: readonly RunEvent[]): Evidence[] {
  const members = new Map(events.filter((event) => event.kind === "member-refused").map((exit) => [exit.member, exit]));
  const symptoms = [...members.values()].map(
    ({ member, uptimeNs }) =>
      `${member} ${uptimeNs === undefined ? "refused to start" : "crashed"} on damaged data, and served no more`,
  );
  return tolerated("damaged-member", symptoms, members.size);
}

/**
 * For a run without a recovery probe: warns about each class that mostly failed during faults and had too few
 * fault-free requests to be checked.
 */
function unchecked(totals: readonly ClassTotal[], shapes: readonly ShapeSum[]): Evidence[] {
  return totals.flatMap(({ class: name, requests, errors }) => {
    const checked = total(
      shapes.filter((shape) => shapeLabel(shape) === name),
      "requests",
    );
    if (checked >= ERRORS_MIN || errors < ERRORS_MIN || errors <= requests / 2) return [];
    const summary = `The error rate of ${name} was not checked: ${formatPercent(errors / requests)} of its requests failed, but only ${plural(checked, "request")} fell outside faults and their recovery time`;
    return [{ ...evidence("warning", summary), subject: `error rate of ${name}` }];
  });
}

function total(shapes: readonly ShapeSum[], part: "requests" | "errors" | "overload" | "overQuota"): number {
  return shapes.reduce((sum, shape) => sum + shape[part], 0);
}

function passText(
  all: readonly ShapeSum[],
  events: readonly RunEvent[],
  lost: readonly string[],
  ifNoneChecked: string,
): string {
  const shapes = all.filter(({ shape }) => shape !== WATCH_STREAM);
  const breaks = total(all, "errors") - total(shapes, "errors");
  const broken = breaks === 0 ? "" : `, and ${plural(breaks, "broken watch stream")}`;
  const overloaded = total(shapes, "overload");
  const overload = overloaded === 0 ? "" : ` (and ${formatCount(overloaded)} from deliberate overload)`;
  const overQuota = total(shapes, "overQuota");
  const full = overQuota === 0 ? "" : ` (and ${formatCount(overQuota)} from a full store)`;
  const when = events.some(({ kind }) => kind === "fault-injected") ? "that no fault excused" : "with no fault active";
  const errors =
    shapes.length === 0
      ? ifNoneChecked
      : `${plural(total(shapes, "errors"), "error")}${overload}${full} in ${plural(total(shapes, "requests"), "request")} ${when}`;
  const probe = events.find((event) => event.kind === "recovery-probed");
  const probed = probe === undefined ? "" : ` ${plural(probe.shapes.length, "kind of request", "kinds of request")}`;
  const served = probe?.noSpaceErrors === undefined ? "served" : "responded to";
  return `${errors}${broken}; ${lost.length === 0 ? `every member ${served}${probed} after the load` : `${lost.join(", ")} stayed down`}.`;
}
