/**
 * Notices that the store was restored from a backup. A watch would otherwise wait in silence for the revision at which
 * it resumes, and miss every change before that one.
 *
 * A member that is behind a watch usually just lags. Only a linearizable read that is behind too proves a restore. A
 * read that fails proves nothing, and is repeated for as long as the member stays behind.
 */
import type { Clock, Timer } from "../env/clock.ts";
import type { KvClient } from "./kv.ts";

interface Checked {
  readonly request: { readonly key: Uint8Array };
  readonly seenRevision: number;
  readonly memberRevision: number;
}

/** @internal */
export interface RestoreCheckOptions<Watcher> {
  readonly kv: Pick<KvClient, "range">;
  readonly clock: Clock;
  /** The store is at `revision`, although the watch had seen the higher revision `seen` before the read was sent. */
  restored(watcher: Watcher, revision: number, seen: number): void;
  /** A read has failed. */
  failed(watcher: Watcher): void;
}

const RETRY_PAUSE_MS = 50;
const RETRY_PAUSE_MAX_MS = 1000;
/** A watch takes an empty key for the lowest one, but a read refuses it. */
const LOWEST_KEY = Uint8Array.of(0);

/**
 * Checks all watches of a client with one read at a time.
 * @internal
 */
export class RestoreCheck<Watcher extends Checked> {
  readonly #options: RestoreCheckOptions<Watcher>;
  /** The watches that wait for the next read, and those of the read in flight, each with the revision it had seen. */
  readonly #waiting = new Set<Watcher>();
  readonly #reading = new Map<Watcher, number>();
  #isReading = false;
  #retry: Timer | null = null;
  #failures = 0;

  constructor(options: RestoreCheckOptions<Watcher>) {
    this.#options = options;
  }

  /** Call when a member has confirmed the watch. */
  check(watcher: Watcher): void {
    if (!isMemberBehind(watcher)) return;
    this.#waiting.add(watcher);
    if (this.#retry === null) this.#read();
  }

  /** Call when the watch has ended. */
  delete(watcher: Watcher): void {
    this.#waiting.delete(watcher);
    this.#reading.delete(watcher);
    if (this.#waiting.size > 0) return;
    this.#retry?.cancel();
    this.#retry = null;
  }

  #read(): void {
    if (this.#isReading) return;
    for (const watcher of this.#waiting) if (isMemberBehind(watcher)) this.#reading.set(watcher, watcher.seenRevision);
    this.#waiting.clear();
    // The user may read the keys that it watches. If that permission was revoked, a retry takes another watch's key.
    const watcher = [...this.#reading.keys()][this.#failures % this.#reading.size];
    if (watcher === undefined) return;
    const { key } = watcher.request;
    this.#isReading = true;
    this.#options.kv.range({ key: key.length === 0 ? LOWEST_KEY : key }).then(
      ({ header }) => this.#succeeded(header?.revision ?? 0),
      () => this.#failed(),
    );
  }

  /** `revision` is 0 if the store reports none. */
  #succeeded(revision: number): void {
    for (const [watcher, seen] of this.#reading)
      if (revision > 0 && revision < seen) this.#options.restored(watcher, revision, seen);
    this.#reading.clear();
    this.#isReading = false;
    this.#failures = 0;
    this.#read();
  }

  #failed(): void {
    for (const watcher of this.#reading.keys()) {
      this.#waiting.add(watcher);
      this.#options.failed(watcher);
    }
    this.#reading.clear();
    this.#isReading = false;
    if (this.#waiting.size === 0) return;
    const pauseMs = Math.min(RETRY_PAUSE_MAX_MS, RETRY_PAUSE_MS * 2 ** Math.min(this.#failures++, 10));
    this.#retry = this.#options.clock.after(pauseMs, () => {
      this.#retry = null;
      this.#read();
    });
  }
}

function isMemberBehind({ memberRevision, seenRevision }: Checked): boolean {
  return memberRevision < seenRevision;
}
