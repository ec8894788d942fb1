/** Growth: how fast a quantity of a member, or faultline's own memory, rose under a constant load. */

export const GROWTH_MEASURES = [
  "memory-growth",
  "open-files-growth",
  "watchers-growth",
  "db-size-growth",
  "latency-growth",
] as const;
export type GrowthMeasure = (typeof GROWTH_MEASURES)[number];

export interface Growth {
  readonly measure: GrowthMeasure;
  /** Null for faultline itself. */
  readonly member: string | null;
  /** The slope, and the ends of its 95 % confidence interval, in the measure's unit. */
  readonly perHour: number;
  readonly low: number;
  readonly high: number;
  /** The quantity at the start and at the end of the last life that was fitted. */
  readonly from: number;
  readonly to: number;
  /** The time and the number of samples that were fitted. */
  readonly durationNs: number;
  readonly samples: number;
  /** For memory: the life in which it rose most. Unlike the slope, this includes a step and a late leak in full. */
  readonly rise?: MemoryRise;
}

/** A process's resident set just after its warm-up, and at its end. */
export interface MemoryRise {
  readonly warmBytes: number;
  readonly endBytes: number;
}

/** A small heap can double without a leak, so a rise is relative to at least this many bytes. */
export const RISE_BASE_MIN_BYTES = 500e6;

/** The rise as a share of the warm level. It is above 1 if memory more than doubled, and rose by more than 500 MB. */
export function riseShare({ warmBytes, endBytes }: MemoryRise): number {
  return Math.max(0, endBytes - warmBytes) / Math.max(warmBytes, RISE_BASE_MIN_BYTES);
}
