/**
 * Answers "should we use serializable reads?" for one cluster. The saving is that of the table's best row, and each
 * risk that of its worst. No marked figure is quoted.
 */
import { sum } from "../../../base/sum.ts";
import { isFarOff, lacksMeasurement } from "../../model/delays.ts";
import { formatCount, formatRoughDuration, formatShare } from "../../model/format.ts";
import { hasLists, healthyPlaces, isLeftBehind, oldValuesText, pauseOf, percentileText, placeText } from "./answer.ts";
import { hasMark } from "./disturbance.ts";
import type { Service } from "./observations.ts";
import { READ_MODES } from "./options.ts";
import { ofLists, type Partition, type Place, sidesOf } from "./places.ts";
import type { ClusterResult } from "./series.ts";

interface Conclusions {
  readonly isAnswered: boolean;
  /** The answer, or why there is none. */
  readonly answer: string;
  /** The paragraphs that support the answer. */
  readonly findings: readonly string[];
  readonly advice: string | null;
}

/** The share of a linearizable read's latency below which a saving is not worth the risk of an old value. */
const SAVING_MIN = 0.1;
/** The share of the saving by which a marked serializable median may understate it. */
const SAVING_ERROR_MAX = 0.25;
/** The share of the greatest saving below which another is quoted too. */
const SMALL_SAVING = 1 / 3;
const ONLY_CHECKS = "The exit code means only that the consistency checks passed.";
const LIGHTER_LOAD = "with more cores, or with a lower `--rate`";

export function conclude(cluster: ClusterResult): Conclusions {
  const places = healthyPlaces(cluster);
  const partitioned = partitionFindings(cluster);
  if (isDisturbed(cluster)) {
    const { cause, advice } = disturbanceOf(cluster);
    return {
      isAnswered: false,
      answer: `Cannot tell how much time serializable reads save, because ${cause}.`,
      findings: [`Do not quote the figures marked with ~. ${ONLY_CHECKS}`, ...partitioned],
      advice,
    };
  }
  if (lacksMedians(places))
    return {
      isAnswered: false,
      answer: "Cannot tell how much time serializable reads save, because too few reads succeeded.",
      findings: [ONLY_CHECKS, ...partitioned],
      advice: "Run again with a larger `--budget`, or a higher `--rate`.",
    };
  return {
    isAnswered: true,
    answer: `${answerText(cluster)}${roundTripCaveat(cluster)}.`,
    findings: [
      [...readFindings(places, nounOf(cluster)), ...watchFindings(places)].join(" "),
      ...(hasLists(cluster) ? [readFindings(ofLists(places), "list").join(" ")] : []),
      ...partitioned,
    ],
    advice: partitionAdvice(cluster),
  };
}

/** Whether the host disturbed the median latency of a get in the healthy cluster, on which the answer rests. */
export function isDisturbed(cluster: ClusterResult): boolean {
  return hasDisturbedMedians(healthyPlaces(cluster));
}

function hasDisturbedMedians(places: readonly Place[]): boolean {
  if (
    places.some(
      ({ linearizable, serializable }) => hasMark(linearizable, "p50") || serializable.disturbed.includes("p50"),
    )
  )
    return true;
  // The true median of reads that were sent late lies between 0 and the marked one, so a short one changes little.
  const errorMaxNs = savesLittle(places) ? 0 : SAVING_ERROR_MAX * Math.max(...places.map(savingNs));
  return places.some(({ serializable }) => hasMark(serializable, "p50") && (serializable.p50Ns ?? 0) > errorMaxNs);
}

function savingNs({ linearizable, serializable }: Place): number {
  return (linearizable.p50Ns ?? 0) - (serializable.p50Ns ?? 0);
}

function savesLittle(places: readonly Place[]): boolean {
  return places.every((place) => savingNs(place) < SAVING_MIN * (place.linearizable.p50Ns ?? 0));
}

function lacksMedians(places: readonly Place[]): boolean {
  return places.length === 0 || places.some((place) => READ_MODES.some((mode) => place[mode].p50Ns === null));
}

/** What a sentence calls the reads of one key, or of a range of keys. */
type Noun = "read" | "get" | "list";

function nounOf(cluster: ClusterResult): Noun {
  return hasLists(cluster) ? "get" : "read";
}

