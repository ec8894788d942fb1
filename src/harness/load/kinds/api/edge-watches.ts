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
const PAUSE_MS = 50;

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

  /** Keeps one watch open at a time, until `pauses` is over. `accompany` adds a checked one on the same member. */
  async run(pauses: Pauses, accompany: (member: number, prng: Prng) => void): Promise<void> {
    const { key, rangeEnd } = this.#space.whole;
    const watches = [
      { key, rangeEnd: key },
      { key: rangeEnd, rangeEnd: key },
      { key, rangeEnd, startRevision: -1 },
      { key, rangeEnd, startRevision: INT64_MAX },
    ];
    const hold = (): Promise<void> => pauses.wait(HOLD_MS);
    while (!pauses.over) {
      const member = this.#prng.below(this.clients.length);
      const client = this.clients[member] as ApiClient;
      accompany(member, this.#prng);
      await accounted(this.#context, client, "edge-watch", () => client.tryWatch(this.#prng.pick(watches), hold));
      await pauses.wait(PAUSE_MS);
    }
  }
}
