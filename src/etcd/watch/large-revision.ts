/**
 * Delivers a revision that is too large for one event loop turn. Its changes are read from history in slices, and
 * encoded once per group of watchers with the same filter. Each watcher still gets them in one response, or in
 * fragments if it allows them.
 *
 * Watchers that arrive during a pass over the revision share the next pass, instead of starting one each.
 */

import type { Revision } from "../../base/ids.ts";
import { ownedConcat } from "../../base/owned-bytes.ts";
import { keyName } from "../mvcc/key.ts";
import type { ReadLimit, RevisionReader } from "../mvcc/view.ts";
import { groupName } from "./live.ts";
import { RangeIndex } from "./range-index.ts";
import { type EncodedHeader, type OutgoingResponse, piecedResponse, SharedChange } from "./responses.ts";
import type { StreamWatcher } from "./stream.ts";
import { type WatchFilter, wants } from "./watcher.ts";

export interface DeliveryOptions {
  readonly revision: Revision;
  /** Opens the revision for one pass. The delivery closes the reader. */
  readonly read: () => RevisionReader;
  /** Limits one slice: the changes that it reads or the watchers that it sends to, and their bytes. */
  readonly slice: ReadLimit;
  readonly fragmentBytes: number;
  readonly header: () => EncodedHeader;
  /** Called once for each watcher. It has no responses if no event passed its filter. */
  readonly deliver: (watcher: StreamWatcher, responses: readonly OutgoingResponse[]) => void;
}

/** One reading of the revision. */
interface Pass {
  readonly reader: RevisionReader;
  readonly watchers: StreamWatcher[];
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
    this.fragments.at(-1)?.push(ownedConcat(this.#events));
    this.#events = [];
  }
}

export class LargeRevision {
  readonly #options: DeliveryOptions;
  readonly #slices: Generator<void, void> = this.#run();
  #current: Pass | null = null;
  #next: Pass | null = null;

  constructor(options: DeliveryOptions) {
    this.#options = options;
  }

  /** Adds watchers in the state "collecting". One that leaves this state is skipped. */
  add(watchers: readonly StreamWatcher[]): void {
    // The reader is opened now, because it pins the revision against compaction.
    this.#next ??= { reader: this.#options.read(), watchers: [] };
    for (const watcher of watchers) this.#next.watchers.push(watcher);
  }

  /** Runs one slice. Returns true if more remain. */
  step(): boolean {
    return this.#slices.next().done !== true;
  }

  /** Gives up before the store is replaced. Returns the watchers that still lack the revision. */
  abandon(): readonly StreamWatcher[] {
    const passes = [this.#current, this.#next].filter((pass) => pass !== null);
    for (const { reader } of passes) reader.close();
    return passes.flatMap(({ watchers }) => watchers.filter((watcher) => this.#isCollecting(watcher)));
  }

  /** The state alone does not tell: a watcher that has this revision may be collecting a later one. */
  #isCollecting(watcher: StreamWatcher): boolean {
    return watcher.state === "collecting" && watcher.next === this.#options.revision;
  }

  *#run(): Generator<void, void> {
    while (this.#next !== null) {
      this.#current = this.#next;
      this.#next = null;
      yield* this.#deliver(this.#current);
    }
  }

  *#deliver(pass: Pass): Generator<void, void> {
    const { reader, watchers } = pass;
    const { revision, slice, fragmentBytes, deliver } = this.#options;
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
    yield* this.#collect(pass, index);
    reader.close();
    let [sent, bytes] = [0, 0];
    for (const group of groups.values()) {
      for (const watcher of group.watchers) {
        if (sent >= slice.changes || bytes >= slice.bytes) {
          yield;
          [sent, bytes] = [0, 0];
        }
        if (!this.#isCollecting(watcher)) continue;
        deliver(watcher, this.#responses(watcher, group));
        sent++;
        bytes += group.bytes;
      }
    }
  }

  *#collect({ reader, watchers }: Pass, index: RangeIndex<Group>): Generator<void, void> {
    const { slice } = this.#options;
    const touched = new Set<Group>();
    let bytes = 0;
    const endSlice = (): void => {
      for (const group of touched) group.endPiece();
      touched.clear();
      bytes = 0;
    };
    while (watchers.some((watcher) => this.#isCollecting(watcher))) {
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

  #responses({ id, fragment }: StreamWatcher, { fragments }: Group): readonly OutgoingResponse[] {
    if (fragments.length === 0) return [];
    const head = this.#options.header();
    const responses = fragment ? fragments : [fragments.flat()];
    return responses.map((pieces, i) => piecedResponse(head, id, i < responses.length - 1, pieces));
  }
}
