import type { Cluster } from "../cluster/cluster.ts";

/** Members that have applied the same entries for so long, and show different revisions, stay apart. */
const APART_MS = 2000;

/** Sees when members will never agree, long before patience is over. Ask again and again. */
export class Standstill {
  readonly #cluster: Pick<Cluster, "appliedIndexes">;
  #state = "";
  #sinceMs = 0;

  constructor(cluster: Pick<Cluster, "appliedIndexes">) {
    this.#cluster = cluster;
  }

  /** Of `members`, who show these revisions now, those that stay behind the others for good; empty: they may still meet. */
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
    if (!haveSameLog || nowMs - this.#sinceMs < APART_MS) return [];
    const newest = Math.max(...shown.map(([revision]) => revision ?? 0));
    return members.filter((name) => revisions[name] !== newest);
  }
}
