/**
 * Further watches on a watcher's stream, created and cancelled while it is open. Unlike a new stream, they reach a
 * member that is installing a snapshot. Only the reference model checks them.
 */
import type { Prng } from "../../base/prng.ts";
import { FilterType, WatchCreateRequest, type WatchResponse } from "../../proto/gen/etcdserverpb.ts";
import { bytesOf, type ReferenceModel } from "../checkers/reference-model.ts";
import { WatchChecker, type WatchSpec } from "../checkers/watch-responses.ts";
import type { Process } from "../world/machine.ts";
import type { World } from "../world/world.ts";
import { KEY_PREFIX } from "./key-clients.ts";

export type WatchStream = ReturnType<NonNullable<Process["member"]>["watches"]["openStream"]>;

interface SideWatch {
  readonly checker: WatchChecker;
  /** Whether it starts after the revision that its confirmation reports. */
  readonly isFromNow: boolean;
  state: "requested" | "created";
  isCancelled: boolean;
}

const WATCHES_MAX = 2;
/** A watch starts at most this many revisions before the newest, and a third of that after it. */
const BACK = 12;

export class SideWatches {
  readonly #world: World;
  readonly #model: ReferenceModel;
  readonly #rng: Prng;
  readonly #name: () => string;
  readonly #watches = new Map<bigint, SideWatch>();
  #lastId = 0n;

  constructor(world: World, model: ReferenceModel, rng: Prng, name: () => string) {
    this.#world = world;
    this.#model = model;
    this.#rng = rng;
    this.#name = name;
  }

  /** Describes a watch that lacks a response; null if there is none. */
  get lack(): string | null {
    for (const [id, { checker, state, isCancelled }] of this.#watches) {
      if (state === "requested" || isCancelled) return `watch ${id} of ${this.#name()} awaits a confirmation`;
      if (checker.lack !== null) return checker.lack;
    }
    return null;
  }

  /** Creates a watch, in place of the oldest if there are enough. Call it in the member's process. */
  add(stream: WatchStream): void {
    const rng = this.#rng;
    const open = [...this.#watches].filter(([, { isCancelled }]) => !isCancelled);
    for (const [id, watch] of open.slice(0, Math.max(0, open.length + 1 - WATCHES_MAX))) {
      watch.isCancelled = true;
      stream.cancel(id);
    }
    const key = `${KEY_PREFIX}${rng.below(this.#world.scenario.load.keys)}`;
    const spec: WatchSpec = {
      range: rng.float() < 0.3 ? [key, `${key}\0`] : ["a", "z"],
      prevKv: rng.float() < 0.5,
      without: rng.pick([null, null, null, null, "puts", "deletes"]),
    };
    const isFromNow = rng.float() < 0.4;
    const startRevision = isFromNow ? 0 : Math.max(1, this.#model.revision + BACK / 3 - rng.below(BACK));
    const watchId = ++this.#lastId;
    const name = (): string => `watch ${watchId} of ${this.#name()}`;
    const checker = new WatchChecker(this.#world, this.#model, name, spec, startRevision);
    this.#watches.set(watchId, { checker, isFromNow, state: "requested", isCancelled: false });
    this.#world.log("client", () => `${name()} starts ${isFromNow ? "now" : `at revision ${startRevision}`}`);
    stream.create(createRequestOf(spec, { watchId, startRevision, progressNotify: rng.float() < 0.5 }));
  }

  /** A stream's progress notification holds for all of its watches. */
  progressed(response: WatchResponse): void {
    for (const { checker, state } of this.#watches.values()) if (state === "created") checker.received(response);
  }

  received(response: WatchResponse): void {
    const { watchId, created, canceled, compactRevision, header } = response;
    const watch = this.#watches.get(watchId);
    if (watch === undefined || created !== (watch.state === "requested")) {
      const text = `${this.#name()} was sent a response for watch ${watchId}, which is not open`;
      this.#world.fail("answer differs from the twin", text);
    } else if (canceled) {
      if (!watch.isCancelled || compactRevision > 0) watch.checker.compacted(response);
      this.#watches.delete(watchId);
    } else if (created) {
      watch.state = "created";
      if (watch.isFromNow) watch.checker.next = (header?.revision ?? 0) + 1;
    } else watch.checker.received(response);
  }
}

export function createRequestOf(
  { range, prevKv, without }: WatchSpec,
  fields: Partial<WatchCreateRequest>,
): WatchCreateRequest {
  const filters = without === null ? [] : [without === "puts" ? FilterType.NOPUT : FilterType.NODELETE];
  return WatchCreateRequest.create({ key: bytesOf(range[0]), rangeEnd: bytesOf(range[1]), prevKv, filters, ...fields });
}
