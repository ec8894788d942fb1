/** Fits how fast each member's memory, open files, watchers, database and latency grew during a run. */

import { sum } from "../../base/sum.ts";
import { GROWTH_MEASURES, type Growth, type GrowthMeasure, type MemoryRise, riseShare } from "../model/growth.ts";
import type { Phase } from "../model/plan.ts";
import type { Timeline } from "../model/samples.ts";
import type { MemberSamples, ServerSamples } from "../model/server.ts";
import { DRIFT_BATCHES, driftOf } from "../stats/drift.ts";
import { median } from "../stats/median.ts";
import { lengthOf, type Span, type TimedPhase } from "./intervals.ts";

const HOUR_NS = 3600e9;
/** Heaps, caches and logs fill up in the first part of a life, which lasts at least `WARM_UP_MIN_NS`. */
const WARM_UP_SHARE = 0.25;
const WARM_UP_MIN_NS = 120e9;
export const LIFE_MIN_NS = 420e9;
/** A life that is shorter than this share of the longest may be all warm-up, and would drown the better evidence. */
const LIFE_SHARE_MIN = 0.5;
/** The share of a life's warm part that its readings must span. */
const SPANNED_SHARE_MIN = 0.75;
/** A rise starts no later than this, because the first quarter of a night is long enough to hide one. */
const RISE_WARM_UP_MAX_NS = 900e9;
/** A level is the median of this long, and of enough merged samples to drop a spike. */
const LEVEL_NS = 120e9;
const LEVEL_READINGS_MIN = 5;

/** Why a run has no value for a growth. */
export const GROWTH_NEEDS: string = `too few samples (growth needs ${LIFE_MIN_NS / 60e9} minutes of constant load on a running member that reports it)`;

interface Reading extends Span {
  readonly value: number;
}

const READINGS: Readonly<Record<GrowthMeasure, (member: MemberSamples, timeline: Timeline) => readonly Reading[]>> = {
  "memory-growth": ({ process }) => readingsOf(process, ({ residentBytes }) => residentBytes),
  "open-files-growth": ({ metrics }) => readingsOf(metrics, ({ openFiles }) => openFiles),
  "watchers-growth": ({ metrics }) => readingsOf(metrics, ({ watchers }) => watchers),
  "db-size-growth": ({ metrics, compactionCycles }) =>
    compactionCycles === undefined
      ? readingsOf(metrics, ({ dbInUseBytes, dbBytes }) => dbInUseBytes ?? dbBytes)
      : readingsOf(compactionCycles, ({ leastInUseBytes }) => leastInUseBytes),
  "latency-growth": ({ member }, { members, buckets }) =>
    readingsOf(buckets, (bucket) => bucket.members[members.indexOf(member)]?.p50Ns ?? undefined),
};

/** Whether a phase is long enough for a growth, and its load constant. */
export function canShowGrowth({ loop, slices, durationMs }: Phase): boolean {
  const isRamp = loop.kind === "open" && loop.to !== undefined;
  return !isRamp && slices === undefined && durationMs * 1e6 >= LIFE_MIN_NS;
}

/** Every growth that has enough data, in the longest of the measured phases that can show one. */
export function growthOf(
  measured: readonly TimedPhase[],
  server: ServerSamples,
  timeline: Timeline,
): readonly Growth[] {
  const [phase] = measured.filter((timed) => canShowGrowth(timed.phase)).sort((a, b) => lengthOf([b]) - lengthOf([a]));
  if (phase === undefined) return [];
  const longestNs = server.members
    .flatMap((member) => livesOf(member, phase))
    .reduce((longest, life) => Math.max(longest, lengthOf([life])), 0);
  const isLong = (life: Span): boolean => lengthOf([life]) >= LIFE_SHARE_MIN * longestNs;
  const ofMembers = GROWTH_MEASURES.flatMap((measure) =>
    server.members.flatMap((samples) => {
      // A database outlives its process.
      const lives = measure === "db-size-growth" ? [phase] : livesOf(samples, phase).filter(isLong);
      return fit({ measure, member: samples.member }, READINGS[measure](samples, timeline), lives);
    }),
  );
  const ofHarness = readingsOf(server.harness ?? [], ({ residentBytes }) => residentBytes);
  return [...ofMembers, ...fit({ measure: "memory-growth", member: null }, ofHarness, [phase])];
}

