/** Owns the watchers of a load: starts them, lets them catch up after the last phase, and closes them. */

import type { Delivery } from "../history/watch-events.ts";
import { settingsOf } from "../plan/workloads.ts";
import { NO_LANE } from "./calls.ts";
import { type CatchUpOptions, waitForWatchers } from "./catch-up.ts";
import { KUBERNETES } from "./kinds/kubernetes/kind.ts";
import { PUT_KIND, UPDATE } from "./kv.ts";
import type { Senders } from "./senders.ts";
import type { Watcher } from "./watch.ts";
import { startWatchers } from "./watchers.ts";

export class WatcherGroup {
  /** Receives the events of the watchers that `end` has kept. */
  onDelivery: ((delivery: Delivery) => void) | null = null;
  readonly #senders: Senders;
  #watchers: readonly Watcher[] = [];

  constructor(senders: Senders) {
    this.#senders = senders;
  }

  /** Empty before `start`. */
  get all(): readonly Watcher[] {
    return this.#watchers;
  }

  /** Resolves with whether all watches were created in time. */
  start(fromRevision: number): Promise<boolean> {
    const senders = this.#senders;
    const { plan } = senders.options;
    this.#watchers = startWatchers({
      ...senders.options,
      members: senders.roster.endpoints,
      network: senders.roster.network,
      clients: plan.clients,
      canceller: senders.mix.canceller,
      requiresLeader: senders.options.profile === "kubernetes" || settingsOf(plan, KUBERNETES) !== null,
      nowNs: senders.nowNs,
      keys: senders.keys,
      workload: senders.workload,
      recorder: senders.recorder,
      fromRevision,
      linkPrng: senders.linkPrng,
      prng: senders.otherPrng,
      loginOf: (watcher) => senders.loginOf(watcher),
    });
    return senders.untilNone(() => this.#watchers.filter((watcher) => !watcher.open).length);
  }

  /** Ends all watches in the history, and closes all but the first `kept` watchers. It may be called again. */
  end(kept: number): void {
    for (const watcher of this.#watchers.slice(0, kept)) watcher.divert((delivery) => this.onDelivery?.(delivery));
    for (const watcher of this.#watchers.slice(kept)) watcher.close();
  }

  /** Resolves with whether all watchers but those on `down` members caught up, without a pause of `idleMs`. */
  caughtUp(idleMs: number, down: readonly string[], options: CatchUpOptions): Promise<boolean> {
    const { clock, signal } = this.#senders.options;
    const isDown = (watcher: number): boolean => down.includes((this.#watchers[watcher] as Watcher).member);
    const fence = (watchers: readonly number[]): Promise<void> => this.#fence(watchers);
    return waitForWatchers(this.#watchers, { ...options, idleMs, clock, signal, isDown, fence });
  }

  /** Puts the first key of each of these watchers, through its own member, and waits for the outcomes. */
  async #fence(watchers: readonly number[]): Promise<void> {
    const { plan, profile } = this.#senders.options;
    // A compare-and-swap may fail, but it then learns the key's revision for the next fence.
    const kind = profile === "kubernetes" ? UPDATE : PUT_KIND;
    const lagging = watchers.map((i) => this.#watchers[i] as Watcher);
    const clientOfKey = new Map(
      lagging.map(({ firstKey, member }) => [firstKey, this.#senders.mix.clientOf(member).number]),
    );
    for (const [key, client] of clientOfKey)
      if (key < this.#senders.ordinaryKeys && this.#senders.calls.hasCapacity)
        this.#senders.calls.begin(plan.phases.length, client, kind, key, null, NO_LANE);
    await this.#senders.drain();
  }
}