/** What disturbed a cluster of which `isDisturbed` holds, and what to do about it. */
export function disturbanceOf({ limits }: ClusterResult): { readonly cause: string; readonly advice: string } {
  const names = limits.healthy.map(({ name }) => name);
  if (names.includes("the run's use of all cores"))
    return { cause: "the benchmark used all of the host's cores", advice: `Run again ${LIGHTER_LOAD}.` };
  return {
    cause: names.includes("the host") ? "the host stalled" : "the host was overloaded",
    advice: `Run again while nothing else uses the host's CPU or disk. If nothing else was running, try ${LIGHTER_LOAD}.`,
  };
}

function answerText(cluster: ClusterResult): string {
  const gets = healthyPlaces(cluster);
  const lists = ofLists(gets);
  const hasListMedians = !lacksMedians(lists) && !hasDisturbedMedians(lists);
  const noun = nounOf(cluster);
  if (savesLittle(gets) && (!hasListMedians || savesLittle(lists))) {
    const measured = hasListMedians ? "read" : noun;
    return `Keep linearizable ${measured}s: serializable ones save less than ${100 * SAVING_MIN} % of a ${measured}'s time`;
  }
  const savingText = (places: readonly Place[], of: Noun): string =>
    `${savesLittle(places) ? "little" : formatRoughDuration(Math.max(...places.map(savingNs)))} of a typical ${of}`;
  const savings = [savingText(gets, noun), ...(hasListMedians ? [savingText(lists, "list")] : [])].join(" and ");
  if (cluster.members === 1) return `With a single member, serializable reads save ${savings}`;
  return `Use serializable reads only where an old value is acceptable: they save ${savesLittle(gets) ? "" : "up to "}${savings}`;
}

/** Names the round trips that the answer holds for, if they may not be the requested ones. */
function roundTripCaveat({ roundTrips }: ClusterResult): string {
  const values = roundTrips.filter(isFarOff).map(({ measuredMs }) => `${measuredMs} ms`);
  const caveats = [
    ...(values.length > 0 ? [`round trips that took ${values.join(" and ")} before the load`] : []),
    ...(roundTrips.some(lacksMeasurement) ? ["round trips that could not be measured"] : []),
  ];
  return caveats.length === 0 ? "" : `, at ${caveats.join(", and at ")}`;
}

/** The medians and the staleness of one kind of read in the healthy cluster. */
function readFindings(places: readonly Place[], noun: Noun): readonly string[] {
  return [latencyText(places, noun), ...lagFindings(places, noun), ...oldValueFindings(places, noun)];
}

function latencyText(places: readonly Place[], noun: Noun): string {
  const cannotTell = `Cannot tell how much time serializable ${noun}s save, because`;
  if (hasDisturbedMedians(places)) return `${cannotTell} the host disturbed their medians.`;
  const place = worst(places, ({ linearizable }) => linearizable.p50Ns);
  if (place === undefined || lacksMedians(places))
    return `${cannotTell} too few succeeded. A larger budget gives more.`;
  const [serializable, linearizable] = READ_MODES.map((mode) => percentileText(place[mode], "p50"));
  const start = `Through ${placeText(place)}, the median ${noun} takes`;
  if (hasMark(place.serializable, "p50"))
    return `${start} ${linearizable} if linearizable. Serializable ${noun}s were sent too late to measure their median exactly.`;
  return `${start} ${serializable} if serializable and ${linearizable} if linearizable.${nearestText(places, place)}`;
}

/** Names the place that saves least, if the answer's saving would mislead its clients. */
function nearestText(places: readonly Place[], slowest: Place): string {
  const nearest = worst(places, (place) => (hasMark(place.serializable, "p50") ? null : -savingNs(place)));
  if (nearest === undefined || nearest === slowest || savingNs(nearest) >= SMALL_SAVING * savingNs(slowest)) return "";
  const [serializable, linearizable] = READ_MODES.map((mode) => percentileText(nearest[mode], "p50"));
  return ` Through ${placeText(nearest)}, it takes ${serializable} and ${linearizable}.`;
}