/**
 * The parts of the phase between a member's joining, its restarts, and its last sample. They are fitted separately,
 * because a restart frees what has leaked.
 */
function livesOf({ process, restartsNs = [] }: MemberSamples, phase: Span): readonly Span[] {
  const fromNs = Math.max(phase.startNs, process[0]?.startNs ?? -Infinity);
  const untilNs = Math.min(phase.endNs, process.at(-1)?.endNs ?? Infinity);
  const startsNs = [fromNs, ...restartsNs.filter((atNs) => atNs > fromNs && atNs < untilNs)];
  return startsNs.map((startNs, i) => ({ startNs, endNs: startsNs[i + 1] ?? untilNs }));
}

function readingsOf<Sample extends Span>(
  samples: readonly Sample[],
  read: (sample: Sample) => number | undefined,
): readonly Reading[] {
  return samples.flatMap((sample) => {
    const value = read(sample);
    return value === undefined ? [] : { startNs: sample.startNs, endNs: sample.endNs, value };
  });
}

/** One growth over all the lives that have enough readings, or none. */
function fit(
  subject: Pick<Growth, "measure" | "member">,
  readings: readonly Reading[],
  lives: readonly Span[],
): Growth[] {
  const series = lives.map((life) => warmReadings(readings, life)).filter((warm) => warm !== null);
  if (series.length === 0) return [];
  const { slope, ...drift } = driftOf(
    series.map((warm) => warm.map(({ startNs, endNs, value }) => ({ x: (startNs + endNs) / 2 / HOUR_NS, y: value }))),
  );
  const fitted = { durationNs: sum(series.map(spannedNs)), samples: series.flat().length };
  const rises = subject.measure === "memory-growth" ? lives.flatMap((life) => riseIn(readings, life) ?? []) : [];
  const [rise] = rises.sort((a, b) => riseShare(b) - riseShare(a));
  return [{ ...subject, perHour: slope, ...drift, ...fitted, ...(rise && { rise }) }];
}

/** Null if the life has too few readings. */
function riseIn(readings: readonly Reading[], life: Span): MemoryRise | null {
  const warm = warmReadings(readings, life, RISE_WARM_UP_MAX_NS);
  if (warm === null) return null;
  const values = warm.map(({ value }) => value);
  const count = Math.max(LEVEL_READINGS_MIN, Math.round((values.length * LEVEL_NS) / spannedNs(warm)));
  return { warmBytes: median(values.slice(0, count)), endBytes: median(values.slice(-count)) };
}

/**
 * The readings of a life after its warm-up; null if they are too few. A long run merges its samples, so a life must
 * then last about 3 % of the run, or 8 % for latency.
 */
function warmReadings(readings: readonly Reading[], life: Span, warmUpMaxNs = Infinity): readonly Reading[] | null {
  const lifeNs = lengthOf([life]);
  if (lifeNs < LIFE_MIN_NS) return null;
  const warmNs = life.startNs + Math.max(WARM_UP_MIN_NS, Math.min(WARM_UP_SHARE * lifeNs, warmUpMaxNs));
  const warm = readings.filter(({ startNs, endNs }) => startNs >= warmNs && endNs <= life.endNs);
  return warm.length >= DRIFT_BATCHES && spannedNs(warm) >= SPANNED_SHARE_MIN * (life.endNs - warmNs) ? warm : null;
}

function spannedNs(readings: readonly Reading[]): number {
  return (readings.at(-1) as Reading).endNs - (readings[0] as Reading).startNs;
}
