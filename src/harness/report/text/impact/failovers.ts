/**
 * The write outage and the elections of a run. Unlike an impact, they are stated even for a healthy failover, but then
 * briefly: only beyond that do they name their fault and their metric.
 */

import { lengthOf, type Span } from "../../../metrics/intervals.ts";
import { SpanSet } from "../../../metrics/span-set.ts";
import { CAMPAIGN_ELECTIONS } from "../../../model/failover.ts";
import { formatCount, formatDuration, plural } from "../../../model/format.ts";
import { joinMetricName, UNPROVOKED_METRIC, WHOLE_RUN } from "../../../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../../../model/operations.ts";
import type { NamedIntervalSummary, Samples } from "../../../model/samples.ts";
import { ALL_OF } from "../../service/baseline.ts";
import { byName, PAUSE_MIN_NS } from "../../service/members.ts";
import { nameForThresholds, whenText } from "./context.ts";

/** An outage this long is an incident even if a long election timeout explains it. */
const NOTABLE_OUTAGE_NS = 2e9;
/** The share of an outage that may precede a heal which caused it, since a heal is recorded once it is complete. */
const BEFORE_HEAL_MAX = 0.1;
/** A stall of the host that is a smaller share of an outage does not explain it. */
const STALLED_SHARE_MIN = 0.1;
const FAULT_NAMES_MAX = 3;

/** How long no member acknowledged a write. Null if that was not measured, or if neither faults nor an outage came. */
export function writePauseText(samples: Samples): string | null {
  const { overview, stretches = [] } = samples;
  const longest = overview?.writeOutage ?? null;
  const outage = samples.outage ?? longest;
  const { writers, isAll, isOfEach } = writePauseOf(outage, samples);
  const through = isAll ? null : ALL_OF.format(writers);
  const never =
    through === null
      ? "Writes never paused on all members at once"
      : `Writes through ${through} never paused${writers.length > 1 ? " at once" : ""}`;
  if (outage === null) {
    const hasWritten = stretches.some(
      ({ loop, faults, classes }) =>
        loop === "open" &&
        faults.length > 0 &&
        classes.some((one) => OPERATIONS[one.class].request !== "get" && one.ok > 0),
    );
    return hasWritten && overview?.writeOutage === null ? never : null;
  }
  // A short gap in which some member had no outage is only the time between two requests to that member.
  if (!isOfEach && Math.max(lengthOf([outage]), lengthOf([longest ?? outage])) < PAUSE_MIN_NS)
    return `${never} for as long as ${formatDuration(PAUSE_MIN_NS)}`;
  const earlier = longest !== null && lengthOf([longest]) > lengthOf([outage]) ? longest : null;
  const before = earlier === null ? "" : `, and before the faults for ${spanText(earlier, samples)}`;
  const paused = through === null ? "Writes paused on all members" : `Writes, which went only to ${through}, paused`;
  return `${isOfEach ? paused : "No member acknowledged a write"} for ${spanText(outage, samples)}${notableText(outage, samples)}${before}`;
}

/** Of whom the sentence on the longest gap between two writes is true. */
interface WritePause {
  /** The members that were asked to write around that time. Empty if the run did not measure its members apart. */
  readonly writers: readonly string[];
  /** Whether that is every member. */
  readonly isAll: boolean;
  /** Whether each of them had such an outage. One member's errors alone make an outage of every gap between writes. */
  readonly isOfEach: boolean;
}

