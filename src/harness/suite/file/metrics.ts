/** Distributes the metrics that a suite's history tracks to its entries. */
import { type ListedEntry, plansOf } from "../entry.ts";
import { inheriting, recipientsAmong } from "./thresholds.ts";

/** Adds each of the suite's metrics to the own lists of the `plans` entries that have it. */
export function withSuiteMetrics(entries: readonly ListedEntry[], ofSuite: readonly string[]): readonly ListedEntry[] {
  const eligible = entries.filter(({ part }) => part === "plans");
  const recipients = ofSuite.map((name) =>
    recipientsAmong(eligible, name, (entry, listMetrics) => plansOf(entry).some((plan) => listMetrics(plan).has(name))),
  );
  return entries.map((entry) => {
    const added = ofSuite.filter((_, index) => recipients[index]?.includes(entry));
    return {
      ...entry,
      metrics: [...new Set([...entry.metrics, ...added])],
      ...inheriting(entry, entry.metrics, added),
    };
  });
}
