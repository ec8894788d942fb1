/** Concludes from the steps of the searches: each one's capacity and bottleneck, and the outcome of them all. */

import { meetsThreshold } from "../../metrics/thresholds.ts";
import type { Capacity, CapacityResult, RateStep } from "../../model/capacity.ts";
import { cpuLimitText } from "../../model/cores.ts";
import type { DoubtCause } from "../../model/doubts.ts";
import type { StopSignal } from "../../model/events.ts";
import { formatRate } from "../../model/format.ts";
import { decideOutcome, type Evidence, headlineOf, interruptEvidence } from "../../model/outcome.ts";
import { caveatNote } from "../../model/qualifier-fields.ts";
import type { NoteKind } from "../../model/qualifiers.ts";
import { roundTripWarning } from "../../model/round-trip-warning.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import { mergeEvidence } from "../../policy/series.ts";
import { waive } from "../../policy/waivers.ts";
import { measuredText } from "../../report/text/threshold.ts";
import { uncheckedWarnings } from "../../run/left-out.ts";
import { bottleneckOf } from "./bottleneck.ts";
import { isRequirement } from "./design.ts";
import { hasReachedLimit, hostOf } from "./limiter.ts";
import { capacityText, isGridded, LIMITS, passText, searchName } from "./report/text.ts";
import { Search } from "./search.ts";
import type { Searched } from "./series.ts";

/** Contradictory steps further apart than this factor mean that another search may well find another limit. */
const OVERLAP_MAX = 1.1;
/** CPU steal comes as pauses of several milliseconds, so this share of the busy time already raises a p99. */
const STEAL_SHARE_MAX = 0.02;

export function conclude(
  all: readonly Searched[],
  signal: StopSignal | null,
): Pick<CapacityResult, "outcome" | "headline" | "searches"> {
  const searches = all.map(capacityOf);
  const evidence = all.flatMap((searched, i) => [
    ...(searched.failures.length > 0 ? searched.failures : evidenceOfSearch(searches[i] as Capacity, searched)),
    ...evidenceOfSteps(searched),
  ]);
  const outcome = decideOutcome(searches.map(searchName), [
    ...interruptEvidence("bench", signal),
    ...evidence,
    ...uncheckedWarningsOf(all),
    ...searches.flatMap(roundTripWarningsOf),
    ...all.flatMap((searched, i) => cpuLimitWarningsOf(searches[i] as Capacity, searched)),
    ...warningsOf(searches.filter((_, i) => all[i]?.failures.length === 0)),
  ]);
  return {
    outcome,
    headline: headlineOf(outcome, passText(searches)),
    searches,
  };
}

function capacityOf({ target, cell, design, steps, environment }: Searched): Capacity {
  const search = new Search(design.range, steps);
  const { bracket } = search;
  const { plan } = target;
  const byRate = steps.toSorted((a, b) => a.rate - b.rate);
  const justBeyond = byRate.filter(({ rate }) => search.isJustBeyond(rate));
  const beyond =
    justBeyond.find(({ checks }) => checks === "FAIL") ?? justBeyond.findLast(({ checks }) => checks === "PASS");
  // At the limit a resource may not look saturated yet, so a step beyond it is examined if it had the same cause.
  const missed = byRate.filter(
    ({ rate, limiter }) => limiter === bracket.limitedBy && rate >= (bracket.missedAt ?? Infinity),
  );
  const examined = missed.findLast((step) => justBeyond.includes(step)) ?? missed[0];
  const hasFailed = steps.some(({ checks }) => checks === "FAIL");
  const setting = {
    ...hostOf(environment, plan),
    memberCpus: plan.resources.cpus,
    hasSlowLinks: design.hasSlowLinks,
  };
  // A run is worth its disk space if it failed, or shows the store at or just beyond the limit of a single search.
  const shown = isGridded({ cell }) ? [] : [atLimit({ steps, rate: bracket.rate }), beyond ?? examined];
  return {
    target: target.name,
    cell,
    members: plan.members,
    ...bracket,
    bottleneck: examined === undefined || hasFailed ? null : bottleneckOf(examined, byRate[0] as RateStep, setting),
    beyond: beyond === undefined ? null : steps.indexOf(beyond),
    hasFailed,
    environment,
    steps: steps.map((step) => (step.checks === "FAIL" || shown.includes(step) ? step : { ...step, run: null })),
  };
}

