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
import type { Backoff } from "./backoff.ts";

/** The pause before a storm. The watch cache waits for a second before it lists again. */
export const RELIST_PAUSE_MS = 2000;
const POLL_MS = 20;

/** `paused` means that the phase ended before the last page. */
export type RelistResult = "completed" | "failed" | "paused";

interface Lister {
  readonly watcher: Pick<Watcher, "open" | "listen">;
  /** Lists all keys, or the rest of them after a pause. */
  relist(): Promise<RelistResult>;
  /**
   * With a back-off, the API server keeps its own time: it retries within a storm, and joins one that has begun.
   * Without one, it waits for the next storm.
   */
  readonly backoff?: Backoff | undefined;
}

/** Where one API server stands in a storm. */
type Progress = "due" | "listing" | RelistResult | { readonly retryAtNs: number };

/** The lists that began together, and those that joined them. They may span several phases. */
interface Storm {
  readonly apiServers: number;
  readonly unfinished: Map<Lister, Progress>;
  laterLists: number;
  completed: number;
  /** When the end of a phase stopped the unfinished lists. Undefined while they run. */
  stoppedNs?: number | undefined;
}

interface RelistsOptions {
  /** For how long a watch is retried while its member has no leader. */
  readonly relistAfterMs: number;
  /** Whether requests stay in flight at the end of a phase, which otherwise waits for them. Default: false. */
  readonly outlastsPhases?: boolean;
  readonly clock: Clock;
  readonly nowNs: () => number;
  readonly onEvent: (event: RunEvent) => void;
}

export class Relists {
  readonly #options: RelistsOptions;
  /** The API servers that have given up their cache, and have not completed a list since. */
  readonly #stale = new Set<Lister>();
  readonly #inFlight = new Set<Promise<void>>();
  #storm: Storm | null = null;
  #isRunning = false;

  constructor(listers: readonly Lister[], options: RelistsOptions) {
    this.#options = options;
    for (const lister of listers) this.#follow(lister);
  }

  /** Runs until `ended` aborts. */
  async run(ended: AbortSignal): Promise<void> {
    const { clock, nowNs, outlastsPhases = false } = this.#options;
    this.#isRunning = true;
    if (this.#storm !== null) this.#storm.stoppedNs = undefined;
    this.#takeResults();
    while (!ended.aborted) {
      this.#storm ??= await this.#startIfDue(ended);
      if (this.#storm === null) continue;
      this.#sendDueLists(this.#storm);
      await pause(clock, POLL_MS, ended);
    }
    if (!outlastsPhases) await this.idle();
    this.#isRunning = false;
    if (this.#storm !== null) this.#storm.stoppedNs = nowNs();
  }

  /** Resolves when the requests in flight have finished. */
  async idle(): Promise<void> {
    await Promise.all(this.#inFlight);
  }

  /** Reports the end of the storm, if there is one. Call it after the last phase, which may leave lists unfinished. */
  endStorm(): void {
    if (this.#storm === null) return;
    const { nowNs, onEvent } = this.#options;
    const { apiServers, laterLists, completed, stoppedNs } = this.#storm;
    this.#storm = null;
    onEvent({
      atNs: nowNs(),
      kind: "relist-ended",
      apiServers,
      ...(laterLists > 0 && { laterLists }),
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
    const unfinished = new Map<Lister, Progress>(listers.map((lister) => [lister, "due"]));
    return { apiServers: listers.length, unfinished, laterLists: 0, completed: 0 };
  }

  #sendDueLists(storm: Storm): void {
    for (const [lister, progress] of storm.unfinished) {
      if (progress === "due" || progress === "paused") this.#send(lister, storm);
      else if (typeof progress === "object" && progress.retryAtNs <= this.#options.nowNs()) {
        // It joins again below, unless its member is gone, which must not keep the storm open.
        storm.unfinished.delete(lister);
        this.#stale.add(lister);
      }
    }
    for (const lister of this.#ready()) {
      if (lister.backoff === undefined || storm.unfinished.has(lister)) continue;
      this.#stale.delete(lister);
      storm.laterLists++;
      this.#send(lister, storm);
    }
    if (storm.unfinished.size === 0) this.endStorm();
  }

  /** A member without a leader can serve no list. That it has accepted the watch again shows that it has one. */
  #ready(): readonly Lister[] {
    return [...this.#stale].filter(({ watcher }) => watcher.open);
  }

  #send(lister: Lister, storm: Storm): void {
    storm.unfinished.set(lister, "listing");
    const sent = lister.relist().then((result) => {
      this.#inFlight.delete(sent);
      storm.unfinished.set(lister, result);
      // A list that ends after the last phase has not completed in the time that the run has measured.
      if (this.#isRunning) this.#takeResults();
    });
    this.#inFlight.add(sent);
  }

  #takeResults(): void {
    const storm = this.#storm;
    if (storm === null) return;
    const nowNs = this.#options.nowNs();
    for (const [lister, progress] of storm.unfinished) {
      if (progress !== "completed" && progress !== "failed") continue;
      storm.unfinished.delete(lister);
      if (progress === "completed") storm.completed++;
      else if (lister.backoff === undefined) this.#stale.add(lister);
      else storm.unfinished.set(lister, { retryAtNs: nowNs + lister.backoff(nowNs / 1e6) * 1e6 });
    }
    if (storm.unfinished.size === 0) this.endStorm();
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
