/**
 * Delivers a revision that is too large for one event loop turn. Its changes are read from history in slices, and
 * encoded once per group of watchers with the same filter. Each watcher still gets them in one response, or in
 * fragments if it allows them.
 */
import type { Revision } from "../../base/ids.ts";
import { keyName } from "../mvcc/key.ts";
import type { ReadLimit, RevisionReader } from "../mvcc/view.ts";
import { groupName } from "./live.ts";
import { RangeIndex } from "./range-index.ts";
import { type EncodedHeader, joined, piecedResponse, SharedChange } from "./responses.ts";
import type { StreamWatcher } from "./stream.ts";
import { type WatchFilter, wants } from "./watcher.ts";

export interface DeliveryOptions {
  readonly revision: Revision;
  /** The delivery closes it. */
  readonly reader: RevisionReader;
  /** The watchers, all in the state "collecting". One that leaves this state is skipped. */
  readonly watchers: readonly StreamWatcher[];
  /** Limits one slice: the changes that it reads or the watchers that it sends to, and their bytes. */
  readonly slice: ReadLimit;
  readonly fragmentBytes: number;
  readonly header: () => EncodedHeader;
  /** Called for each watcher that has the revision now, or that could not take it because its stream is blocked. */
  readonly finished: (watcher: StreamWatcher, isDelivered: boolean) => void;
}

/** The encoded events for one filter. */
class Group {
  readonly filter: WatchFilter;
  readonly watchers: StreamWatcher[] = [];
  /** The pieces of each fragment. */
  readonly fragments: Uint8Array[][] = [];
  bytes = 0;
  readonly #fragmentBytes: number;
  #lastFragmentBytes = 0;
  /** The events since the last piece. */
  #events: Uint8Array[] = [];

  constructor(filter: WatchFilter, fragmentBytes: number) {
    this.filter = filter;
    this.#fragmentBytes = fragmentBytes;
  }

  add(event: Uint8Array): void {
    if (this.bytes === 0 || this.#lastFragmentBytes + event.length > this.#fragmentBytes) {
      this.endPiece();
      this.fragments.push([]);
      this.#lastFragmentBytes = 0;
    }
    this.#events.push(event);
    this.#lastFragmentBytes += event.length;
    this.bytes += event.length;
  }

  endPiece(): void {
    if (this.#events.length === 0) return;
    this.fragments.at(-1)?.push(joined(this.#events));
    this.#events = [];
  }
}

export class LargeRevision {
  readonly #options: DeliveryOptions;
  readonly #slices: Generator<void, void> = this.#deliver();

  constructor(options: DeliveryOptions) {
    this.#options = options;
  }

  /** Runs one slice. Returns true if more remain. */
  step(): boolean {
    return this.#slices.next().done !== true;
  }

  /** Gives up before the store is replaced. The watchers that still lack the revision finish without it. */
  abandon(): void {
    const { reader, watchers, finished } = this.#options;
    // Only the rest of the list still belongs to this delivery: an earlier watcher may be collecting a later revision.
    for (const watcher of watchers) if (this.#isWaiting(watcher)) finished(watcher, false);
    reader.close();
  }

  #isWaiting(watcher: StreamWatcher): boolean {
    return watcher.state === "collecting" && watcher.next === this.#options.revision;
  }

  *#deliver(): Generator<void, void> {
    const { revision, reader, watchers, slice, fragmentBytes } = this.#options;
    const groups = new Map<string, Group>();
    const index = new RangeIndex<Group>();
    for (const watcher of watchers) {
      const name = groupName(watcher, revision);
      let group = groups.get(name);
      if (group === undefined) {
        group = new Group(watcher, fragmentBytes);
        groups.set(name, group);
        index.add(watcher.range, group);
      }
      group.watchers.push(watcher);
    }
    yield* this.#collect(index);
    reader.close();
    let [sent, bytes] = [0, 0];
    for (const group of groups.values()) {
      for (const watcher of group.watchers) {
        if (sent >= slice.changes || bytes >= slice.bytes) {
          yield;
          [sent, bytes] = [0, 0];
        }
        if (!this.#isWaiting(watcher)) continue;
        this.#send(watcher, group);
        sent++;
        bytes += group.bytes;
      }
    }
  }

  *#collect(index: RangeIndex<Group>): Generator<void, void> {
    const { reader, watchers, slice } = this.#options;
    const touched = new Set<Group>();
    let bytes = 0;
    const endSlice = (): void => {
      for (const group of touched) group.endPiece();
      touched.clear();
      bytes = 0;
    };
    while (watchers.some((watcher) => this.#isWaiting(watcher))) {
      const changes = reader.next(slice);
      if (changes === null) return;
      for (const kv of changes) {
        if (bytes >= slice.bytes) yield endSlice();
        const change = new SharedChange(kv, () => reader.previousOf(kv));
        index.each(keyName(kv.key), (group) => {
          if (!wants(group.filter, kv)) return;
          const event = change.event(group.filter.prevKv).bytes;
          group.add(event);
          touched.add(group);
          bytes += event.length;
        });
      }
      yield endSlice();
    }
  }

  #send(watcher: StreamWatcher, { fragments }: Group): void {
    const { header, finished } = this.#options;
    const { stream, id } = watcher;
    const isDelivered = fragments.length === 0 || !stream.blocked;
    if (fragments.length > 0 && isDelivered) {
      watcher.quiet = false;
      const head = header();
      const responses = watcher.fragment ? fragments : [fragments.flat()];
      for (const [i, pieces] of responses.entries())
        stream.send(piecedResponse(head, id, i < responses.length - 1, pieces));
    }
    // A sink may close its stream from inside `send`.
    if (this.#isWaiting(watcher)) finished(watcher, isDelivered);
  }
}