/** Without an `outage`, it covers all open-loop time. */
export function writePauseOf(outage: Span | null, { stretches = [], initialMembers = [] }: Samples): WritePause {
  // Only the first start of a repeated interval is known.
  const isNear = ({ startNs, durationNs, occurrences }: NamedIntervalSummary): boolean =>
    outage === null || (startNs < outage.endNs && (occurrences !== undefined || startNs + durationNs > outage.startNs));
  const places = stretches
    .filter((one) => one.loop === "open" && isNear(one))
    .flatMap(({ places = [] }) => places.filter(({ name, members }) => members.includes(name)));
  const writes = places.flatMap(({ name, classes, outagesNs }) =>
    classes.flatMap((one) => (OPERATIONS[one.class].request === "get" ? [] : { name, outageNs: outagesNs[one.class] })),
  );
  const writers = [...new Set(writes.map(({ name }) => name))].sort(byName);
  // A member's own outage may begin a little later, if it got no request before a fault.
  const hasPaused = (writer: string): boolean =>
    outage === null ||
    writes.some(
      ({ name, outageNs }) => name === writer && outageNs !== undefined && outageNs >= lengthOf([outage]) / 2,
    );
  const isAll = writers.length === 0 || writers.length >= initialMembers.length;
  return { writers, isAll, isOfEach: writers.every(hasPaused) };
}

/** Such as "1.21 s, starting 5.0 s into the run". */
function spanText(outage: Span, samples: Samples): string {
  const { startNs, endNs } = outage;
  const stalledNs = new SpanSet(samples.starvation ?? []).sharedNs(outage);
  const part = stalledNs < endNs - startNs ? formatDuration(stalledNs) : "all";
  const stall = stalledNs > STALLED_SHARE_MIN * (endNs - startNs) ? ` (${part} of it in a stall of the host)` : "";
  const length = `${isUnended(outage, samples) ? "at least " : ""}${formatDuration(endNs - startNs)}`;
  return `${length}${stall}, starting ${(startNs / 1e9).toFixed(1)} s into the run`;
}

/** The fault and the metric of an outage that is longer than a healthy failover; otherwise empty. */
function notableText(outage: Span, samples: Samples): string {
  const { total, electionTimeoutNs } = samples;
  if (electionTimeoutNs === undefined) return "";
  if (lengthOf([outage]) < Math.min(CAMPAIGN_ELECTIONS * electionTimeoutNs, NOTABLE_OUTAGE_NS)) return "";
  // No metric covers all writes. Each kind's outage contains this one, so the shortest comes closest.
  const outagesNs = total?.outagesNs ?? {};
  const [what] = OPERATION_CLASSES.filter((one) => OPERATIONS[one].request !== "get" && one in outagesNs).sort(
    (a, b) => (outagesNs[a] ?? 0) - (outagesNs[b] ?? 0),
  );
  const metric = what === undefined ? "" : ` (${joinMetricName({ what, where: WHOLE_RUN, measure: "outage" })})`;
  return causeText(outage, samples) + metric;
}

/** Whether the writes were still failing when their load ended, and the outage reaches that end. */
function isUnended({ endNs }: Span, { stretches = [] }: Samples): boolean {
  const last = stretches.findLast(({ unendedOutages = [] }) =>
    OPERATION_CLASSES.some((one) => OPERATIONS[one].request !== "get" && unendedOutages.includes(one)),
  );
  return last !== undefined && endNs >= last.startNs + last.durationNs;
}

/** ", during cut" or ", after cut", and ", 6.00 s before crash" for a fault that met an outage under way. */
function causeText(outage: Span, samples: Samples): string {
  const { startNs, endNs } = outage;
  const firstStartNs = (fault: string): number =>
    samples.stretches?.find(({ faults }) => faults.includes(fault))?.startNs ?? startNs;
  const met = (samples.overview?.faultOutages ?? [])
    .filter((one) => one.startNs === startNs && one.endNs === endNs)
    .map(({ fault, metNs }) => ({
      fault,
      leadNs: (metNs ?? firstStartNs(fault)) - startNs,
      isMeasured: metNs !== undefined,
    }));
  // Earlier releases recorded only the first start of a repeating fault. A later one may have met the outage.
  const repeats = (fault: string): boolean =>
    samples.stretches?.some(({ faults, occurrences }) => faults.includes(fault) && occurrences !== undefined) ?? false;
  if (met.some(({ fault, leadNs, isMeasured }) => !isMeasured && leadNs <= -PAUSE_MIN_NS && repeats(fault))) return "";
  // An outage begins with the last success, which is always a little before the fault that causes it.
  const faults = met.flatMap(({ fault, leadNs }) => (leadNs < PAUSE_MIN_NS ? fault : []));
  const [later] = met.filter(({ leadNs }) => leadNs >= PAUSE_MIN_NS).sort((a, b) => a.leadNs - b.leadNs);
  if (later === undefined) return startText(outage, faults, samples);
  const start = faults.length === 0 ? "" : startText(outage, faults, samples);
  // Earlier releases did not record whether that lead was only the time between two sparse writes.
  return later.isMeasured ? `${start}, ${formatDuration(later.leadNs)} before ${later.fault}` : start;
}

