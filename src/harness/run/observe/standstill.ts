/** Detects members whose revisions have permanently diverged. */
import type { Cluster } from "../../cluster/cluster.ts";

/** Members have diverged if they report the same applied index but different revisions for this long. */
const DIVERGED_AFTER_MS = 2000;

/** Lets a run stop waiting for convergence long before its timeout. Call `behind` on every poll. */
export class Standstill {
  readonly #cluster: Pick<Cluster, "appliedIndexes">;
  #state = "";
  #sinceMs = 0;

  constructor(cluster: Pick<Cluster, "appliedIndexes">) {
    this.#cluster = cluster;
  }

  /**
   * Given the current `revisions`, returns the members that are permanently behind. Empty while they may still
   * converge.
   */
  async behind(
    members: readonly string[],
    revisions: Readonly<Record<string, number | null>>,
    nowMs: number,
  ): Promise<readonly string[]> {
    const applied = await this.#cluster.appliedIndexes();
    const shown = members.map((name) => [revisions[name] ?? null, applied[name] ?? null] as const);
    const state = JSON.stringify(shown);
    if (state !== this.#state) [this.#state, this.#sinceMs] = [state, nowMs];
    const [first] = shown;
    const haveSameLog = shown.every(([revision, entry]) => revision !== null && entry !== null && entry === first?.[1]);
    if (!haveSameLog || nowMs - this.#sinceMs < DIVERGED_AFTER_MS) return [];
    const newest = Math.max(...shown.map(([revision]) => revision ?? 0));
    return members.filter((name) => revisions[name] !== newest);
  }
}
