/**
 * A watch on one member, over the history's keys or over all keys. It resumes after its last revision when it breaks,
 * or from the compacted revision, and sometimes restarts at a past or future revision. Every event is checked against
 * the reference model, and those on the history's keys again by the harness's watch check.
 */
import type { Prng } from "../../base/prng.ts";
import type { EtcdError } from "../../etcd/errors.ts";
import type { ObservedKeyValue, WatchEventRecord, WatcherRecord } from "../../harness/model/history.ts";
import { WatchCreateRequest, WatchResponse } from "../../proto/gen/etcdserverpb.ts";
import { type Event, EventType, type KeyValue } from "../../proto/gen/mvccpb.ts";
import {
  bytesOf,
  formatKeyValue,
  isSame,
  type ModelKeyValue,
  type ReferenceModel,
  textOf,
} from "../checkers/reference-model.ts";
import { headOf } from "../checkers/responses.ts";
import type { HistoryPlan } from "../model.ts";
import type { Machine, Process } from "../world/machine.ts";
import type { World } from "../world/world.ts";
import { KEY_PREFIX } from "./key-clients.ts";

type Hub = NonNullable<Process["member"]>["watches"];
type WatchStream = ReturnType<Hub["openStream"]>;

const REOPEN_MEAN_US = 200_000;
const LATENCY_US = 500;
const PROGRESS_REQUEST_MEAN_US = 3_000_000;
const FIRST_REVISION = 2;
/** Maximum number of revisions by which a restarted watch moves back (`BACK`) or ahead (`AHEAD`). */
const BACK = 60;
const AHEAD = 5;

export class Watcher {
  readonly events: WatchEventRecord[] = [];
  readonly records: WatcherRecord[] = [];
  readonly #world: World;
  readonly #model: ReferenceModel;
  readonly #elsewhere: () => Machine;
  #machine: Machine;
  readonly #number: number;
  readonly #rng: Prng;
  /** Maximum number of responses in flight before the stream applies backpressure. */
  readonly #inFlightMax: number;
  /**
   * The scenario's compaction settings. Null without compaction, in which case the watcher always resumes where it
   * stopped.
   */
  readonly #plan: HistoryPlan | null;
  /** The watched key range, end exclusive. */
  readonly #range: readonly [string, string];
  #nextRevision = FIRST_REVISION;
  /** Generation counter, used to ignore the responses of earlier watches. */
  #watches = 0;
  /** Number of responses received on the current stream. */
  #responses = 0;
  #isOpen = false;
  #settles = false;

  /** `elsewhere` picks another machine when this one is removed from the cluster. */
  constructor(number: number, machine: Machine, elsewhere: () => Machine, world: World, model: ReferenceModel) {
    this.#number = number;
    this.#machine = machine;
    this.#elsewhere = elsewhere;
    this.#world = world;
    this.#model = model;
    this.#rng = world.rng(`watcher ${number}`);
    this.#inFlightMax = this.#rng.pick([1, 4, 1000]);
    this.#plan = world.scenario.history;
    const isBroad = world.scenario.slices !== null || (world.scenario.leases !== null && number % 3 === 0);
    this.#range = isBroad ? ["a", "z"] : [KEY_PREFIX, String.fromCharCode(KEY_PREFIX.charCodeAt(0) + 1)];
    this.#reopen();
  }

