/** Computes what the report plots over time: requests by class, by member and by error, latencies and watches. */
import { partitionPoint } from "../../base/partition-point.ts";
import type { TimeBucket, Timeline } from "../model/samples.ts";
import { BUCKETS_MAX, Buckets, bucketWidthNs } from "./buckets.ts";
import { isWithin, lengthOf, type Span, type TimedPhase } from "./intervals.ts";
import type { MeasuredPut } from "./puts.ts";
import type { MeasuredRequest } from "./tally.ts";
import { BucketTallies, type Legend } from "./time-bucket.ts";

/** More reasons than this could not be told apart by colour. */
const REASONS_MAX = 6;
/** The most reasons that are counted separately, since a store may word every error differently. */
const COUNTED_REASONS_MAX = 1000;
const REASON_MAX_CHARACTERS = 200;
const OTHER_REASONS = "other errors";
/** A phase has a whole number of buckets, so they may be narrower than the round width by up to this factor. */
const ROUNDING_FACTOR = 1.5;

interface DividedPhase extends TimedPhase {
  readonly buckets: Buckets<BucketTallies>;
}

/** Divides each measured phase into equal buckets, and tallies the operations and watch events in them. */
export class TimelineTallies {
  #phases: readonly DividedPhase[] = [];
  readonly #members = new Set<string>();
  readonly #watched = new Set<string>();
  readonly #errors = new Map<string, number>();

  /** Sets the measured phases so far. */
  cover(measured: readonly TimedPhase[]): void {
    const roundNs = bucketWidthNs(measured);
    const minNs = lengthOf(measured) / BUCKETS_MAX / ROUNDING_FACTOR;
    this.#phases = measured.filter(hasLength).map((timed, i) => {
      const widthNs = lengthOf([timed]) / bucketCount(timed, roundNs);
      const buckets = this.#phases[i]?.buckets ?? new Buckets(widthNs, () => new BucketTallies());
      buckets.widen(minNs);
      return { ...timed, buckets };
    });
  }

  add(request: MeasuredRequest): void {
    const bucket = this.#nearest(request.phase, request.intendedNs);
    if (bucket === undefined) return;
    const reason = request.outcome === "ok" ? "" : this.#countError(request.reason);
    this.#members.add(request.member);
    bucket.scheduled(request, reason);
    this.#holding(request.endNs)?.completed(request, reason);
  }

  /** Adds the deliveries of an event from `member`, in ascending order, with the put whose delivery they measure. */
  addDeliveries(member: string, timesNs: readonly number[], put: MeasuredPut | null): void {
    this.#watched.add(member);
    const first = this.#holding(timesNs[0] as number);
    if (first !== undefined && first === this.#holding(timesNs.at(-1) as number)) first.arrived(member, timesNs.length);
    else for (const atNs of timesNs) this.#holding(atNs)?.arrived(member, 1);
    if (put === null) return;
    const bucket = this.#nearest(put.phase, put.intendedNs);
    bucket?.delivered(member, put.fromNs, timesNs);
    if (put.acknowledgedNs !== null) bucket?.lagged(member, put.acknowledgedNs, timesNs);
  }

  /** Adds a time in which the oldest put that a watcher lacked was that of `acknowledgedNs`, which may lie ahead. */
  addWait(member: string, { startNs, endNs }: Span, acknowledgedNs: number): void {
    for (let i = partitionPoint(this.#phases, (timed) => timed.endNs <= startNs); i < this.#phases.length; i++) {
      const timed = this.#phases[i] as DividedPhase;
      if (timed.startNs >= endNs) return;
      if (timed.phase.loop.kind !== "open") continue;
      const { widthNs } = timed.buckets;
      const untilNs = Math.min(endNs, timed.endNs);
      if (acknowledgedNs < untilNs) this.#watched.add(member);
      const first = Math.floor(Math.max(0, startNs - timed.startNs) / widthNs);
      for (let index = first; timed.startNs + index * widthNs < untilNs; index++) {
        const ageNs = Math.min(untilNs, timed.startNs + (index + 1) * widthNs) - acknowledgedNs;
        // The edge of a bucket could be rounded into its neighbour.
        timed.buckets.at((index + 0.5) * widthNs).wasBehind(member, Math.max(0, Math.round(ageNs)));
      }
    }
  }

  /** `measured` are the covered phases, or their beginning. */
  summary(measured: readonly TimedPhase[]): Timeline {
    const ranked = [...this.#errors].sort((a, b) => b[1] - a[1]).map(([reason]) => reason);
    const named = ranked.filter((reason) => reason !== OTHER_REASONS);
    const reasons = ranked.length > REASONS_MAX ? [...named.slice(0, REASONS_MAX - 1), OTHER_REASONS] : ranked;
    const members = [...this.#members].sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
    const legend = { members, reasons, watched: [...this.#watched] };
    return {
      members,
      reasons: reasons.map((reason) => reason.slice(0, REASON_MAX_CHARACTERS)),
      buckets: measured
        .filter(hasLength)
        .flatMap(({ endNs }, i) => summarize({ ...(this.#phases[i] as DividedPhase), endNs }, legend)),
    };
  }

  /** Returns the reason under which the error is counted. */
  #countError(reason: string): string {
    const counted = this.#errors.has(reason) || this.#errors.size < COUNTED_REASONS_MAX ? reason : OTHER_REASONS;
    this.#errors.set(counted, (this.#errors.get(counted) ?? 0) + 1);
    return counted;
  }

  #phaseAt(atNs: number): DividedPhase | undefined {
    const timed = this.#phases[partitionPoint(this.#phases, ({ endNs }) => endNs <= atNs)];
    return timed !== undefined && isWithin(atNs, timed) ? timed : undefined;
  }

  #holding(atNs: number): BucketTallies | undefined {
    const timed = this.#phaseAt(atNs);
    return timed?.buckets.at(atNs - timed.startNs);
  }

  /** The phase's bucket that is nearest to `atNs`; undefined if the phase is not measured. */
  #nearest(name: string, atNs: number): BucketTallies | undefined {
    let timed = this.#phaseAt(atNs);
    if (timed?.phase.name !== name) {
      const own = this.#phases.filter(({ phase }) => phase.name === name);
      timed = own.findLast(({ startNs }) => startNs <= atNs) ?? own[0];
    }
    return timed?.buckets.at(Math.max(0, Math.min(atNs, timed.endNs - 1) - timed.startNs));
  }
}

function hasLength({ startNs, endNs }: TimedPhase): boolean {
  return endNs > startNs;
}

function bucketCount(timed: TimedPhase, widthNs: number): number {
  return Math.max(1, Math.round(lengthOf([timed]) / widthNs));
}

/** The last bucket ends with the phase, whose length need not have been known when it was divided. */
function summarize(timed: DividedPhase, legend: Legend): readonly TimeBucket[] {
  const { phase, buckets } = timed;
  const count = bucketCount(timed, buckets.widthNs);
  const edgeNs = (i: number): number => (i === count ? timed.endNs : timed.startNs + Math.round(i * buckets.widthNs));
  return Array.from({ length: count }, (_, i) => {
    const bucket = i === count - 1 ? buckets.from(i) : buckets.get(i);
    return { startNs: edgeNs(i), endNs: edgeNs(i + 1), ...bucket.summary(phase, legend) };
  });
}
