/**
 * Chooses where an epoch cuts the log and how much of it the past has, and tells which requests that releases.
 *
 * The floor is the oldest revision that a correct store can still be asked about. It stays below each of these:
 *
 * - The newest acknowledged compaction that every member had applied ten seconds earlier, since a lagging member serves
 *   watches and serializable reads from its own state.
 * - The first change that an open watch has yet to deliver.
 * - Every revision that a kept record reads.
 */
import type { Comparison } from "../analysis.ts";
import { APART_NS } from "../replay/compaction-pace.ts";
import { stateErrorOf } from "../replay/errors.ts";
import type { Replay } from "../replay/replay.ts";
import type { Settlement } from "./settlement.ts";
import { lacksRevision } from "./window.ts";

export class Cut {
  readonly revision: number;
  readonly floor: number;
  /** Only the records that ended before this time are released. */
  readonly beforeNs: number;
  readonly #replay: Replay;
  /** 1 for each event that the cut does not release. */
  readonly #stayingEvents: Uint8Array;

  /** `floorMax` is the oldest revision that later records may need. */
  constructor({ replay, compactions }: Comparison, settlement: Settlement, completeNs: number, floorMax: number) {
    this.#replay = replay;
    this.#stayingEvents = new Uint8Array(replay.history.events.length);
    // The pace of a store's own compactions is checked on pairs of responses.
    this.beforeNs = completeNs - (compactions.hasOwn ? APART_NS : 0);
    const highest = this.#highest();
    // A lower floor may put the cut before an unsettled revision, and the records that then stay may read older ones.
    let needed = Math.min(floorMax, highest);
    do {
      this.floor = Math.max(replay.history.floor, settlement.lastSettled(needed));
      this.revision = Math.min(highest, settlement.nextUnsettled(this.floor) - 1);
      this.#markStayingEvents();
      needed = this.#oldestNeeded();
    } while (needed < this.floor);
  }

  /** Whether nothing that a later epoch learns can change the result of request or event `i`. */
  releases(i: number): boolean {
    const { history, gaps } = this.#replay;
    if (i >= history.length) return this.releasesEvent(i - history.length);
    const endNs = history.endNs(i);
    if (endNs >= this.beforeNs) return false;
    return (this.#lacksRevision(i) ? gaps.clock.revisionAfter(endNs) : history.revision(i)) <= this.revision;
  }

  releasesEvent(row: number): boolean {
    return this.#stayingEvents[row] === 0;
  }

  #markStayingEvents(): void {
    const { atNs, revision, length } = this.#replay.history.events;
    for (let row = 0; row < length; row++)
      this.#stayingEvents[row] = Number(atNs.get(row) >= this.beforeNs || revision.get(row) > this.revision);
  }

  /** The highest revision that was known in time, and up to which every acknowledged write can be released. */
  #highest(): number {
    const { history, gaps, unexplained } = this.#replay;
    const late = history.writes.find((write) => history.endNs(write) >= this.beforeNs);
    const limits = [
      gaps.clock.revisionBefore(this.beforeNs),
      late === undefined ? Infinity : history.revision(late) - 1,
    ];
    // A revision that a wrong response made up may still get its write.
    if (unexplained.size > 0) limits.push(history.writeRevisions.at(-1) ?? 0);
    return Math.max(history.initialRevision, Math.min(...limits));
  }

  /** The oldest revision of the model that a request or event needs which stays. */
  #oldestNeeded(): number {
    const { history } = this.#replay;
    let oldest = Infinity;
    for (let i = 0; i < history.length; i++) if (!this.releases(i)) oldest = Math.min(oldest, this.#neededBy(i));
    for (let row = 0; row < history.events.length; row++)
      if (!this.releasesEvent(row)) oldest = Math.min(oldest, history.events.revision.get(row) - 1);
    return Math.max(oldest, history.floor);
  }

  #neededBy(i: number): number {
    const { history, gaps, oracle } = this.#replay;
    if (this.#lacksRevision(i)) return gaps.clock.revisionBefore(history.startNs(i));
    return history.revision(i) > 0 ? oracle.oldestRead(i) : Infinity;
  }

  #lacksRevision(i: number): boolean {
    const { history } = this.#replay;
    const entry = history.entry(i);
    if (entry !== undefined) return lacksRevision(entry);
    return stateErrorOf(history.failure(i)) !== undefined;
  }
}
