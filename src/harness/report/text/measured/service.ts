/** Says what the members served: each read mode, writes and watches, and how stale the serializable reads became. */

import { capitalize, formatDuration, formatShare } from "../../../model/format.ts";
import {
  comparedKinds,
  OPERATIONS,
  type OperationClass,
  readClass,
  readModeOf,
  SERIALIZABLE_CLASSES,
} from "../../../model/operations.ts";
import type { ClassSummary, Samples, SideSummary } from "../../../model/samples.ts";
import { stalenessOf, type Verdict } from "../../../model/verdict.ts";
import { isUnavailable, silenceText } from "../requests.ts";
import { hitName, SIDE_NAMES } from "../sides.ts";
import {
  ALL_OF,
  type Baseline,
  errorsOf,
  type FaultPeriod,
  type Measured,
  requestsOf,
  stalenessNs,
} from "./periods.ts";
import { READ_NOUNS, staleReads } from "./read-cost.ts";

/** A smaller share of errors is left to the tables. */
const ERRORS_MIN = 0.01;
const ANY_OF = new Intl.ListFormat("en-GB", { type: "disjunction" });
const NOT_HIT = "the members that were not hit";
const WRITES = "writes";
const EVENTS = "watch events";

/** How one kind of request, or the watches, fared on some members. */
interface Service {
  readonly name: string;
  readonly isStopped: boolean;
  /** Null if there were too few samples. Of writes, it is that of the most frequent class. */
  readonly medianNs: number | null;
  /** What qualifies the service, such as "up to 3.12 s stale". */
  readonly remarks: readonly string[];
}

/** Null if the period had no reads, writes or watches. */
export function faultServiceText(period: FaultPeriod, samples: Samples, verdict: Verdict): string | null {
  const { when, summary, faults } = period;
  const { initialMembers, overview } = samples;
  const hadPause = overview?.faultOutages.some(({ fault }) => faults.includes(fault)) === true;
  const [hit, others] = (["hit", "others"] as const).map((name) => summary.sides?.find((side) => side.name === name));
  const servicesOn = (side?: SideSummary): readonly Service[] => servicesOf(period, side, verdict);
  // The load may have gone to only one of the sides.
  const clauses = [
    hit && serviceText(hitName(summary.sides ?? [], faults.length), servicesOn(hit)),
    others &&
      (hit?.classes.length
        ? othersText(others, servicesOn(others), hadPause)
        : serviceText(NOT_HIT, servicesOn(others))),
    summary.sides === undefined &&
      serviceText(initialMembers?.length === 1 ? "the member" : "the members", servicesOn()),
  ].filter((text) => typeof text === "string");
  return clauses.length === 0 ? null : capitalize(`${when}, ${clauses.join("; ")}`);
}

/** For a run without faults. Null if it had neither serializable reads nor watchers. */
export function calmServiceText(baseline: Baseline | null, { staleness }: Verdict): string | null {
  const stale = SERIALIZABLE_CLASSES.flatMap((name) => {
    const staleNs = stalenessNs(stalenessOf(name, staleness));
    return staleNs === null ? [] : `${readsName(name)} were ${staleText(staleNs)}`;
  });
  const deliveryNs = baseline?.summary.watchDelivery.p50Ns ?? null;
  const clauses = [
    ...stale,
    ...(deliveryNs === null ? [] : [`a put reached its watchers in ${formatDuration(deliveryNs)} at the median`]),
  ];
  const last = clauses.pop();
  return last === undefined ? null : capitalize(clauses.length === 0 ? last : `${clauses.join(", ")}, and ${last}`);
}

/** Null unless the class is a get or a range. A range needs its mode only if some of those `sent` were serializable. */
export function readsName(name: OperationClass, sent: readonly OperationClass[] = [name]): string | null {
  const { read } = OPERATIONS[name];
  if (read === null) return null;
  return `${comparedKinds(sent).includes(read) ? `${readModeOf(name)} ` : ""}${READ_NOUNS[read]}s`;
}

