/** The rows of the table of measures for quantities that may grow under a constant load. */

import { type GrowthMeasure, RISE_BASE_MIN_BYTES } from "../model/growth.ts";
import { canShowGrowth, GROWTH_NEEDS } from "./growth.ts";
import { unreadMemoryText, unscrapedText } from "./lower-bounds.ts";
import type { Measure, PlannedScope } from "./measure.ts";
import { readGrowth, readMemoryRise } from "./readings.ts";

const GROWTH = {
  better: "lower",
  aggregation: "slope",
  isGrowth: true,
  subjects: ["member"],
  only: "run",
  read: readGrowth,
  isPlanned: ({ phases }: PlannedScope) => phases.some(canShowGrowth),
  whyNoValue: () => GROWTH_NEEDS,
} as const;

export const GROWTH_ROWS: Readonly<Record<GrowthMeasure | "memory-rise", Measure>> = {
  "memory-growth": {
    ...GROWTH,
    label: "memory growth",
    shortLabel: "memory",
    definition:
      "The rise per hour of the resident set of the member in which it is steepest, or of faultline itself. It is fitted between restarts, after a warm-up.",
    unit: "bytes-per-hour",
    subjects: ["member", "harness"],
    qualifiers: { "unreported-member": unreadMemoryText },
    scraped: "without-os",
    chart: "server-memory",
  },
  "memory-rise": {
    ...GROWTH,
    label: "memory rise",
    definition: `The largest rise of any member's resident set from its warm level to the end of its process, as a share of that level or of ${RISE_BASE_MIN_BYTES / 1e6} MB, whichever is more.`,
    unit: "share",
    aggregation: "single value",
    // A healthy heap wanders by tens of megabytes.
    floor: 0.2,
    read: readMemoryRise,
    qualifiers: { "unreported-member": unreadMemoryText },
    scraped: "without-os",
    chart: "server-memory",
  },
  "open-files-growth": {
    ...GROWTH,
    label: "growth of open files",
    shortLabel: "open files",
    definition: "The steepest rise per hour of any member's open file descriptors, which include its sockets.",
    unit: "count-per-hour",
    qualifiers: { "unreported-member": unscrapedText },
    scraped: "always",
    chart: "server-files",
  },
  "watchers-growth": {
    ...GROWTH,
    label: "growth of watchers",
    shortLabel: "watchers",
    definition: "The steepest rise per hour of the number of watchers that any member reported.",
    unit: "count-per-hour",
    qualifiers: { "unreported-member": unscrapedText },
    isEtcdGauge: true,
    scraped: "always",
    chart: "server-watchers",
  },
  "db-size-growth": {
    ...GROWTH,
    label: "database growth",
    shortLabel: "database",
    definition:
      "The steepest rise per hour of the bytes in use in any member's database, at the lowest point of each compaction cycle. Without compactions, every reading counts.",
    unit: "bytes-per-hour",
    qualifiers: { "unreported-member": unscrapedText },
    isEtcdGauge: true,
    scraped: "always",
    chart: "server-database",
  },
  "latency-growth": {
    ...GROWTH,
    label: "latency growth",
    shortLabel: "median latency",
    definition: "The steepest rise per hour of the median latency of the requests to any one member.",
    unit: "ns-per-hour",
    isTimed: true,
    isPerRequest: true,
    chart: "latency-p50",
  },
};
