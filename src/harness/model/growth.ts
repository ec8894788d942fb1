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
}
