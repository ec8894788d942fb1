/** A simulated store whose faults cut members off, so that the metrics of each side are known by construction. */
import { partitionPoint } from "../../../src/base/partition-point.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { DEADLINE_REASON } from "../../../src/harness/model/history.ts";
import { OPERATIONS } from "../../../src/harness/model/operations.ts";

export const MS = 1e6;
export const SECOND = 1e9;
export const MEMBERS = ["n1", "n2", "n3"];
export const END_NS = 60 * SECOND;
export const DEADLINE_NS = 2 * SECOND;
/** Each member gets one request of each class this often. */
const TICK_NS = 50 * MS;
const CLASSES = ["put", "get-linearizable", "get-serializable"] as const;

/**
 * The times are in seconds. A fault named "nemesis" cuts off no member. The others do from `placed` until `back`, which
 * default to the times of their events. `healing` is the recorded start of the heal.
 */
export type Cut = readonly [
  fault: string,
  members: readonly string[],
  from: number,
  to: number,
  effect?: { readonly placed?: number; readonly back?: number; readonly healing?: number },
];

/**
 * A request takes 2 ms, and an event 3 ms more. A member that is cut off serves serializable reads from its old state.
 * Its other requests and its watcher wait for the heal. A put that times out meanwhile takes effect then.
 */
export class SplitStore {
  readonly events: readonly RunEvent[];
  readonly #cuts: readonly Cut[];
  readonly #requests = [];
  /** The puts in the order of their revisions, which start at 2. */
  readonly #log;
  readonly #lostAfterNs: number;
  readonly #lengthNs: number;

  /** A watcher that is cut off never gets the events from `lostAfterNs` until the heal, as after a compaction. */
  constructor(cuts: readonly Cut[], otherEvents: readonly RunEvent[] = [], lostAfterNs = Infinity, lengthNs = END_NS) {
    this.#lengthNs = lengthNs;
    this.#lostAfterNs = lostAfterNs;
    this.#cuts = cuts
      .filter(([fault]) => fault !== "nemesis")
      .map(([fault, members, from, to, { placed = from, back = to } = {}]) => [fault, members, placed, back]);
    this.events = [
      { atNs: 0, kind: "phase-started", phase: "steady" },
      ...cuts.flatMap(([fault, members, from, to, { placed = from, healing = to } = {}]) => [
        { atNs: from * SECOND, kind: "fault-injected", fault, members, description: "", placedNs: placed * SECOND },
        { atNs: to * SECOND, kind: "fault-healed", fault, sinceNs: healing * SECOND },
      ]),
      ...otherEvents,
      { atNs: lengthNs, kind: "phase-ended", phase: "steady" },
    ].sort((a, b) => a.atNs - b.atNs);
    for (let startNs = MS; startNs < lengthNs; startNs += TICK_NS) {
      for (const member of MEMBERS) {
        for (const name of CLASSES) {
          const endNs = (name === "get-serializable" ? startNs : this.#connectedNs(member, startNs)) + 2 * MS;
          this.#requests.push({ id: this.#requests.length, name, member, startNs, endNs });
        }
      }
    }
    this.#log = this.#requests.filter(({ name }) => name === "put").sort((a, b) => a.endNs - b.endNs);
    for (const [position, put] of this.#log.entries()) put.revision = position + 2;
  }

  /** The requests that started in this time, and the events that arrived in it or after the load. */
  segment(fromNs: number, untilNs: number) {
    const operations = new Operations();
    const { members, phases, keys } = operations.texts;
    const key = keys.code("key");
    for (const { id, name, member, startNs, endNs, revision } of this.#requests) {
      if (startNs < fromNs || startNs >= untilNs) continue;
      const row = operations.begin(
        0,
        members.code(member),
        phases.code("steady"),
        key,
        startNs,
        startNs,
        OPERATIONS[name],
      );
      operations.id.set(row, id);
      if (name === "put") operations.value.set(row, id);
      if (endNs - startNs > DEADLINE_NS) operations.fail(row, startNs + DEADLINE_NS, "unknown", DEADLINE_REASON);
      else operations.complete(row, endNs, revision ?? this.#revisionOn(member, endNs));
    }
    const watchEvents = new WatchEvents(operations.texts);
    for (const [watcher, member] of MEMBERS.entries()) {
      for (const { id, endNs, revision } of this.#log) {
        const atNs = this.#connectedNs(member, endNs) + 3 * MS;
        if (atNs < fromNs || (atNs >= untilNs && untilNs < this.#lengthNs)) continue;
        if (endNs > this.#lostAfterNs && this.#cutOf(member, endNs) !== undefined) continue;
        watchEvents.write(watcher, members.code(member), atNs, { kind: "put", key, value: id, revision, version: 1 });
      }
    }
    return { operations, watchEvents, entries: [], events: this.events.filter(({ atNs }) => atNs <= untilNs), untilNs };
  }

  #cutOf(member: string, atNs: number): { fromNs: number; toNs: number } | undefined {
    const cut = this.#cuts.find(
      ([, hit, from, to]) => hit.includes(member) && atNs >= from * SECOND && atNs < to * SECOND,
    );
    return cut && { fromNs: cut[2] * SECOND, toNs: cut[3] * SECOND };
  }

  #connectedNs(member: string, atNs: number): number {
    return this.#cutOf(member, atNs)?.toNs ?? atNs;
  }

  #revisionOn(member: string, atNs: number): number {
    const knownNs = this.#cutOf(member, atNs)?.fromNs ?? atNs;
    return 1 + partitionPoint(this.#log, ({ endNs }) => endNs <= knownNs);
  }
}
