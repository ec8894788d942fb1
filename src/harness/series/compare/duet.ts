import { existsSync, readdirSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import type { LaunchedTarget, Plan } from "../../model/plan.ts";
import type { Runtime } from "../../run/runtime.ts";
import { Bench, type BenchOptions, type Loaded } from "./bench.ts";

export interface Player {
  readonly runtime: Runtime;
  readonly target: LaunchedTarget;
}

/**
 * Two builds at the same time, each on a new cluster, under the same load: what the machine does meanwhile happens to both. On two cores
 * their CPU a request then differs by 2 % from pair to pair, where it did by 14 % when one ran after the other (Bulej et al., Duet
 * Benchmarking, ICPE 2020).
 */
export class Duet {
  readonly #a: Bench;
  readonly #b: Bench;

  /** `folder`: there each has its own. */
  constructor(folder: string, options: BenchOptions) {
    this.#a = new Bench(join(folder, "a"), options);
    this.#b = new Bench(join(folder, "b"), options);
  }

  /** `first`: whose turn it is where only one can be first. Rejects as `Bench` does; then nothing runs any more. */
  async play(
    players: { readonly a: Player; readonly b: Player },
    load: Plan,
    first: "a" | "b",
    show: (text: string) => void,
    percentiles: readonly number[] = [],
  ): Promise<{ readonly a: Loaded; readonly b: Loaded }> {
    const sides = [
      { bench: this.#a, ...players.a },
      { bench: this.#b, ...players.b },
    ] as const;
    const order = first === "a" ? sides : sides.toReversed();
    try {
      await all(order.map(({ bench, runtime, target }) => bench.launch(runtime, { ...load, target })));
      const runs = await all(order.map(({ bench }, i) => bench.load(i === 0 ? show : () => {}, percentiles)));
      const [a, b] = (first === "a" ? runs : runs.toReversed()) as [Loaded, Loaded];
      return { a, b };
    } finally {
      await all(sides.map(({ bench }) => bench.end()));
      // A failed run leaves its logs.
      for (const { bench } of sides) if (isEmpty(bench.folder)) rmdirSync(bench.folder);
    }
  }

  kill(): void {
    this.#a.kill();
    this.#b.kill();
  }
}

/** Waits for every one, also when one of them rejects: none may go on unseen. */
async function all<Value>(promises: readonly Promise<Value>[]): Promise<readonly Value[]> {
  await Promise.allSettled(promises);
  return await Promise.all(promises);
}

function isEmpty(folder: string): boolean {
  return existsSync(folder) && readdirSync(folder).length === 0;
}
