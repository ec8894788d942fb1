/** Merges what several faults require of the members' flags and disks. */
import type { DiskNeeds } from "../../cluster/disk-faults.ts";

/** Numeric member flags by name, such as "--quota-backend-bytes". */
export type FlagNumbers = Readonly<Record<string, number>>;

/** Merges flag sets. A flag that occurs more than once gets its smallest value. */
export function mergeFlags(all: readonly FlagNumbers[]): FlagNumbers {
  const least: Record<string, number> = {};
  for (const [name, value] of all.flatMap((flags) => Object.entries(flags)))
    least[name] = Math.min(value, least[name] ?? value);
  return least;
}

/** Merges disk requirements. If sizes differ, the largest applies. */
export function mergeDiskNeeds(all: readonly DiskNeeds[]): DiskNeeds {
  const sizes = all.flatMap(({ megabytes }) => (megabytes === undefined ? [] : [megabytes]));
  return {
    ...(sizes.length === 0 ? {} : { megabytes: Math.max(...sizes) }),
    ...(all.some(({ injectable }) => injectable) ? { injectable: true } : {}),
    ...(all.some(({ powerLoss }) => powerLoss) ? { powerLoss: true } : {}),
  };
}
