/** Makes some slices of a large read or a hash take time, so that the read can span a snapshot or a compaction. */
import type { Prng } from "../../base/prng.ts";
import type { Clock } from "../../env/clock.ts";
import { Member } from "../../etcd/member/member.ts";
import type { MemberOptions } from "../../etcd/member/options.ts";
import type { World } from "./world.ts";

/** Most slices are quick, so that a read is well under way when a slow one lets other things happen. */
const SLOW_SHARE = 0.3;

export class SlowReadingMember extends Member {
  readonly #clock: Clock;
  readonly #world: World;
  readonly #rng: Prng;

  constructor(options: MemberOptions, world: World, rng: Prng) {
    super(options);
    this.#clock = options.clock;
    this.#world = world;
    this.#rng = rng;
  }

  override async pause(): Promise<void> {
    const { scenario, phase } = this.#world;
    const { generation } = this.store;
    if (scenario.slices !== null && phase === "faults" && this.#rng.float() < SLOW_SHARE) {
      const sliceMs = this.#rng.exponential(scenario.slices.readSliceMs);
      await new Promise<void>((resolve) => this.#clock.after(sliceMs, resolve));
    }
    await super.pause();
    if (generation !== null && generation !== this.store.generation) this.#world.count("reads across a snapshot");
  }
}