/** What stopped and what did not. If nothing stopped, the fault can only show in the medians. */
function serviceText(who: string, services: readonly Service[]): string | null {
  if (services.length === 0) return null;
  const stopped = services.filter(({ isStopped }) => isStopped).map(({ name }) => name);
  // What has no median goes last, so that it does not seem to share the next one.
  const served = services
    .filter(({ isStopped }) => !isStopped)
    .sort((a, b) => Number(a.medianNs === null) - Number(b.medianNs === null));
  const listed = (textOf: (service: Service) => string): string =>
    ALL_OF.format(served.map((one) => textOf(one) + (one.remarks.length > 0 ? ` (${one.remarks.join(", ")})` : "")));
  if (stopped.length > 0) {
    const rest = served.length === 0 ? "" : `, but still served ${listed(({ name }) => name)}`;
    return `${who} served no ${ANY_OF.format(stopped)}${rest}`;
  }
  const first = served.find(({ medianNs }) => medianNs !== null);
  const timed = (one: Service): string =>
    one.medianNs === null
      ? one.name
      : `${one.name} in ${one === first ? "a median of " : ""}${formatDuration(one.medianNs)}`;
  return `${who} served ${listed(timed)}`;
}

/**
 * Beside the hit members, the others need few words, unless some of their service stopped too. `hadPause` says that
 * writes paused on all members, as the next sentence will tell.
 */
function othersText({ classes }: SideSummary, services: readonly Service[], hadPause: boolean): string | null {
  if (services.length === 0 || services.some(({ isStopped }) => isStopped))
    return serviceText(SIDE_NAMES.others, services);
  const [failed] = errorRemarks(classes, " of requests");
  const service = hadPause ? "served, apart from a pause" : "kept serving";
  return `${SIDE_NAMES.others} ${service}${failed === undefined ? "" : ` (${failed})`}`;
}

/** On one side, or on all members. */
function servicesOf(period: FaultPeriod, side: SideSummary | undefined, verdict: Verdict): readonly Service[] {
  const { classes } = side ?? period.summary;
  const sent = period.summary.classes.map((one) => one.class);
  const rows = period.reads.filter((row) => row.side === side?.name);
  const wasViolated = staleReads(verdict).some(
    ({ byFault = {}, byMember = {} }) =>
      period.faults.some((fault) => fault in byFault) &&
      (side === undefined || side.members.some((member) => member in byMember)),
  );
  // A finding does not say which kind of read was stale, so the remark goes with the first that is compared.
  const violated = comparedKinds(sent)
    .map((kind) => readClass(kind, "linearizable"))
    .find((name) => wasViolated && sent.includes(name));
  const reads = classes.flatMap((one): readonly Service[] => {
    const name = readsName(one.class, sent);
    if (name === null || requestsOf([one]) === 0) return [];
    const staleNs = stalenessNs(stalenessOf(one.class, rows));
    const remarks = [
      ...(staleNs === null ? [] : [staleText(staleNs)]),
      ...(one.class === violated ? ["some stale, which is a violation"] : []),
      ...errorRemarks([one]),
    ];
    return [{ name, isStopped: isUnavailable(one, true), medianNs: one.latency.p50Ns, remarks }];
  });
  return [...reads, ...writeService(classes), ...watchService(side ?? period.summary, period.summary)];
}

function writeService(classes: readonly ClassSummary[]): readonly Service[] {
  const writes = classes.filter((one) => OPERATIONS[one.class].request !== "get" && requestsOf([one]) > 0);
  if (writes.length === 0) return [];
  // A class of a few requests may have had them all in the fault's first moment, which is no proof of service.
  const main = writes.reduce((most, one) => (requestsOf([one]) > requestsOf([most]) ? one : most));
  return [
    { name: WRITES, isStopped: isUnavailable(main, true), medianNs: main.latency.p50Ns, remarks: errorRemarks(writes) },
  ];
}

/** Nothing if no put was there to be delivered, or if these members had no watchers. */
function watchService(own: Measured | SideSummary, whole: Measured): readonly Service[] {
  const { count, p50Ns } = own.watchDelivery;
  if (count === 0 && !("missingEvents" in own)) return [];
  const puts = whole.classes.filter((one) => OPERATIONS[one.class].request === "put");
  const hasNoPuts = puts.length > 0 && puts.every((one) => isUnavailable(one, true));
  return [{ name: EVENTS, isStopped: hasNoPuts || silenceText(own) !== null, medianNs: p50Ns, remarks: [] }];
}

function errorRemarks(classes: readonly ClassSummary[], ofWhat = ""): readonly string[] {
  const [errors, requests] = [errorsOf(classes), requestsOf(classes)];
  return errors > 0 && errors >= ERRORS_MIN * requests ? [`${formatShare(errors, requests)}${ofWhat} failed`] : [];
}

function staleText(ns: number): string {
  return ns === 0 ? "never stale" : `up to ${formatDuration(ns)} stale`;
}
