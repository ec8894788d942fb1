/** Duet benchmarking (Bulej et al., ICPE 2020): runs two builds at the same time, so that host noise affects both. */
import { existsSync, readdirSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import type { Plan } from "../../model/plan.ts";
import { allEnded, withClusters } from "../../run/launch/with-cluster.ts";
import { Barrier } from "./barrier.ts";
import { Bench, type BenchBuild, type BenchOptions, type BenchResult } from "./bench.ts";

export interface Duet {
  /** Each build, and each failed run, gets its own subfolder of this one. */
  readonly folder: string;
  readonly builds: { readonly a: BenchBuild; readonly b: BenchBuild };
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
  const a = new Bench(join(folder, "a"), builds.a, load, options);
  const b = new Bench(join(folder, "b"), builds.b, load, options);
  const benches = first === "a" ? [a, b] : [b, a];
  // The faster build waits for the other's preload and faults, or their phases would not overlap.
  const barrier = new Barrier(benches.length);
  try {
    await withClusters(benches, options.interruption, (subjects) =>
      allEnded(
        subjects.map((subject, i) =>
          (benches[i] as Bench)
            .load(subject, i === 0 ? status : () => {}, () => barrier.arrive())
            .finally(() => barrier.leave()),
        ),
      ),
    );
    status("checking the histories");
    return { a: await a.evaluate(folder, percentiles), b: await b.evaluate(folder, percentiles) };
  } finally {
    // The folder of an inconclusive run still holds its logs.
    for (const bench of benches) if (isEmpty(bench.folder)) rmdirSync(bench.folder);
  }
}

function isEmpty(folder: string): boolean {
  return existsSync(folder) && readdirSync(folder).length === 0;
}
