/**
 * Tracks one metric across suite runs: maintains its baseline and confirms regressions against it. This is the one
 * definition of a regression. It is sequential, so the result for one suite run never changes with later ones.
 */
import { median, theilSenSlope } from "../../stats/median.ts";
import { costsOf, type Point, STEP_RUNS, stepScore, stepSizeNeeded } from "./step.ts";

/**
 * Maximum baseline size. The baseline is the first values at a level, not a sliding window, which would absorb a
 * regression or a slow drift.
 */
const BASELINE_MAX = 30;
/** Number of values that a baseline needs before a regression can be confirmed against it. */
export const BASELINE_MIN = 3;
/** A baseline leaves out the values that may be distorted if it has this many others. */
export const UNMARKED_MIN = 5;
/** Number of consecutive worse values that confirm a regression, and of good values that resolve it. */
export const CONFIRMING_RUNS = 3;

/**
 * A test for a shift: each of `runs` consecutive values must exceed a limit. A simulation in the tests calibrates the
 * numbers.
 */
interface Test {
  readonly runs: number;
  /** The limit, in standard deviations of the baseline. */
  readonly deviations: number;
  /** A short baseline may have missed the metric's tail, so the limit is at least `caution / length ** 1.5`. */
  readonly caution: number;
}

const FAST: Test = { runs: CONFIRMING_RUNS, deviations: 3.3, caution: 6.5 };
const SLOW: Test = { runs: 5, deviations: 2.4, caution: 4 };
/** Replaces `SLOW` while the baseline is growing. That makes up for the false alarms of the tests for a drift. */
const SLOWEST: Test = { ...SLOW, runs: 6 };
/**
 * Confirming an improvement takes more runs: if a few lucky values became the baseline, the usual level would be a
 * regression.
 */
const IMPROVEMENT: Test = { ...FAST, runs: 8 };
/** The `caution` of the test for a step, which is lower because it also knows the noise after the step. */
const STEP_CAUTION = 2.2;
/** A value beyond this test's limit is far from the baseline. It confirms nothing. */
const FAR: Test = { ...FAST, runs: 1, caution: STEP_CAUTION };
/** Smallest distance that counts as far: 15%. */
const FAR_MIN = Math.log(1.15);
/** A step of this size and t statistic is probable. It confirms nothing either, so it may be wrong more often. */
const PROBABLE = { size: Math.log(1.1), score: 7 } as const;
/** A step counts as detectable if it is confirmed within this many values, in about four series of five. */
export const DETECTION_RUNS = 10;
/** Smallest change that is reported: 5%, on the logarithmic scale. */
const SIZE_MIN = Math.log(1.05);
/**
 * The baseline size from which a bimodal metric has probably shown both modes, such as outages that take one or two
 * elections.
 */
const MODES_KNOWN_AFTER = 15;
const MODE_SIZE_MAX = Math.log(2.5);
/** Maximum number of values by which a regression's start may precede the values that confirm it. */
const LOOK_BACK = 10;
/** Number of the latest values among which a step's start is sought. */
const ONSET_RUNS = IMPROVEMENT.runs + LOOK_BACK;

/**
 * Tests for a drift, which the tests for a shift miss if it begins while the baseline is still growing: the baseline
 * takes it for noise. A line through the latest `runs` values must rise by `deviations` of the values around that line.
 */
const DRIFTS: readonly Omit<Test, "caution">[] = [
  { runs: 20, deviations: 6.6 },
  { runs: 36, deviations: 5 },
];
/** Smallest rise that is reported as a drift: 28%. A smaller one is too often a slow wave in the host's speed. */
const DRIFT_MIN = 0.25;
const LATEST_MAX = Math.max(ONSET_RUNS, ...DRIFTS.map(({ runs }) => runs));

/** A value or a baseline, in the metric's unit. A baseline is marked if one of its values is. */
export interface MarkedValue {
  readonly value: number;
  /** Whether it may be distorted, and so is shown with `~`. */
  readonly isMarked: boolean;
}

