/**
 * Makes API servers list again after their watches were cancelled, as the reflector of kube-apiserver's watch cache
 * does. Its watch requires a leader, so a member cancels it after three election timeouts without one. The reflector
 * retries such a watch for a while, and then gives up its cache. A compacted revision makes it give up at once. A
 * broken connection does not, because etcd's client resumes the watch.
 */
import type { Clock } from "../../../../env/clock.ts";
import { pause } from "../../../../env/poll.ts";
import { ETCD_MESSAGES } from "../../../model/etcd-errors.ts";
import type { RunEvent } from "../../../model/events.ts";
import type { Watcher } from "../../watch.ts";

/** The pause before each attempt to list. The watch cache waits for a second or more, which grows with its failures. */
export const RELIST_PAUSE_MS = 2000;
const POLL_MS = 20;

/** `paused` means that the phase ended before the last page. */
export type RelistResult = "completed" | "failed" | "paused";

interface Lister {
  readonly watcher: Pick<Watcher, "open" | "listen">;
  /** Lists all keys, or the rest of them after a pause. */
  relist(): Promise<RelistResult>;
}

/** The lists that began together. They may span several phases. */
interface Storm {
  readonly apiServers: number;
  readonly unfinished: Set<Lister>;
  completed: number;
  /** When the end of a phase stopped the unfinished lists. Undefined while they run. */
  stoppedNs?: number | undefined;
}

interface RelistsOptions {
  /** For how long a watch is retried while its member has no leader. */
  readonly relistAfterMs: number;
  readonly clock: Clock;
  readonly nowNs: () => number;
  readonly onEvent: (event: RunEvent) => void;
}

export class Relists {
  readonly #options: RelistsOptions;
  /** The API servers that have given up their cache, and have not completed a list since. */
  readonly #stale = new Set<Lister>();
  #storm: Storm | null = null;

  constructor(listers: readonly Lister[], options: RelistsOptions) {
    this.#options = options;
    for (const lister of listers) this.#follow(lister);
  }

  /** Runs until `ended` aborts, and resolves when its last request has finished. */
  async run(ended: AbortSignal): Promise<void> {
    while (!ended.aborted) {
      this.#storm ??= await this.#startIfDue(ended);
      if (this.#storm !== null) await this.#continue(this.#storm);
    }
  }

  /** Reports the end of the storm, if there is one. Call it after the last phase, which may leave lists unfinished. */
  endStorm(): void {
    if (this.#storm === null) return;
    const { nowNs, onEvent } = this.#options;
    const { apiServers, completed, stoppedNs } = this.#storm;
    this.#storm = null;
    onEvent({
      atNs: nowNs(),
      kind: "relist-ended",
      apiServers,
      completed,
      ...(stoppedNs !== undefined && { stoppedNs }),
    });
  }

  async #startIfDue(ended: AbortSignal): Promise<Storm | null> {
    const { clock, nowNs, onEvent } = this.#options;
    const isDue = this.#ready().length > 0;
    // The pause also lets the requests that waited for a leader finish, which keeps them out of the relist's metrics.
    await pause(clock, isDue ? RELIST_PAUSE_MS : POLL_MS, ended);
    const listers = this.#ready();
    if (!isDue || ended.aborted || listers.length === 0) return null;
    // A cancellation during the list calls for another.
    for (const lister of listers) this.#stale.delete(lister);
    onEvent({ atNs: nowNs(), kind: "relist-started", apiServers: listers.length });
    return { apiServers: listers.length, unfinished: new Set(listers), completed: 0 };
  }

  async #continue(storm: Storm): Promise<void> {
    storm.stoppedNs = undefined;
    await Promise.all([...storm.unfinished].map((lister) => this.#relist(lister, storm)));
    if (storm.unfinished.size === 0) this.endStorm();
    else storm.stoppedNs = this.#options.nowNs();
  }

  /** A member without a leader can serve no list. That it has accepted the watch again shows that it has one. */
  #ready(): readonly Lister[] {
    return [...this.#stale].filter(({ watcher }) => watcher.open);
  }

  async #relist(lister: Lister, storm: Storm): Promise<void> {
    const result = await lister.relist();
    if (result === "paused") return;
    storm.unfinished.delete(lister);
    if (result === "completed") storm.completed++;
    else this.#stale.add(lister);
  }

  #follow(lister: Lister): void {
    const { nowNs, relistAfterMs } = this.#options;
    let leaderlessSinceNs: number | null = null;
    lister.watcher.listen(({ reason, wasOpen, isCompacted }) => {
      if (wasOpen) leaderlessSinceNs = null;
      if (isCompacted) this.#stale.add(lister);
      if (!reason.includes(ETCD_MESSAGES.noLeader)) return;
      leaderlessSinceNs ??= nowNs();
      if (nowNs() - leaderlessSinceNs >= relistAfterMs * 1e6) this.#stale.add(lister);
    });
  }
}
