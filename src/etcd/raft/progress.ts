/** A leader's view of one follower's log, and the flow control for replicating to it. */
import { assert } from "../../base/assert.ts";
import type { LogIndex } from "../../base/ids.ts";
import { plus } from "./log.ts";

export type ProgressState = "probe" | "replicate" | "snapshot";

/**
 * A follower is in one of three states:
 *
 *   probe      the match point is unknown, or a message may be lost: send one append and wait for its response
 *   replicate  the logs match up to `match`: pipeline appends, up to the in-flight window
 *   snapshot   the entries that it needs are compacted: send no append until the snapshot transfer ends
 *
 * Invariant: match < next.
 */
export class Progress {
  readonly #window: number;
  #match = 0 as LogIndex;
  #next: LogIndex;
  #state: ProgressState = "probe";
  #probeSent = false;
  /** The last index of each unacknowledged append, oldest first. */
  #inFlight: LogIndex[] = [];
  #advanced = false;
  #stalled = false;
  #needsEmptyAppend = false;
  #active = false;
  #wasActive = false;
  /** In the `snapshot` state, the log base: replication can resume once the peer matches this index. */
  #base = 0 as LogIndex;
  /** True from the request of a snapshot until the peer has also acknowledged the entries that follow it. */
  #isRestoring = false;
  /** The highest commit index sent, whether or not it arrived: heartbeats repeat it. */
  commitSent = 0 as LogIndex;

  constructor(next: LogIndex, window: number) {
    assert(next >= 1 && window >= 1, "progress starts at an entry with a window", { next, window });
    this.#next = next;
    this.#window = window;
  }

  get match(): LogIndex {
    return this.#match;
  }

  get next(): LogIndex {
    return this.#next;
  }

  get state(): ProgressState {
    return this.#state;
  }

  get inFlight(): number {
    return this.#inFlight.length;
  }

  /** Whether the peer responded in the current or the previous election timeout. */
  get isLive(): boolean {
    return this.#active || this.#wasActive;
  }

  /** The index after which a live peer needs the entries in order to go on from its snapshot; otherwise null. */
  get restoresFrom(): LogIndex | null {
    return this.#isRestoring && this.isLive ? (Math.max(this.#base, this.#match) as LogIndex) : null;
  }

  /** Whether an append with entries may be sent now. */
  get maySend(): boolean {
    if (this.#state === "replicate") return this.#inFlight.length < this.#window;
    return this.#state === "probe" && !this.#probeSent;
  }

  /** Whether an append is due even without entries: to probe, or to find out whether earlier appends arrived. */
  get mustSend(): boolean {
    return this.#needsEmptyAppend || (this.#state === "probe" && !this.#probeSent);
  }

  /** Records a sent append that ends at `last`. For an empty append, `last` is `next - 1`. */
  sent(last: LogIndex): void {
    assert(last >= this.#next - 1, "appends go forward", { last, next: this.#next });
    assert(this.#state !== "snapshot", "no append is sent during a snapshot transfer");
    this.#needsEmptyAppend = false;
    if (this.#state === "probe") {
      assert(!this.#probeSent || last < this.#next, "one probe with entries at a time");
      this.#probeSent = true;
      return;
    }
    if (last < this.#next) return;
    assert(this.#inFlight.length < this.#window, "appends in flight fit the window", { window: this.#window });
    this.#inFlight.push(last);
    this.#next = plus(last, 1);
  }

  /** Records that the peer has all entries up to `index`. Responses may be late, duplicated or reordered. */
  accepted(index: LogIndex): void {
    this.markActive();
    if (index > this.#match) {
      this.#match = index;
      this.#advanced = true;
      this.#stalled = false;
    }
    if (index >= (this.#inFlight.at(-1) ?? Infinity)) this.#isRestoring = false;
    while (this.#inFlight.length > 0 && (this.#inFlight[0] as LogIndex) <= index) this.#inFlight.shift();
    // A response to an older append does not end the probe, unless it covers the probed index.
    const isFound = this.#state === "snapshot" ? index >= this.#base : index >= this.#next - 1;
    if (this.#state !== "replicate" && isFound) this.#replicate();
    this.#next = Math.max(this.#next, this.#match + 1) as LogIndex;
  }

  #replicate(): void {
    this.#state = "replicate";
    this.#probeSent = false;
    this.#needsEmptyAppend = false;
    this.#inFlight = [];
    this.#next = plus(this.#match, 1);
  }

  /**
   * Records that the peer's log does not match at `index` but may at `hint`. Returns false if the rejection is stale.
   */
  rejected(index: LogIndex, hint: LogIndex): boolean {
    this.markActive();
    if (index <= this.#match || this.#state === "snapshot") return false;
    if (this.#state === "replicate") {
      this.probe();
      return true;
    }
    if (index !== this.#next - 1) return false;
    this.#next = Math.max(Math.min(index, hint + 1), this.#match + 1) as LogIndex;
    this.#probeSent = false;
    return true;
  }

  /** Falls back to probing from `match`, since appends in flight may be lost. Has no effect in other states. */
  probe(): void {
    if (this.#state !== "replicate") return;
    this.#probeFrom(plus(this.#match, 1), false);
  }

  /** Enters the `snapshot` state, because the peer needs entries at or before the log base `base`. */
  snapshot(base: LogIndex): void {
    assert(this.#state !== "snapshot", "one snapshot at a time");
    assert(this.#next <= base, "a snapshot is sent only for compacted entries", { next: this.#next, base });
    this.#probeFrom(this.#next, false);
    this.#state = "snapshot";
    this.#base = base;
    this.#isRestoring = true;
  }

  /**
   * Leaves the `snapshot` state. `index` is that of the snapshot that the peer accepted, or null on failure. Either way
   * the leader then waits for the peer: an acknowledgement of the snapshot, or a heartbeat response that triggers a
   * retry.
   */
  snapshotEnded(index: LogIndex | null): void {
    if (this.#state !== "snapshot") return;
    this.#stalled = false;
    this.#advanced = true;
    this.#probeFrom(index === null ? this.#next : plus(Math.max(index, this.#match) as LogIndex, 1), true);
  }

  #probeFrom(next: LogIndex, isSent: boolean): void {
    this.#state = "probe";
    this.#probeSent = isSent;
    this.#next = next;
    this.#inFlight = [];
    this.#needsEmptyAppend = false;
  }

  /** Call once per heartbeat interval. Marks the peer as stalled if it has appends outstanding and made no progress. */
  heartbeatElapsed(): void {
    this.#stalled = !this.#advanced && (this.#probeSent || this.#match < this.#next - 1);
    this.#advanced = false;
  }

  markActive(): void {
    this.#active = true;
  }

  /** Call once per election timeout. Returns whether the peer responded since the last call. */
  takeActive(): boolean {
    this.#wasActive = this.#active;
    this.#active = false;
    return this.#wasActive;
  }

  /**
   * Records a heartbeat response. If the peer is stalled, an append or its response may be lost, so an empty append is
   * sent to find out. The entries are not resent: they may still be in transit on a slow link, which duplicates would
   * saturate.
   */
  heartbeatAcknowledged(): void {
    this.markActive();
    if (!this.#stalled || this.#state === "snapshot") return;
    this.#stalled = false;
    this.#needsEmptyAppend = true;
  }
}
