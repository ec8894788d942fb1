import type { DiskNeeds } from "../../cluster/disk-faults.ts";

/** "--quota-backend-bytes" -> 1000 */
export type FlagNumbers = Readonly<Record<string, number>>;

/** Of all of these each flag once, with the smallest of its numbers. */
export function leastOf(all: readonly FlagNumbers[]): FlagNumbers {
  const least: Record<string, number> = {};
  for (const [name, value] of all.flatMap((flags) => Object.entries(flags)))
    least[name] = Math.min(value, least[name] ?? value);
  return least;
}

/** Disks that do for all of these: where sizes differ, the largest. */
export function allNeeds(all: readonly DiskNeeds[]): DiskNeeds {
  const sizes = all.flatMap(({ megabytes }) => (megabytes === undefined ? [] : [megabytes]));
  return {
    ...(sizes.length === 0 ? {} : { megabytes: Math.max(...sizes) }),
    ...(all.some(({ injectable }) => injectable) ? { injectable: true } : {}),
    ...(all.some(({ powerLoss }) => powerLoss) ? { powerLoss: true } : {}),
  };
}
