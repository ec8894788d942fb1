/** Duet benchmarking (Bulej et al., ICPE 2020): runs two builds at the same time, so that host noise affects both. */
import { existsSync, readdirSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import type { LaunchedTarget, Plan } from "../../model/plan.ts";
import type { Runtime } from "../../run/launch/model.ts";
import { allEnded, withClusters } from "../../run/launch/with-cluster.ts";
import { Bench, type BenchOptions, type BenchResult } from "./bench.ts";

interface DuetBuild {
  readonly runtime: Runtime;
  readonly target: LaunchedTarget;
}

export interface Duet {
  /** Each build gets its own subfolder of this one. */
  readonly folder: string;
  readonly builds: { readonly a: DuetBuild; readonly b: DuetBuild };
  readonly load: Plan;
  /** The build that is started first. */
  readonly first: "a" | "b";
  readonly status: (text: string) => void;
  readonly percentiles?: readonly number[];
}

/**
 * Runs each build on a new cluster, under the same load. On two cores, the ratio of their CPU per request varies by 2 %
 * from pair to pair, compared with 14 % when they run one after the other. Rejects as `withCluster` and `Bench` do.
 */
export async function runDuet(
  { folder, builds, load, first, status, percentiles }: Duet,
  options: BenchOptions,
): Promise<{ readonly a: BenchResult; readonly b: BenchResult }> {
  const benches = [first, first === "a" ? ("b" as const) : ("a" as const)].map((side) => {
    const { runtime, target } = builds[side];
    return new Bench(join(folder, side), runtime, { ...load, target }, options);
  });
  // The faster build waits for the other's preload, or their phases would not overlap.
  const arrive = barrier(benches.length);
  try {
    const runs = await withClusters(benches, options.interruption, (subjects) =>
      allEnded(
        subjects.map((subject, i) =>
          (benches[i] as Bench)
            .load(subject, i === 0 ? status : () => {}, percentiles, () => arrive(i))
            .finally(() => void arrive(i)),
        ),
      ),
    );
    const [a, b] = (first === "a" ? runs : runs.toReversed()) as [BenchResult, BenchResult];
    return { a, b };
  } finally {
    // The folder of a failed run still holds its logs.
    for (const bench of benches) if (isEmpty(bench.folder)) rmdirSync(bench.folder);
  }
}

/** Returns a function whose promise resolves once it has been called with `count` different parties. */
function barrier(count: number): (party: number) => Promise<void> {
  const waiting = new Map<number, () => void>();
  return (party) =>
    new Promise((resolve) => {
      waiting.set(party, resolve);
      if (waiting.size === count) for (const release of waiting.values()) release();
    });
}

function isEmpty(folder: string): boolean {
  return existsSync(folder) && readdirSync(folder).length === 0;
}
