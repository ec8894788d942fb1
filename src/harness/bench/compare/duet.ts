/** Duet benchmarking (Bulej et al., ICPE 2020): runs two builds at the same time, so that host noise affects both. */
import { existsSync, readdirSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import type { LaunchedTarget, Plan } from "../../model/plan.ts";
import type { Runtime } from "../../run/runtime.ts";
import { Bench, type BenchOptions, type BenchResult } from "./bench.ts";

export interface DuetBuild {
  readonly runtime: Runtime;
  readonly target: LaunchedTarget;
}

/**
 * Runs each build on a new cluster, under the same load. On two cores, the ratio of their CPU per request varies by 2 %
 * from pair to pair, compared with 14 % when they run one after the other.
 */
export class Duet {
  readonly #a: Bench;
  readonly #b: Bench;

  /** Each build gets its own subfolder of `folder`. */
  constructor(folder: string, options: BenchOptions) {
    this.#a = new Bench(join(folder, "a"), options);
    this.#b = new Bench(join(folder, "b"), options);
  }

  /** Runs one pair; `first` is started first. Rejects as `Bench` does, after both clusters have stopped. */
  async run(
    builds: { readonly a: DuetBuild; readonly b: DuetBuild },
    load: Plan,
    first: "a" | "b",
    status: (text: string) => void,
    percentiles: readonly number[] = [],
  ): Promise<{ readonly a: BenchResult; readonly b: BenchResult }> {
    const sides = [
      { bench: this.#a, ...builds.a },
      { bench: this.#b, ...builds.b },
    ] as const;
    const order = first === "a" ? sides : sides.toReversed();
    try {
      await all(order.map(({ bench, runtime, target }) => bench.launch(runtime, { ...load, target })));
      const runs = await all(order.map(({ bench }, i) => bench.load(i === 0 ? status : () => {}, percentiles)));
      const [a, b] = (first === "a" ? runs : runs.toReversed()) as [BenchResult, BenchResult];
      return { a, b };
    } finally {
      await all(sides.map(({ bench }) => bench.end()));
      // The folder of a failed run still holds its logs.
      for (const { bench } of sides) if (isEmpty(bench.folder)) rmdirSync(bench.folder);
    }
  }

  kill(): void {
    this.#a.kill();
    this.#b.kill();
  }
}

/** Like `Promise.all`, but waits for every promise before it rejects, so that no run continues unobserved. */
async function all<Value>(promises: readonly Promise<Value>[]): Promise<readonly Value[]> {
  await Promise.allSettled(promises);
  return await Promise.all(promises);
}

function isEmpty(folder: string): boolean {
  return existsSync(folder) && readdirSync(folder).length === 0;
}
