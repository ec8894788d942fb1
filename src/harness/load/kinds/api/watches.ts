/** The watches of the `api` workload: a stream of random ones per client, and one of the whole prefix per member. */
import type { Prng } from "../../../../base/prng.ts";
import type { Timer } from "../../../../env/clock.ts";
import type { RecoveryFailure } from "../../../model/account.ts";
import type { RecordedKeyValue } from "../../../model/calls.ts";
import type { Pauses } from "../../pause.ts";
import type { ApiClient, ApiContext } from "./client.ts";
import type { ApiSpace } from "./space.ts";
import { type WatchSpec, WatchStream } from "./watch-stream.ts";

/** The most watches that are open on one stream at a time. */
const OPEN_MAX = 4;
/** The interval at which a progress request is repeated, as Kubernetes does, and at which ended watches are renewed. */
const RETRY_MS = 100;

/** The creator must call `close`. */
export class ApiWatches {
  readonly #space: ApiSpace;
  readonly #context: ApiContext;
  readonly #random = new Map<ApiClient, WatchStream>();
  readonly #whole = new Map<ApiClient, { readonly stream: WatchStream; readonly startRevision: number }>();
  #timer: Timer | null = null;
  #streams = 0;
  #confirmedEarlier = 0;

  constructor(space: ApiSpace, context: ApiContext) {
    this.#space = space;
    this.#context = context;
  }

  /** The number of watches that members have confirmed. */
  get confirmed(): number {
    return this.#current().reduce((sum, stream) => sum + stream.confirmed, this.#confirmedEarlier);
  }

  /**
   * Keeps a watch of the whole prefix, with prev_kv, open through each of `clients`. Its events show the checks what
   * writes of unknown outcome did. A new watch continues where the previous one ended, or at the compaction revision.
   */
  watchAll(clients: readonly ApiClient[]): void {
    for (const client of clients) {
      const last = this.#whole.get(client);
      const stream = (last?.stream.active ?? 0) === 0 ? this.#replace(client, last?.stream) : null;
      if (stream === null) continue;
      const startRevision = Math.max(
        this.#space.firstRevision + 1,
        last?.startRevision ?? 0,
        last?.stream.resumeRevision ?? 0,
      );
      this.#whole.set(client, { stream, startRevision });
      stream.create({ ...this.#space.whole, kinds: "all", prevKv: true, startRevision });
    }
    this.#timer = this.#context.clock.after(RETRY_MS, () => this.watchAll(clients));
  }

  /** Adds a watch to the client's stream. The more are open there, the more likely one of them is cancelled first. */
  add(client: ApiClient, spec: WatchSpec, prng: Prng): void {
    const last = this.#random.get(client);
    const stream = last?.takesWatches === true ? last : this.#replace(client, last);
    if (stream === null) return;
    this.#random.set(client, stream);
    if (stream.active > prng.below(OPEN_MAX)) stream.cancel(prng.below(OPEN_MAX));
    if (stream.active < OPEN_MAX) stream.create(spec);
  }

  /** Requests progress on the client's stream until it responds or the deadline passes. A lagging stream does not. */
  async awaitProgress(client: ApiClient, pauses: Pauses): Promise<void> {
    const stream = this.#random.get(client);
    const before = stream?.progressResponses;
    for (let ms = 0; stream !== undefined && ms < this.#context.deadlineMs && !pauses.over; ms += RETRY_MS) {
      if (stream.progressResponses !== before || !stream.requestProgress()) return;
      await pauses.wait(RETRY_MS);
    }
  }

  /** The open watches that have not yet delivered a put of their member's final state. */
  lagging(finalStates: ReadonlyMap<string, readonly RecordedKeyValue[]>): readonly RecoveryFailure[] {
    return this.#current().flatMap((stream) => stream.lagging(finalStates));
  }

  /** Keeps the watches of the whole prefix from resuming where they ended. Their streams must have broken. */
  restart(): void {
    for (const { stream } of this.#whole.values()) this.#confirmedEarlier += stream.confirmed;
    this.#whole.clear();
  }

  close(reason: string): void {
    this.#timer?.cancel();
    for (const stream of this.#current()) stream.close(reason);
  }

  #current(): WatchStream[] {
    return [...this.#random.values(), ...[...this.#whole.values()].map(({ stream }) => stream)];
  }

  /** Closes `last` and opens a stream in its place. Returns null, and keeps `last`, if the client is not connected. */
  #replace({ connection, member }: ApiClient, last: WatchStream | undefined): WatchStream | null {
    if (connection === null) return null;
    last?.close("the client closed the stream");
    this.#confirmedEarlier += last?.confirmed ?? 0;
    return new WatchStream({ ...this.#context, connection, member, number: this.#streams++, space: this.#space });
  }
}