  get #wantsPrevKv(): boolean {
    return this.#number % 2 === 1;
  }

  /** Such a watcher also decodes each response from its bytes. The others read its fields. */
  get #allowsFragments(): boolean {
    return this.#world.scenario.slices !== null && this.#number % 3 !== 0;
  }

  /** Stops restarting the watch at other revisions, so that the watcher can catch up. */
  settle(): void {
    this.#settles = true;
  }

  /** The watcher has received everything up to this revision. */
  get seenRevision(): number {
    return this.#nextRevision - 1;
  }

  #reopen(): void {
    if (this.#plan !== null && !this.#settles && this.#rng.float() < this.#plan.rewindProbability) this.#rewind();
    this.#world.scheduler.after(this.#rng.exponential(REOPEN_MEAN_US), () => this.#open());
  }

  /** Moves the start revision into the past or the future. */
  #rewind(): void {
    const back = this.#rng.float() < 0.8;
    if (back) this.#nextRevision = Math.max(1, this.#nextRevision - this.#rng.below(BACK));
    else this.#nextRevision = this.#model.revision + this.#rng.below(AHEAD);
  }

  #open(): void {
    if (this.#machine.isRetired) this.#machine = this.#elsewhere();
    const { process } = this.#machine;
    const member = process?.member;
    if (process === null || member == null) {
      this.#reopen();
      return;
    }
    const watch = ++this.#watches;
    let stream: WatchStream | null = null;
    const ended = (reason: string): void => {
      if (!process.onEnd.delete(lost)) return;
      this.#watches++;
      this.#closed(reason);
      if (stream !== null) this.#machine.run(process, () => stream?.close());
      this.#reopen();
    };
    const lost = (): void => ended("connection lost");
    process.onEnd.add(lost);
    const begin = (error: EtcdError | null): void => {
      if (error !== null) lost();
      else if (watch === this.#watches) stream = this.#watch(process, member.watches, ended);
    };
    this.#machine.run(process, () => {
      const serving = member.whenServing();
      if (serving instanceof Promise) void serving.then((error) => this.#machine.run(process, () => begin(error)));
      else begin(serving);
    });
    if (this.#plan !== null && this.#plan.rewindProbability > 0) {
      const stayUs = this.#rng.exponential(this.#plan.watchMs * 1000);
      this.#world.scheduler.after(stayUs, () => {
        if (watch === this.#watches && !this.#settles) ended("left");
      });
    }
  }

  #watch(process: Process, hub: Hub, ended: (reason: string) => void): WatchStream {
    const waiting: WatchResponse[] = [];
    const fragments: Event[] = [];
    let readsAtUs = 0;
    this.#responses = 0;
    const { scheduler } = this.#world;
    const watch = this.#watches;
    const stream = hub.openStream({
      send: (response) => {
        waiting.push(this.#allowsFragments ? WatchResponse.decode(Buffer.concat(response.pieces)) : response);
        // Responses arrive in order, as on one connection.
        readsAtUs = Math.max(readsAtUs + 1, scheduler.nowUs + 1 + Math.round(this.#rng.exponential(LATENCY_US)));
        scheduler.after(readsAtUs - scheduler.nowUs, () => {
          if (!process.alive || watch !== this.#watches) return;
          const next = waiting.shift() as WatchResponse;
          if (next.fragment) {
            fragments.push(...next.events);
            this.#world.count("watch fragments");
          } else
            this.#received(
              fragments.length === 0 ? next : { ...next, events: [...fragments.splice(0), ...next.events] },
              ended,
            );
          if (waiting.length === 0 && stream.blocked) this.#machine.run(process, () => stream.drained());
        });
        return waiting.length < this.#inFlightMax;
      },
    });
    const [key, rangeEnd] = this.#range;
    stream.create(
      WatchCreateRequest.create({
        key: bytesOf(key),
        rangeEnd: bytesOf(rangeEnd),
        startRevision: this.#nextRevision,
        prevKv: this.#wantsPrevKv,
        fragment: this.#allowsFragments,
      }),
    );
    const requestProgress = (): void => {
      scheduler.after(this.#rng.exponential(PROGRESS_REQUEST_MEAN_US), () => {
        if (!process.alive || watch !== this.#watches) return;
        this.#machine.run(process, () => {
          if (!stream.blocked) stream.progress();
        });
        requestProgress();
      });
    };
    requestProgress();
    return stream;
  }

  #received(response: WatchResponse, ended: (reason: string) => void): void {
    const revision = response.header?.revision ?? 0;
    const place = this.#responses++;
    if (response.canceled) {
      this.#compacted(response, ended);
      return;
    }
    if (response.created) {
      this.#isOpen = true;
      this.#record("opened", this.#nextRevision, "", place);
      return;
    }
    const last = response.events.at(-1)?.kv?.modRevision ?? revision;
    this.#expectChanges(response, last);
    for (const event of response.events)
      if (event.kv !== null && textOf(event.kv.key).startsWith(KEY_PREFIX)) this.#event(event, event.kv, place);
    if (response.events.length === 0) this.#record("progress", revision, "", place);
    this.#nextRevision = Math.max(this.#nextRevision, last + 1);
  }

  /** Only a compaction may cancel a watch. The watcher then resumes from the compacted revision. */
  #compacted({ compactRevision, cancelReason }: WatchResponse, ended: (reason: string) => void): void {
    const known = this.#model.compactions.at(-1)?.revision ?? 0;
    const isRight = compactRevision > this.#nextRevision && compactRevision <= known;
    this.#world.check(isRight, "answer differs from the twin", () => {
      const text = `${this.#name()} was canceled at ${this.#nextRevision}: ${cancelReason}`;
      return `${text}, compacted at ${compactRevision}; the store is compacted at ${known}`;
    });
    this.#world.count("watches compacted");
    this.#nextRevision = compactRevision;
    ended("compacted");
  }

  /** A response must hold exactly the watched changes from the next revision up to `last`, in order. */
  #expectChanges({ events }: WatchResponse, last: number): void {
    let place = 0;
    for (let revision = this.#nextRevision; revision <= last; revision++) {
      for (const held of this.#model.changesAt(revision)) {
        if (held.key < this.#range[0] || held.key >= this.#range[1]) continue;
        const event = events[place++];
        const isRight = event?.kv != null && this.#isSame(event, event.kv, held);
        this.#world.check(isRight, "answer differs from the twin", () => {
          const sent =
            event === undefined ? "nothing more" : `${formatKeyValue(event.kv)} of revision ${event.kv?.modRevision}`;
          const next = `${held.key} as ${formatKeyValue(held)} of revision ${revision}`;
          return `${this.#name()} was sent ${sent} with revision ${last}, expected ${next}`;
        });
      }
    }
    this.#world.check(place === events.length, "answer differs from the twin", () => {
      return `${this.#name()} was sent ${events.length} events up to revision ${last}, expected ${place}`;
    });
  }

  /** Compares an event with the model. `prevKv` may be missing if it was compacted, and must otherwise match. */
  #isSame({ type, prevKv }: Event, kv: KeyValue, held: ModelKeyValue): boolean {
    const deletion = type === EventType.DELETE;
    if (deletion ? held.version !== 0 || textOf(kv.key) !== held.key : !isSame(kv, held)) return false;
    if (kv.modRevision !== held.modRevision || !this.#wantsPrevKv) return kv.modRevision === held.modRevision;
    const before = this.#model.get(held.key, held.modRevision - 1);
    return (
      isSame(prevKv, before) || (prevKv === null && held.modRevision <= (this.#model.compactions.at(-1)?.revision ?? 0))
    );
  }

  #event({ type, prevKv }: Event, kv: KeyValue, response: number): void {
    const deletion = type === EventType.DELETE;
    const key = textOf(kv.key);
    this.events.push({
      type: "event",
      watcher: this.#number,
      member: this.#machine.name,
      atNs: this.#world.scheduler.nowNs,
      kind: deletion ? "delete" : "put",
      key,
      value: deletion ? "" : headOf(textOf(kv.value)),
      revision: kv.modRevision,
      version: kv.version,
      createRevision: kv.createRevision,
      response,
      ...(this.#wantsPrevKv ? { previous: prevKv && observed(prevKv) } : {}),
    });
    this.#world.count("watch events");
  }

  #closed(reason: string): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#record("closed", this.seenRevision, reason);
  }

  #record(what: WatcherRecord["what"], revision: number, reason: string, response?: number): void {
    const atNs = this.#world.scheduler.nowNs;
    const { name: member } = this.#machine;
    const record: WatcherRecord = { type: "watcher", watcher: this.#number, member, atNs, what, revision, reason };
    this.records.push(response === undefined ? record : { ...record, response });
  }

  #name(): string {
    return `watcher ${this.#number} on ${this.#machine.name}`;
  }
}

function observed({ value, createRevision, modRevision, version }: KeyValue): ObservedKeyValue {
  return { value: headOf(textOf(value)), createRevision, modRevision, version };
}