/** The values that make up a baseline. A distorted one tends to be worse, and so would hide a regression. */
function baselineAmong<Value extends Pick<MarkedValue, "isMarked">>(values: readonly Value[]): readonly Value[] {
  const unmarked = values.filter(({ isMarked }) => !isMarked);
  return unmarked.length >= UNMARKED_MIN ? unmarked : values;
}

/** The baseline that these values make. Null if there are none. */
export function baselineOf(values: readonly MarkedValue[]): MarkedValue | null {
  const used = baselineAmong(values);
  return used.length === 0 ? null : { value: median(used.map(({ value }) => value)), isMarked: hasMark(used) };
}

function hasMark(values: readonly Pick<MarkedValue, "isMarked">[]): boolean {
  return values.some(({ isMarked }) => isMarked);
}

/** A confirmed regression that is neither fixed nor accepted. */
export interface ConfirmedRegression {
  /** Index of the first regressed value, counting all added values from 0. */
  readonly since: number;
  /** `before` is the baseline and `after` the current level, in the metric's unit. */
  readonly before: number;
  readonly after: number;
  /** Whether `before` includes values that may be distorted. */
  readonly isBeforeMarked: boolean;
  /** The worst value at which it counts as fixed. */
  readonly fixedAt: number;
  /** For a drift, the number of values over which it was confirmed; null for a step. */
  readonly driftRuns: number | null;
}

/** A confirmed change to a better level: a lasting improvement, or the fix of a regression. */
type Improvement = Pick<ConfirmedRegression, "since" | "before" | "isBeforeMarked" | "after">;

/** A change for the worse that is not confirmed: a value far from the baseline, or else a probable step. */
export interface Suspicion extends Improvement {
  readonly kind: "far" | "step";
}

/** Consecutive values that began with a far one, and have neither come back nor confirmed a regression. */
interface Excursion extends Pick<ConfirmedRegression, "since" | "isBeforeMarked"> {
  readonly baseline: number;
  /** The distance from which a value is far. One within half of it has come back. */
  readonly limit: number;
}

interface ProbableStep extends Pick<ConfirmedRegression, "since" | "isBeforeMarked"> {
  readonly baseline: number;
  readonly size: number;
}

interface Level {
  readonly median: number;
  readonly deviation: number;
  readonly costs: readonly number[];
}

/** A level, and the values that make it. */
interface Baseline extends Level {
  readonly points: readonly Point[];
}

interface Shift {
  readonly level: Baseline;
  readonly points: readonly Point[];
  /** The index of the first shifted value, if the test has found it. */
  readonly since?: number;
}

interface Episode extends Pick<ConfirmedRegression, "since" | "driftRuns" | "isBeforeMarked"> {
  readonly baseline: number;
  /** The highest cost at which the regression counts as fixed. */
  readonly fixedAt: number;
  /** The latest costs above `fixedAt`. */
  worse: readonly number[];
  /** The consecutive values at or below `fixedAt` since the last worse one. */
  fixed: Point[];
}

/** The baseline of one series of positive values. Each `add` takes constant time and memory. */
export class BaselineTracker {
  readonly #sign: number;
  #added = 0;
  /**
   * The first values since the metric's last change of baseline, excluding regressions. A test takes as its baseline
   * only those from before the values that it suspects.
   */
  #first: Point[] = [];
  /** The latest values, excluding regressions. May overlap `#first`. */
  #latest: Point[] = [];
  #episode: Episode | null = null;
  #excursion: Excursion | null = null;
  #probable: ProbableStep | null = null;
  /** The levels of the prefixes of `#first`, by their length. Each is used by several tests and values. */
  #levels: Baseline[] = [];

  constructor(better: "lower" | "higher") {
    this.#sign = better === "lower" ? 1 : -1;
  }

