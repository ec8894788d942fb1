/** Computes `Samples.series`: each operation class in equal buckets of the charted phases. */
import { OPERATION_CLASSES, type OperationClass } from "../model/operations.ts";
import type { Samples, SeriesPoint } from "../model/samples.ts";
import { BUCKETS_MAX, Buckets, bucketWidthNs } from "./buckets.ts";
import { idleNs, lengthOf, type TimedPhase } from "./intervals.ts";
import { ClassTallies, type MeasuredRequest, quantile, Tally } from "./tally.ts";

/** Minimum samples for the p99 of a chart bucket. Lower than for a metric, because a chart only shows the trend. */
const P99_SAMPLES_MIN = 100;
/** A chart bucket is omitted if more than this fraction of it lies between phases. */
const IDLE_SHARE_MAX = 0.1;

export class SeriesTallies {
  #charted: readonly TimedPhase[] = [];
  #columns = columnsFor([]);

  /** Sets the charted phases so far. The first open loop displaces the closed loops before it. */
  cover(charted: readonly TimedPhase[]): void {
    if (charted[0]?.phase !== this.#charted[0]?.phase) this.#columns = columnsFor(charted);
    this.#charted = charted;
    this.#columns.widen(lengthOf(charted) / BUCKETS_MAX);
  }

  add(request: MeasuredRequest): void {
    if (this.#charted.some(({ phase }) => phase.name === request.phase))
      this.#columns.at(request.intendedNs).add(request);
  }

  addDropped(name: OperationClass, atNs: number, count: number): void {
    this.#columns.at(atNs).of(name).addDropped(count);
  }

  /**
   * A point for every class of the mix in every bucket, even an empty one, so that an outage shows as zero. Buckets
   * that span a gap between phases are skipped, because they would look like an outage.
   */
  summary(charted: readonly TimedPhase[]): Pick<Samples, "bucketNs" | "series"> {
    const bucketNs = this.#columns.widthNs;
    const points = new Map<string, SeriesPoint>();
    for (const { phase, startNs, endNs } of charted) {
      const classes = OPERATION_CLASSES.filter((name) => (phase.mix[name] ?? 0) > 0);
      for (let column = Math.floor(startNs / bucketNs); column < Math.ceil(endNs / bucketNs); column++) {
        const span = { startNs: column * bucketNs, endNs: (column + 1) * bucketNs };
        if (idleNs(charted, span) > IDLE_SHARE_MAX * bucketNs) continue;
        for (const name of classes) points.set(`${column} ${name}`, this.#point(column, name));
      }
    }
    return { bucketNs, series: [...points.values()] };
  }

  #point(column: number, name: OperationClass): SeriesPoint {
    const atNs = column * this.#columns.widthNs;
    const { ok, failed, unknown, latency } = this.#columns.get(column).classes.get(name) ?? new Tally();
    const p50Ns = quantile(latency, 0.5, 1);
    return { atNs, class: name, ok, failed, unknown, p50Ns, p99Ns: quantile(latency, 0.99, P99_SAMPLES_MIN) };
  }
}

function columnsFor(charted: readonly TimedPhase[]): Buckets<ClassTallies> {
  return new Buckets(bucketWidthNs(charted), () => new ClassTallies());
}