/** The last step that held at the limit, preferring one whose checks passed. */
function atLimit({ steps, rate }: Pick<Capacity, "steps" | "rate">): RateStep | undefined {
  const held = steps.filter((step) => step.rate === rate && step.verdict === "held");
  return held.findLast(({ checks }) => checks === "PASS") ?? held.at(-1);
}

/** The steps' doubts and waivers. The first of each sort stands for the others. */
function evidenceOfSteps({ remarks }: Searched): readonly Evidence[] {
  return mergeEvidence(remarks.map(({ evidence }) => waive("rate-probe", evidence)));
}

/** Each warning once, although several searches may share a plan. */
function uncheckedWarningsOf(all: readonly Searched[]): readonly Evidence[] {
  const warnings = all.flatMap(({ target, design }) =>
    uncheckedWarnings(design.planAt(design.range.min, 0), target.registry),
  );
  return [...new Map(warnings.map((one) => [one.summary, one])).values()];
}

function roundTripWarningsOf(search: Capacity): readonly Evidence[] {
  const { roundTrips = [], path } = search.environment ?? {};
  const subject = searchName(search);
  const warning = roundTripWarning(roundTrips, path);
  return warning === null ? [] : [{ subject, kind: "warning", summary: `${subject}: ${warning}` }];
}

/** A search passes if it has found a rate, and consistency was checked both at that rate and just beyond it. */
function evidenceOfSearch(capacity: Capacity, { design: { range }, remarks }: Searched): readonly Evidence[] {
  const { steps, missedAt, limitedBy, beyond } = capacity;
  const subject = searchName(capacity);
  const inconclusive = (why: string, cause: DoubtCause): Evidence[] => [
    { subject, kind: "inconclusive", cause, summary: `${subject}: ${why}` },
  ];
  const [last, held] = [steps.at(-1), atLimit(capacity)];
  if (last === undefined) return inconclusive("no step was completed", "no-result");
  const stopped =
    last.verdict === "undecided"
      ? `a threshold could not be evaluated (${last.reasons[0]})`
      : "the search stopped early";
  const stopCause = last.verdict === "undecided" ? "too-few-samples" : "too-few-runs";
  const causeAt = (index: number): DoubtCause =>
    remarks.find(({ step }) => step === index)?.evidence.cause ?? stopCause;
  if (held === undefined) {
    const lowest = steps.findLast(({ rate, verdict }) => rate === missedAt && verdict === "missed");
    if (lowest === undefined || limitedBy === null) return inconclusive(stopped, stopCause);
    const at = formatRate(lowest.rate);
    if (limitedBy !== "server")
      return inconclusive(
        `${LIMITS[limitedBy]} even at ${at} (${lowest.reasons[0]})`,
        limitedBy === "host" ? "host-stall" : "generator-behind",
      );
    if (lowest.rate > range.min)
      return inconclusive(`the thresholds were missed at ${at} (${lowest.reasons[0]}), and ${stopped}`, stopCause);
    return [
      {
        subject,
        kind: "threshold",
        summary: `${subject}: the thresholds hold at no rate down to ${at} (${lowest.reasons[0]})`,
      },
    ];
  }
  const requirements = held.thresholds.filter(isRequirement).map((one) => evidenceOfRequirement(one, capacity));
  const text = capacityText(capacity);
  const unchecked = (index: number, lead = ""): Evidence => {
    const summary = `${subject}: ${text}; ${lead}${steps[index]?.checksReason ?? stopped}`;
    return { subject, kind: "inconclusive", cause: causeAt(index), summary };
  };
  if (held.checks !== "PASS") return [...requirements, unchecked(steps.indexOf(held))];
  if (limitedBy !== "max-rate" && beyond === null) {
    const missed = steps.findIndex(({ rate }) => rate === missedAt);
    return [...requirements, unchecked(missed, "consistency was not checked just beyond the limit: ")];
  }
  return [{ subject, kind: "pass", summary: `${subject}: ${text}` }, ...requirements];
}