  /** The values for `baselineOf`, oldest first. Suspected values join them only when the metric comes back. */
  get baseline(): readonly MarkedValue[] {
    const end = this.#suspectedSince();
    return this.#first
      .filter(({ index }) => index < end)
      .map(({ cost, isMarked }) => ({ value: this.#valueOf(cost), isMarked }));
  }

  /** The index of the baseline's first value. */
  get baselineStart(): number {
    return baselineAmong(this.#first)[0]?.index ?? this.#added;
  }

  /** The smallest detectable step, as a ratio to the baseline. Null while the baseline is too short for any. */
  get detectable(): number | null {
    const since = this.#suspectedSince();
    // Suspected values that were not confirmed in time count as noise in the tests of later ones.
    const level = this.#levelBefore(this.#added - since < DETECTION_RUNS ? since : this.#added);
    return level === null ? null : this.#valueOf(detectableSize(level));
  }

  /** The worst value at which a regression by this ratio would count as fixed. Null without a baseline. */
  fixedAt(ratio: number): number | null {
    const level = this.#levelBefore(this.#suspectedSince());
    return level === null ? null : this.#valueOf(fixedCost(level, Math.abs(Math.log(ratio))));
  }

  /** The unresolved regression; null if none is confirmed or the latest value is back at the baseline. */
  get regression(): ConfirmedRegression | null {
    const episode = this.#episode;
    if (episode === null || episode.fixed.length > 0) return null;
    const { since, driftRuns, baseline, worse, fixedAt, isBeforeMarked } = episode;
    return {
      isBeforeMarked,
      since,
      driftRuns,
      before: this.#valueOf(baseline),
      after: this.#valueOf(median(worse)),
      fixedAt: this.#valueOf(fixedAt),
    };
  }

  /** Null if the latest values are at the baseline, or have confirmed a regression. */
  get suspicion(): Suspicion | null {
    const suspected = this.#probable ?? this.#excursion;
    if (suspected === null) return null;
    const { since, baseline, isBeforeMarked } = suspected;
    const costs = costsOf(this.#latest.filter(({ index }) => index >= since));
    const latest = costs.at(-1) as number;
    const isFar = this.#excursion !== null && latest - this.#excursion.baseline > this.#excursion.limit;
    return {
      kind: isFar ? "far" : "step",
      since,
      before: this.#valueOf(baseline),
      isBeforeMarked,
      after: this.#valueOf(isFar || this.#probable === null ? latest : median(costs)),
    };
  }

  /** Discards the baseline, so that the next value begins a new one. This accepts a regression. */
  restart(): void {
    this.#beginLevel([]);
  }

  /** Returns the improvement that the value confirms, or null. A marked value is tested like any other. */
  add(value: number, isMarked = false): Improvement | null {
    const point = { index: this.#added++, cost: this.#sign * Math.log(value), isMarked };
    if (this.#episode !== null) return this.#follow(this.#episode, point);
    this.#keep(point);
    if (this.#probable === null || this.#isGone(this.#probable)) this.#probable = this.#probableStep();
    return this.#test();
  }

  #suspectedSince(): number {
    return Math.min(this.#excursion?.since ?? this.#added, this.#probable?.since ?? this.#added);
  }

  #keep(point: Point): void {
    const excursion = this.#excursion;
    if (excursion === null || point.cost - excursion.baseline <= excursion.limit / 2)
      this.#excursion = this.#excursionFrom(point);
    // Marked values must not take the room of those that can replace them.
    const rivals = point.isMarked ? this.#first : this.#first.filter(({ isMarked }) => !isMarked);
    if (rivals.length < BASELINE_MAX) this.#first.push(point);
    this.#latest.push(point);
    if (this.#latest.length > LATEST_MAX) this.#latest.shift();
  }

  #excursionFrom(first: Point): Excursion | null {
    const level = this.#levelBefore(first.index);
    if (level === null) return null;
    const limit = Math.max(FAR_MIN, limitOf(level, FAR));
    if (first.cost - level.median <= limit) return null;
    // A level that the baseline has shown repeatedly is a second mode of the metric, and no news.
    if (first.cost - level.median < MODE_SIZE_MAX && countNear(level, first.cost) > 1) return null;
    return { since: first.index, baseline: level.median, isBeforeMarked: hasMark(level.points), limit };
  }

  /** Tries every value that is still known as the start of a step, so that it finds one within the baseline too. */
  #probableStep(): ProbableStep | null {
    const oldest = (this.#latest[0] as Point).index;
    const known = [...this.#first.filter(({ index }) => index < oldest), ...this.#latest];
    const lowest = Math.min(...costsOf(known.slice(-CONFIRMING_RUNS)));
    let best: (ProbableStep & { readonly score: number }) | null = null;
    for (let start = 0; start + CONFIRMING_RUNS <= known.length; start++) {
      const first = known[start] as Point;
      const level = this.#levelBefore(first.index);
      if (level === null) continue;
      const distance = Math.min(lowest, first.cost) - level.median;
      if (distance < Math.max(PROBABLE.size / 2, level.deviation)) continue;
      const costs = costsOf(known.slice(start));
      const size = median(costs) - level.median;
      if (size < PROBABLE.size || distance < size / 2) continue;
      const { deviation } = levelOf([...level.costs, ...costs.map((cost) => cost - size)]);
      const score = size / (deviation * Math.sqrt(1 / level.costs.length + 1 / costs.length));
      if (score <= (best?.score ?? PROBABLE.score)) continue;
      best = { since: first.index, baseline: level.median, isBeforeMarked: hasMark(level.points), size, score };
    }
    return best;
  }

  /** A step that is only probable is close to the noise, so it takes two good values in a row to end it. */
  #isGone({ baseline, size }: ProbableStep): boolean {
    return this.#latest.slice(-2).every(({ cost }) => cost - baseline < size / 2);
  }

  #test(): Improvement | null {
    const fast = this.#shift(FAST, 1);
    const worse = fast !== null && !mayBeSecondMode(fast) ? fast : (this.#slowShift() ?? this.#step());
    const better = this.#shift(IMPROVEMENT, -1);
    const drift = DRIFTS.reduce<Shift | null>((found, test) => found ?? this.#drift(test), null);
    if (worse !== null) this.#open(worse, null);
    else if (better !== null) {
      this.#beginLevel(better.points);
      return this.#improvement(better.level.median, hasMark(better.level.points), better.points);
    } else if (drift !== null) this.#open(drift, drift.points.length);
    return null;
  }

  #slowShift(): Shift | null {
    const slow = this.#shift(SLOW, 1);
    return slow !== null && slow.level.costs.length < BASELINE_MAX ? this.#shift(SLOWEST, 1) : slow;
  }

  /**
   * Detects a step, however long ago among the latest values it began. After every suite run, each of them is tested
   * again as its start, against the baseline as it was before that value.
   */
  #step(): Shift | null {
    const lowest = Math.min(...costsOf(this.#latest.slice(-STEP_RUNS)));
    let best: (Shift & { readonly score: number }) | null = null;
    for (let start = 0; start + STEP_RUNS <= this.#latest.length; start++) {
      const first = this.#latest[start] as Point;
      const level = this.#levelBefore(first.index);
      if (level === null) continue;
      const distance = Math.min(lowest, first.cost) - level.median;
      const { length } = level.costs;
      // This spares most series the test, which sorts their values.
      if (distance < SIZE_MIN / 2) continue;
      const sizeMin = stepSizeMin(length);
      if (distance < sizeMin / 2) continue;
      const points = this.#latest.slice(start);
      if (median(costsOf(points)) - level.median <= sizeMin) continue;
      const score = stepScore(level.points, points);
      if (score !== null && (best === null || score > best.score)) best = { level, points, since: first.index, score };
    }
    return best;
  }

  /** Detects a drift: returns null unless the latest values rise along a line, and end well above the baseline. */
  #drift({ runs, deviations }: (typeof DRIFTS)[number]): Shift | null {
    if (this.#latest.length < runs) return null;
    const points = this.#latest.slice(-runs);
    const earlier = this.#levelBefore((points[0] as Point).index);
    // A complete baseline from before the drift has the true noise, so the tests for a shift suffice.
    if (earlier?.costs.length === BASELINE_MAX) return null;
    const costs = costsOf(points);
    const end = Math.min(...costs.slice(-CONFIRMING_RUNS));
    // This also spares most series the fit, which takes quadratic time.
    if (end - median(costs.slice(0, CONFIRMING_RUNS)) < DRIFT_MIN / 2) return null;
    const slope = theilSenSlope(costs);
    const detrended = levelOf(costs.map((cost, i) => cost - slope * i));
    // A noisy metric sometimes lines up by chance, which a long baseline reveals.
    const known = earlier !== null && earlier.costs.length >= MODES_KNOWN_AFTER ? earlier.deviation : 0;
    if (slope * (runs - 1) < Math.max(DRIFT_MIN, deviations * Math.max(detrended.deviation, known))) return null;
    // A return to the baseline from a spell of better values is no regression.
    const before = (earlier ?? detrended).median;
    const level = { ...detrended, median: before, points: earlier?.points ?? points };
    return end - before < DRIFT_MIN / 2 ? null : { level, points };
  }

  /**
   * Detects a shift: returns null unless each of the latest values is beyond the limit, in `direction`, from the
   * baseline before them.
   */
  #shift(test: Test, direction: 1 | -1): Shift | null {
    const { runs } = test;
    const points = this.#latest.slice(-runs);
    const level = points.length < runs ? null : this.#levelBefore((points[0] as Point).index);
    if (level === null) return null;
    const limit = limitOf(level, test);
    return points.every(({ cost }) => direction * (cost - level.median) > limit) ? { level, points } : null;
  }

  #levelBefore(index: number): Baseline | null {
    const first = this.#first;
    let { length } = first;
    // This runs about a hundred times for each value. Without a gap in the baseline, the first guess is right.
    if (length > 0) length = Math.min(length, index - (first[0] as Point).index);
    while (length > 0 && (first[length - 1] as Point).index >= index) length--;
    if (length < BASELINE_MIN) return null;
    const known = this.#levels[length];
    if (known !== undefined) return known;
    const points = baselineAmong(first.slice(0, length));
    const level = { ...levelOf(costsOf(points)), points };
    this.#levels[length] = level;
    return level;
  }

  #open(shift: Shift, driftRuns: number | null): void {
    const { level, points } = shift;
    const worse = costsOf(points.slice(-CONFIRMING_RUNS));
    const size = median(worse) - level.median;
    const midpoint = level.median + size / 2;
    const onset = shift.since ?? onsetOf(this.#latest.slice(-ONSET_RUNS), midpoint);
    const since = driftRuns === null ? onset : (points[1] as Point).index;
    this.#excursion = null;
    this.#probable = null;
    this.#first = this.#first.filter(({ index }) => index < since);
    this.#latest = [];
    this.#levels = [];
    const fixedAt = fixedCost(level, size);
    this.#episode = {
      since,
      driftRuns,
      baseline: level.median,
      isBeforeMarked: hasMark(level.points),
      fixedAt,
      worse,
      fixed: [],
    };
  }

  /**
   * Updates an unresolved regression with a new value. One good value suspends it, so that a fix shows at once; it
   * takes several to resolve it.
   */
  #follow(episode: Episode, point: Point): Improvement | null {
    if (point.cost > episode.fixedAt) {
      episode.worse = [...episode.worse.slice(1), point.cost];
      episode.fixed = [];
    } else if (episode.fixed.push(point) === CONFIRMING_RUNS) {
      this.#episode = null;
      for (const one of episode.fixed) this.#keep(one);
      return this.#improvement(median(episode.worse), false, episode.fixed);
    }
    return null;
  }

  #improvement(costBefore: number, isBeforeMarked: boolean, points: readonly Point[]): Improvement {
    const since = (points[0] as Point).index;
    return { since, before: this.#valueOf(costBefore), isBeforeMarked, after: this.#valueOf(median(costsOf(points))) };
  }

  #beginLevel(points: readonly Point[]): void {
    this.#first = [...points];
    this.#latest = [...points];
    this.#excursion = null;
    this.#probable = null;
    this.#episode = null;
    this.#levels = [];
  }

  #valueOf(cost: number): number {
    return Math.exp(this.#sign * cost);
  }
}

/**
 * Summarizes a baseline. Its deviation is the root mean square without the largest tenth, so that an outlier does not
 * widen it. The median absolute deviation would also ignore the second mode of a metric such as an outage, which is no
 * outlier.
 */
function levelOf(costs: readonly number[]): Level {
  const middle = median(costs);
  const squares = costs.map((cost) => (cost - middle) ** 2).sort((a, b) => a - b);
  const kept = squares.slice(0, -Math.ceil(squares.length / 10));
  const deviation = Math.sqrt(kept.reduce((sum, square) => sum + square, 0) / (kept.length - 1));
  return { median: middle, deviation, costs };
}

/**
 * How far from the baseline a value must be to count as shifted. A few values may agree by luck, so a short baseline's
 * deviation is inflated.
 */
function limitOf({ deviation, costs: { length } }: Level, { deviations, caution }: Test): number {
  return Math.max(SIZE_MIN, deviations * deviation * (1 + 12 / length), caution / length ** 1.5);
}

function stepSizeMin(baselineLength: number): number {
  return Math.max(SIZE_MIN, STEP_CAUTION / baselineLength ** 1.5);
}

/** The highest cost at which a regression of this size counts as fixed. */
function fixedCost(level: Level, size: number): number {
  return level.median + Math.min(size / 2, limitOf(level, SLOW));
}

/**
 * The smallest step that the slow test or the test for a step is likely to confirm within `DETECTION_RUNS`. Each needs
 * a margin above its limit, because the later values scatter. A simulation in the tests calibrates the margins.
 */
function detectableSize(level: Level): number {
  const { length } = level.costs;
  // A short baseline tends to understate the noise of the values that follow it.
  const deviation = level.deviation * (1 + 8 / length ** 2);
  const bySlowTest = limitOf(level, SLOW) + (0.8 + 16 / length) * deviation;
  const byStepTest = Math.max(stepSizeMin(length), stepSizeNeeded(deviation, length, DETECTION_RUNS)) + deviation;
  return Math.min(bySlowTest, byStepTest);
}

/**
 * Whether a shift could be the second mode of a bimodal metric, which can occur three times in a row. If the baseline
 * has a similar value, or is too short to show such a mode, only the slow test may confirm the shift.
 */
function mayBeSecondMode({ level, points }: Shift): boolean {
  const shifted = median(costsOf(points));
  const size = shifted - level.median;
  if (level.costs.length < MODES_KNOWN_AFTER && size < MODE_SIZE_MAX) return true;
  return countNear(level, shifted) > 0;
}

/** The number of a baseline's values that are similar to `worse`, compared with its distance from the median. */
function countNear(level: Level, worse: number): number {
  return level.costs.filter((cost) => Math.abs(cost - worse) < (worse - level.median) / 4).length;
}

/**
 * The most likely start of a step (CUSUM): the index from which the values above `midpoint` most outnumber those below.
 */
function onsetOf(points: readonly Point[], midpoint: number): number {
  let [sum, best, onset] = [0, Number.NEGATIVE_INFINITY, 0];
  // Skip the oldest point, so that a regression always has a build before it.
  for (const { index, cost } of points.slice(1).reverse()) {
    // Only the sign counts, so that an old outlier does not outweigh the good values after it.
    sum += Math.sign(cost - midpoint);
    if (sum > best) [best, onset] = [sum, index];
  }
  return onset;
}
