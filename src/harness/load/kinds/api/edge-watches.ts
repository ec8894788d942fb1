/** The watches of `api.edgeValues`: of an empty or inverted range, or from revision -1 or the highest one. */
import type { Prng } from "../../../../base/prng.ts";
import { INT64_MAX } from "../../../model/calls.ts";
import type { WorkloadContext } from "../../kind.ts";
import type { Pauses } from "../../pause.ts";
import type { ApiClient } from "./client.ts";
import { accounted, provokingClient } from "./provoked.ts";
import type { ApiSpace } from "./space.ts";

/** Longer than the 100 ms after which etcd serves all watches that are behind, together. */
const HOLD_MS = 150;

/**
 * etcd's releases differ in which of these they refuse, so either response is accepted. A store that mishandles one
 * crashes or disturbs the other watches, which are checked.
 */
export class EdgeWatches {
  /** One per member. The creator must close them. */
  readonly clients: readonly ApiClient[];
  readonly #space: ApiSpace;
  readonly #context: WorkloadContext;
  readonly #prng: Prng;

  constructor(space: ApiSpace, context: WorkloadContext) {
    this.clients = context.members.map((member) => provokingClient(member, context, context.login));
    this.#space = space;
    this.#context = context;
    this.#prng = context.prng.fork();
  }

  /** Keeps one watch open at a time, until `pauses` is over. */
  async run(pauses: Pauses): Promise<void> {
    const { key, rangeEnd } = this.#space.whole;
    const watches = [
      { key, rangeEnd: key },
      { key: rangeEnd, rangeEnd: key },
      { key, rangeEnd, startRevision: -1 },
      { key, rangeEnd, startRevision: INT64_MAX },
    ];
    while (!pauses.over) {
      const client = this.#prng.pick(this.clients);
      const held = pauses.wait(HOLD_MS);
      await accounted(this.#context, client, "edge-watch", () => client.tryWatch(this.#prng.pick(watches), held));
      await held;
    }
  }
}