function oldValueFindings(places: readonly Place[], noun: Noun): readonly string[] {
  const place = worst(places, ({ serializable }) => serializable.outdated);
  if (place === undefined) return [];
  if (hasMark(place.serializable, "outdated"))
    return [`Serializable ${noun}s can return an old value, but a stall of the host prevented measuring how often.`];
  if (place.serializable.outdated !== 0)
    return [
      `Through ${placeText(place)}, ${oldValuesText(place.serializable)} serializable ${noun}s hit a key that was just written, and returned an old value.`,
    ];
  const reads = formatCount(sum(places.map(({ serializable }) => serializable.successes)));
  const hasLag = places.some(({ serializable }) => (serializable.staleNs ?? 0) > 0);
  const reason = hasLag ? "because none happened to hit a key that was just written" : "but that is no guarantee";
  return [`None of ${reads} serializable ${noun}s returned an old value, ${reason}.`];
}

function lagFindings(places: readonly Place[], noun: Noun): readonly string[] {
  const reads = worst(places, ({ serializable }) => serializable.staleNs)?.serializable;
  if (!reads?.staleNs) return [];
  if (hasMark(reads, "stale")) return ["A stall prevented measuring how far a healthy member falls behind."];
  return [
    `In the healthy cluster, serializable ${noun}s were up to ${formatRoughDuration(reads.staleNs)} behind, so one can miss a write that recent.`,
  ];
}

function watchFindings(places: readonly Place[]): readonly string[] {
  const place = worst(places, ({ watch }) => watch.p50Ns);
  if (place === undefined || hasMark(place.watch, "p50")) return [];
  return [
    `Through ${placeText(place)}, the median watch event arrives ${percentileText(place.watch, "p50")} after its write began.`,
  ];
}

function partitionFindings({ partitions }: ClusterResult): readonly string[] {
  const minorities = partitions
    .map((partition) => sidesOf(partition).minority)
    .filter((place) => READ_MODES.every((mode) => place[mode].answered !== null));
  const minority = worst(minorities, ({ serializable }) => 1 - (serializable.answered ?? 0));
  if (minority === undefined) return [];
  const { linearizable, serializable } = minority;
  const served = `A member that is cut off from the quorum serves ${servedText(linearizable)} linearizable reads and ${servedText(serializable)} serializable ones`;
  if (!isLeftBehind(minority) || serializable.answered === 0) return [`${served}.`];
  return [`${served}, from data that ages until the partition ends.`];
}

function servedText({ answered, disturbed }: Service): string {
  if (answered === null || disturbed.includes("answered")) return "an unknown share of";
  if (answered === 0) return "no";
  return answered === 1 ? "all" : `${formatShare(answered, 1)} of`;
}

function partitionAdvice({ partitions }: ClusterResult): string | null {
  if (partitions.length === 0) return null;
  const advice = "Where a value must be current, use linearizable reads and retry them on another member.";
  const majorities = partitions.map((partition) => sidesOf(partition).majority).filter(({ hasQuorum }) => hasQuorum);
  const stopped = majorities.filter(
    ({ linearizable }) => linearizable.answered !== null && linearizable.pauseNs === null,
  );
  if (stopped.some(({ linearizable }) => !hasMark(linearizable, "answered")))
    return `${advice} In a partition, linearizable reads stopped on the majority side too.`;
  if (stopped.length > 0)
    return `${advice} Run again on an idle host to see whether the majority serves linearizable reads in a partition.`;
  const pauseIn = (partition: Partition): number | null => {
    const { majority } = sidesOf(partition);
    return majority.hasQuorum ? pauseOf(majority, "linearizable") : null;
  };
  const paused = partitions.filter((partition) => pauseIn(partition) !== null);
  const longest = worst(paused, pauseIn);
  const reads = longest && sidesOf(longest).majority.linearizable;
  if (!reads?.pauseNs) return advice;
  const length = reads.disturbed.includes("pause")
    ? "run again on an idle host to measure its length"
    : `up to ${formatRoughDuration(reads.pauseNs)} here`;
  const isOnlyForLeader = paused.every((partition) => sidesOf(partition).minority.hasLeader);
  return `${advice} Allow for a pause when ${isOnlyForLeader ? "the leader is cut off" : "a partition begins"} (${length}).`;
}

/** The item with the greatest value, of those that have one. */
function worst<Item>(items: readonly Item[], valueAt: (item: Item) => number | null): Item | undefined {
  return items.filter((item) => valueAt(item) !== null).sort((a, b) => (valueAt(b) ?? 0) - (valueAt(a) ?? 0))[0];
}