/** `faults` were active when the outage began. Empty if it is in no interval. */
function startText({ startNs, endNs }: Span, faults: readonly string[], samples: Samples): string {
  const atNs = startNs + BEFORE_HEAL_MAX * (endNs - startNs);
  const calm = samples.stretches?.findLast((one) => {
    if (one.faults.length > 0 || one.startNs > atNs) return false;
    // An outage that began after a heal can only have met a later occurrence of that fault.
    if (faults.length > 0 && one.startNs < startNs) return false;
    if (one.occurrences === undefined) return atNs < one.startNs + one.durationNs;
    // Only the first start of a repeated interval is known.
    return faults.length === 0 && Object.values(one.outagesNs).some((ns) => ns >= endNs - startNs);
  });
  if (calm !== undefined && faults.every((fault) => calm.name === `after-${fault}`))
    return `,${whenText(calm.name, samples)}`;
  if (faults.length === 0) return "";
  const shown = faults.slice(0, FAULT_NAMES_MAX - 1);
  const names = faults.length > FAULT_NAMES_MAX ? [...shown, `${faults.length - shown.length} more`] : faults;
  return `, during ${[names.slice(0, -1).join(", "), names.at(-1)].filter(Boolean).join(" and ")}`;
}

/** Null if there was no election. */
export function electionsText(samples: Samples): string | null {
  const { total, stretches = [], electionsWithoutFault: unprovoked = 0 } = samples;
  const { elections = 0 } = total ?? {};
  if (elections === 0) return null;
  const count = plural(elections, "election");
  if (unprovoked > 0) return `${count}, ${formatCount(unprovoked)} without a fault (${UNPROVOKED_METRIC})`;
  // Earlier releases did not record which members the faults had disabled.
  if (samples.electionTimeoutNs === undefined) return count;
  // Among equals the last is named, because a member that disrupts the cluster when it returns is the greater news.
  const most = stretches.toSorted((a, b) => excessIn(a, samples) - excessIn(b, samples)).at(-1);
  if (most === undefined || excessIn(most, samples) <= 0) return count;
  // That interval has a line of its own.
  if (most.name === samples.deposition?.interval) return count;
  const share = most.elections === elections ? "" : `, ${formatCount(most.elections ?? 0)} of them`;
  const metric = joinMetricName({ what: "cluster", where: nameForThresholds(most), measure: "elections" });
  return `${count}${share}${whenText(most.name, samples)} (${metric})`;
}

/** The elections beyond the one that follows each loss of a member, or each return of a lost quorum. */
function excessIn(interval: NamedIntervalSummary, { stretches = [], initialMembers = [] }: Samples): number {
  const { elections = 0, faults, disabled, occurrences = 1 } = interval;
  const before = stretches[stretches.indexOf(interval) - 1];
  const hadNoQuorum = before?.disabled !== undefined && before.disabled.length >= initialMembers.length / 2;
  return elections - ((faults.length > 0 && disabled !== undefined) || hadNoQuorum ? occurrences : 0);
}
