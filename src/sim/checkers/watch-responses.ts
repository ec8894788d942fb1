/** Checks the responses of one watch against the reference model. */
import type { WatchResponse } from "../../proto/gen/etcdserverpb.ts";
import { type Event, EventType, type KeyValue } from "../../proto/gen/mvccpb.ts";
import type { World } from "../world/world.ts";
import { formatKeyValue, isSame, type ModelKeyValue, type ReferenceModel, textOf } from "./reference-model.ts";

export interface WatchSpec {
  /** The watched key range, end exclusive. */
  readonly range: readonly [string, string];
  readonly prevKv: boolean;
  /** The kind of event that is filtered out, if any. */
  readonly without: "puts" | "deletes" | null;
}

export class WatchChecker {
  /** The first revision that the watch has not received. */
  next: number;
  readonly spec: WatchSpec;
  readonly #world: World;
  readonly #model: ReferenceModel;
  readonly #name: () => string;

  constructor(world: World, model: ReferenceModel, name: () => string, spec: WatchSpec, next: number) {
    this.#world = world;
    this.#model = model;
    this.#name = name;
    this.spec = spec;
    this.next = next;
  }

  /** Describes the first committed change that the watch has not received; null if there is none. */
  get lack(): string | null {
    for (let revision = this.next; revision <= this.#model.revision; revision++)
      if (this.#model.changesAt(revision).some((change) => this.#wants(change)))
        return `${this.#name()} has not been sent revision ${revision} of ${this.#model.revision}`;
    return null;
  }

  /** Checks a response with events, or a progress notification. */
  received({ header, events }: WatchResponse): void {
    const last = events.at(-1)?.kv?.modRevision ?? header?.revision ?? 0;
    // A client resumes after the revision of a notification, so one that lies behind would repeat events.
    this.#expect(events.length > 0 || (last >= this.next - 1 && last <= this.#model.revision), () => {
      return `was told of progress up to ${last}, but is at ${this.next - 1} of ${this.#model.revision}`;
    });
    let place = 0;
    for (let revision = this.next; revision <= last; revision++) {
      for (const held of this.#model.changesAt(revision)) {
        if (!this.#wants(held)) continue;
        const event = events[place++];
        this.#expect(event?.kv != null && this.#isSame(event, event.kv, held), () => {
          const sent =
            event === undefined ? "nothing more" : `${formatKeyValue(event.kv)} of revision ${event.kv?.modRevision}`;
          return `was sent ${sent} with revision ${last}, expected ${held.key} as ${formatKeyValue(held)} of revision ${revision}`;
        });
      }
    }
    this.#expect(
      place === events.length,
      () => `was sent ${events.length} events up to revision ${last}, expected ${place}`,
    );
    this.next = Math.max(this.next, last + 1);
  }

  /** Checks a cancellation that the client did not ask for. Only a compaction may cause one. */
  compacted({ compactRevision, cancelReason }: WatchResponse): void {
    const known = this.#model.compactions.at(-1)?.revision ?? 0;
    this.#expect(compactRevision > this.next && compactRevision <= known, () => {
      return `was canceled at ${this.next}: ${cancelReason}, compacted at ${compactRevision}; the store is compacted at ${known}`;
    });
    this.#world.count("watches compacted");
    this.next = compactRevision;
  }

  #wants({ key, version }: ModelKeyValue): boolean {
    const { range, without } = this.spec;
    return key >= range[0] && key < range[1] && without !== (version === 0 ? "deletes" : "puts");
  }

  /** Compares an event with the model. `prevKv` may be missing if it was compacted, and must otherwise match. */
  #isSame({ type, prevKv }: Event, kv: KeyValue, held: ModelKeyValue): boolean {
    const deletion = type === EventType.DELETE;
    if (deletion ? held.version !== 0 || textOf(kv.key) !== held.key : !isSame(kv, held)) return false;
    if (kv.modRevision !== held.modRevision || !this.spec.prevKv) return kv.modRevision === held.modRevision;
    const before = this.#model.get(held.key, held.modRevision - 1);
    return (
      isSame(prevKv, before) || (prevKv === null && held.modRevision <= (this.#model.compactions.at(-1)?.revision ?? 0))
    );
  }

  #expect(condition: boolean, text: () => string): void {
    if (!condition) this.#world.fail("answer differs from the twin", `${this.#name()} ${text()}`);
  }
}
