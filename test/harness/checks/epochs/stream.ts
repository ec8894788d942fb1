/** Generates the history of a correct store one segment at a time, so that it can be of any length. */
import { Prng } from "../../../../src/base/prng.ts";
import type { Segment } from "../../../../src/harness/checks/epochs/window.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../../src/harness/history/watch-events.ts";
import {
  type CompactionRecord,
  DEADLINE_REASON,
  type ObservedKeyValue,
  type OperationOutcome,
  type OperationRequest,
  type OperationResponse,
} from "../../../../src/harness/model/history.ts";

export interface StreamShape {
  readonly operations: number;
  readonly ratePerSecond: number;
  readonly keys: number;
  readonly isWatched: boolean;
}

const MEMBERS = ["n1", "n2", "n3"];
const CLIENTS = 30;
const SEGMENT_SECONDS = 30;
const COMPACTION_SECONDS = 15;
/** At this interval, every write times out for half a second. Half of them take effect. */
const BURST_SECONDS = 47;
/** How many requests are in flight at once. */
const OVERLAP = 8;

export function* streamOf(shape: StreamShape): Iterable<Segment> {
  const stream = new Stream(shape);
  const length = SEGMENT_SECONDS * shape.ratePerSecond;
  for (let first = 0; first < shape.operations; first += length)
    yield stream.segment(first, Math.min(first + length, shape.operations));
}

class Stream {
  readonly #shape: StreamShape;
  readonly #prng = new Prng(1);
  readonly #keys = new Map<string, ObservedKeyValue>();
  #revision = 1;
  #events = new WatchEvents();

  constructor(shape: StreamShape) {
    this.#shape = shape;
  }

  /** The operations from `first` up to `end`. */
  segment(first: number, end: number): Segment {
    const { ratePerSecond, isWatched } = this.#shape;
    const operations = new Operations();
    const compactions: CompactionRecord[] = [];
    this.#events = new WatchEvents(operations.texts);
    for (let id = first; id < end; id++) {
      const client = id % CLIENTS;
      const member = MEMBERS[client % MEMBERS.length]!;
      const startNs = this.#timeOf(id);
      const endNs = this.#timeOf(id + 1 + this.#prng.below(OVERLAP));
      const request = this.#request(id);
      const outcome = this.#outcome(id, request);
      operations.add({
        type: "operation",
        id,
        client,
        member,
        phase: "load",
        request,
        intendedNs: startNs,
        startNs,
        endNs,
        outcome,
      });
      if ((id + 1) % (COMPACTION_SECONDS * ratePerSecond) === 0)
        compactions.push({
          type: "compaction",
          member,
          revision: this.#revision,
          startNs,
          endNs,
          outcome: { kind: "ok" },
        });
    }
    const opened = {
      type: "watcher",
      watcher: 0,
      member: "n1",
      atNs: 0,
      what: "opened",
      revision: 2,
      reason: "",
    } as const;
    return {
      header: {
        type: "history",
        version: 1,
        run: "stream",
        members: MEMBERS,
        initialRevision: 1,
        watchers: isWatched ? 1 : 0,
        watchEventsLost: 0,
      },
      operations,
      watchEvents: this.#events,
      watchers: isWatched && first === 0 ? [opened] : [],
      leases: [],
      compactions,
      events: [],
      untilNs: this.#timeOf(end),
      isLast: end === this.#shape.operations,
    };
  }

  #timeOf(id: number): number {
    return id * Math.round(1e9 / this.#shape.ratePerSecond);
  }

  #request(id: number): OperationRequest {
    const key = `k${this.#prng.below(this.#shape.keys)}`;
    const roll = this.#prng.below(100);
    if (roll < 70) return { kind: "get", key, serializable: roll < 20 };
    return roll < 98 ? { kind: "put", key, value: String(id) } : { kind: "delete", key };
  }

  #outcome(id: number, request: OperationRequest): OperationOutcome {
    const isBurst = (id / this.#shape.ratePerSecond) % BURST_SECONDS >= BURST_SECONDS - 0.5;
    if (!isBurst || request.kind === "get") return { kind: "ok", response: this.#execute(id, request) };
    if (this.#prng.below(2) === 0) this.#execute(id, request);
    return { kind: "unknown", reason: DEADLINE_REASON };
  }

  #execute(id: number, request: OperationRequest): OperationResponse {
    const { kind, key } = request;
    const old = this.#keys.get(key);
    if (kind === "get") return { kind, revision: this.#revision, kv: old ?? null };
    if (kind === "delete" && old === undefined) return { kind, revision: this.#revision, deleted: 0 };
    const revision = ++this.#revision;
    const value = kind === "put" ? request.value : "";
    const version = kind === "put" ? (old?.version ?? 0) + 1 : 0;
    const createRevision = kind === "put" ? (old?.createRevision ?? revision) : 0;
    if (kind === "put") this.#keys.set(key, { value, createRevision, modRevision: revision, version });
    else this.#keys.delete(key);
    const atNs = this.#timeOf(id);
    if (this.#shape.isWatched)
      this.#events.add({
        type: "event",
        watcher: 0,
        member: "n1",
        atNs,
        kind,
        key,
        value,
        revision,
        version,
        createRevision,
      });
    return kind === "put" ? { kind, revision } : { kind, revision, deleted: 1 };
  }
}