/** A required throughput is missed only if even the upper end of the bracket would not have reached it. */
function evidenceOfRequirement(result: ThresholdResult, capacity: Capacity): Evidence {
  const { rate, missedAt, limitedBy } = capacity;
  const subject = `${searchName(capacity)}: ${result.text}`;
  const summary = `${subject}, measured at the limit: ${measuredText(result)}`;
  if (result.verdict === "met") return { subject, kind: "pass", summary };
  const atMost =
    limitedBy === "server" && result.value !== null ? (result.value * Number(missedAt)) / Number(rate) : Infinity;
  if (!meetsThreshold(result, atMost)) return { subject, kind: "threshold", summary };
  return {
    subject,
    kind: "inconclusive",
    cause: "too-few-samples",
    summary: `${summary}, but the true limit may be high enough`,
  };
}

/** One warning for each kind of doubt, however many searches it concerns. */
function warningsOf(searches: readonly Capacity[]): readonly Evidence[] {
  const warning = (subject: string, kind: NoteKind, applies: (one: Capacity) => boolean, text: string): Evidence[] => {
    const names = searches.filter((one) => one.rate !== null && applies(one)).map(searchName);
    const which = names.length > 3 ? `${names.length} of ${searches.length} searches` : names.join("; ");
    return names.length === 0 ? [] : [caveatNote(kind, subject, `${text} (${which})`)];
  };
  return [
    ...warning(
      "lower bound",
      "limited-by-harness",
      ({ limitedBy }) => limitedBy === "generator" || limitedBy === "proxy",
      "Only a lower bound: faultline's load generator or proxy could not keep up, so the store may sustain more",
    ),
    ...warning(
      "busy host",
      "limited-by-host",
      ({ limitedBy }) => limitedBy === "host",
      "Only a lower bound: other programs used more CPU than the store, so repeat the search on a quiet host",
    ),
    ...warning(
      "CPU steal",
      "limited-by-host",
      hadSteal,
      "A hypervisor withheld over 2 % of the CPU time at the limit (CPU steal), so a quiet host may sustain more",
    ),
    ...warning(
      "noisy",
      "steps-disagree",
      ({ overlap }) => overlap !== null && overlap.to / overlap.from > OVERLAP_MAX,
      "The steps disagree: a step missed at a rate more than 10 % below one that held",
    ),
    ...warning(
      "not confirmed",
      "unconfirmed-capacity",
      ({ isConfirmed }) => !isConfirmed,
      "The limit was not confirmed by repeated steps; raise --budget",
    ),
  ];
}

/** Says if the host's CPU limit was used up at the lowest rate that missed, by the store or by the harness. */
function cpuLimitWarningsOf(capacity: Capacity, { target, environment }: Searched): readonly Evidence[] {
  const host = hostOf(environment, target.plan);
  const missed = capacity.steps.filter(({ rate }) => rate === capacity.missedAt);
  if (host.cpuLimit === undefined || !missed.some(({ resources }) => hasReachedLimit(resources, host))) return [];
  const summary = `The run reached ${cpuLimitText(host.cpuLimit)}, so the store may sustain more without it (${searchName(capacity)})`;
  return [caveatNote("limited-by-cpu", "CPU limit", summary)];
}

function hadSteal({ steps, missedAt }: Capacity): boolean {
  const sum = (field: "stolenCores" | "hostCores"): number =>
    steps.reduce((total, { rate, resources }) => total + (rate === missedAt ? (resources[field] ?? 0) : 0), 0);
  return sum("stolenCores") > STEAL_SHARE_MAX * sum("hostCores");
}
