/**
 * Decides when a machine compacts its Raft log: at the scenario's threshold, or as often as possible during a fault.
 */
import type { MemberOptions } from "../../etcd/member/options.ts";
import type { LogCompactionPlan } from "../model.ts";
import type { World } from "./world.ts";

interface Forced {
  readonly catchUpEntries: number;
}

export class LogCompactions {
  readonly #plan: LogCompactionPlan;
  /** The active faults; the most recent one applies. */
  readonly #forced = new Set<Forced>();

  constructor(plan: LogCompactionPlan) {
    this.#plan = plan;
  }

  /** Forces compactions that keep `catchUpEntries` entries, until the returned function is called. */
  force(catchUpEntries: number): () => void {
    const forced = { catchUpEntries };
    this.#forced.add(forced);
    return () => void this.#forced.delete(forced);
  }

  /**
   * Counts a log compaction for coverage. If a fault forced it, also counts each of the `circumstances` that is true.
   */
  count(world: World, circumstances: Readonly<Record<string, boolean>>): void {
    world.count("logs cut");
    if (this.#forced.size === 0) return;
    world.count("logs cut by a fault");
    for (const [name, isTrue] of Object.entries(circumstances)) if (isTrue) world.count(`logs cut by a fault ${name}`);
  }

  /** Returns `options` with getters for the compaction limits, so that faults take effect in a running member. */
  applyTo(options: MemberOptions): MemberOptions {
    const plan = this.#plan;
    const last = (): Forced | undefined => [...this.#forced].at(-1);
    return {
      ...options,
      get snapshotCount() {
        return last() === undefined ? plan.snapshotCount : 1;
      },
      get catchUpEntries() {
        return last()?.catchUpEntries ?? plan.catchUpEntries;
      },
    };
  }
}
