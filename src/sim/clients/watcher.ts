/**
 * A watch on one member, over the history's keys or over all keys. It resumes after its last revision when it breaks,
 * or from the compacted revision, and sometimes restarts at a past or future revision. Every event is checked against
 * the reference model, and those on the history's keys again by the harness's watch check. Its stream also
 * carries `SideWatches`.
 */
import type { Prng } from "../../base/prng.ts";
import type { EtcdError } from "../../etcd/errors.ts";
import type { ObservedKeyValue, WatchEventRecord, WatcherRecord } from "../../harness/model/history.ts";
import { WatchResponse } from "../../proto/gen/etcdserverpb.ts";
import { type Event, EventType, type KeyValue } from "../../proto/gen/mvccpb.ts";
import { type ReferenceModel, textOf } from "../checkers/reference-model.ts";
import { headOf } from "../checkers/responses.ts";
import { WatchChecker } from "../checkers/watch-responses.ts";
import type { HistoryPlan } from "../model.ts";
import type { Machine, Process } from "../world/machine.ts";
import type { World } from "../world/world.ts";
import { KEY_PREFIX } from "./key-clients.ts";
import { createRequestOf, SideWatches, type WatchStream } from "./side-watches.ts";

type Hub = NonNullable<Process["member"]>["watches"];

/** The open stream. */
interface Connection {
  readonly process: Process;
  readonly stream: WatchStream;
  readonly sides: SideWatches;
}

const REOPEN_MEAN_US = 200_000;
const LATENCY_US = 500;
const PROGRESS_REQUEST_MEAN_US = 3_000_000;
/** The longest time for which a client stops reading its stream. */
const STALL_MAX_US = 1_500_000;
/** The ids in the responses for the stream's first watch, and in those for the whole stream. */
const MAIN_ID = 0n;
const STREAM_ID = -1n;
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
  readonly #checker: WatchChecker;
  #connection: Connection | null = null;
  /** The client reads its next response no earlier than this. */
  #readsAtUs = 0;
  /** Generation counter, used to ignore the responses of earlier watches. */
  #watches = 0;
  /** Number of responses received on the current stream. */
  #responses = 0;
  #isOpen = false;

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
    const range = isBroad
      ? (["a", "z"] as const)
      : ([KEY_PREFIX, String.fromCharCode(KEY_PREFIX.charCodeAt(0) + 1)] as const);
    const spec = { range, prevKv: this.#wantsPrevKv, without: null };
    this.#checker = new WatchChecker(world, model, () => this.#name(), spec, FIRST_REVISION);
    this.#reopen();
  }

  get #wantsPrevKv(): boolean {
    return this.#number % 2 === 1;
  }

  /** Such a watcher also decodes each response from its bytes. The others read its fields. */
  get #allowsFragments(): boolean {
    return this.#world.scenario.slices !== null && this.#number % 3 !== 0;
  }

  get machine(): Machine {
    return this.#machine;
  }

  /** Describes a confirmation or a committed change that one of its watches has not received; null if there is none. */
  get lack(): string | null {
    // The history shows that a watcher has moved to a future revision only once that watch is open.
    if (!this.#isOpen) return `${this.#name()} has no open watch`;
    return this.#checker.lack ?? this.#connection?.sides.lack ?? null;
  }

  /** Sends a request, stops reading for a while, or does both. */
  act(): void {
    if (this.#connection === null) return;
    const which = this.#rng.float();
    if (which < 0.2) {
      const stallUs = Math.round(this.#rng.float() ** 2 * STALL_MAX_US);
      this.#world.log("client", () => `${this.#name()} stops reading for ${stallUs / 1000} ms`);
      this.#readsAtUs = Math.max(this.#readsAtUs, this.#world.scheduler.nowUs + stallUs);
    }
    if (which > 0.1) this.request();
  }

  /** Creates another watch, asks for progress, or does both. Returns false if the server would not read that. */
  request(): boolean {
    const connection = this.#connection;
    if (connection === null) return false;
    const { process, stream, sides } = connection;
    const which = this.#rng.float();
    const isRead = !stream.blocked;
    // The server reads no requests from a stream that is blocked.
    this.#machine.run(process, () => {
      if (which < 0.7 && connection === this.#connection && !stream.blocked) sides.add(stream);
      if (which > 0.3 && connection === this.#connection && !stream.blocked) stream.progress();
    });
    return isRead;
  }

  /** Whether the watch may restart at another revision. Otherwise it must be left to catch up. */
  get #wanders(): boolean {
    return this.#world.hasLoad;
  }

  #reopen(): void {
    if (this.#plan !== null && this.#wanders && this.#rng.float() < this.#plan.rewindProbability) this.#rewind();
    this.#world.scheduler.after(this.#rng.exponential(REOPEN_MEAN_US), () => this.#open());
  }

  /** Moves the start revision into the past or the future. */
  #rewind(): void {
    const back = this.#rng.float() < 0.8;
    if (back) this.#checker.next = Math.max(1, this.#checker.next - this.#rng.below(BACK));
    else this.#checker.next = this.#model.revision + this.#rng.below(AHEAD);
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
      this.#connection = null;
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
        if (watch === this.#watches && this.#wanders) ended("left");
      });
    }
  }

  #watch(process: Process, hub: Hub, ended: (reason: string) => void): WatchStream {
    const waiting: WatchResponse[] = [];
    const fragments: Event[] = [];
    const sides = new SideWatches(this.#world, this.#model, this.#rng, () => this.#name());
    this.#readsAtUs = 0;
    this.#responses = 0;
    const { scheduler } = this.#world;
    const watch = this.#watches;
    const stream = hub.openStream({
      send: (response) => {
        waiting.push(this.#allowsFragments ? WatchResponse.decode(Buffer.concat(response.pieces)) : response);
        // Responses arrive in order, as on one connection.
        const arrivesUs = scheduler.nowUs + 1 + Math.round(this.#rng.exponential(LATENCY_US));
        this.#readsAtUs = Math.max(this.#readsAtUs + 1, arrivesUs);
        scheduler.after(this.#readsAtUs - scheduler.nowUs, () => {
          if (!process.alive || watch !== this.#watches) return;
          const next = waiting.shift() as WatchResponse;
          if (next.fragment) {
            fragments.push(...next.events);
            this.#world.count("watch fragments");
          } else if (next.watchId !== MAIN_ID && next.watchId !== STREAM_ID) {
            this.#responses++;
            sides.received(next);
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
    this.#connection = { process, stream, sides };
    const { spec, next: startRevision } = this.#checker;
    const progressNotify = this.#number % 4 !== 1;
    stream.create(createRequestOf(spec, { startRevision, fragment: this.#allowsFragments, progressNotify }));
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
      // The watcher resumes from the compacted revision.
      this.#checker.compacted(response);
      ended("compacted");
      return;
    }
    if (response.created) {
      this.#isOpen = true;
      this.#record("opened", this.#checker.next, "", place);
      return;
    }
    this.#checker.received(response);
    if (response.watchId === STREAM_ID) this.#connection?.sides.progressed(response);
    for (const event of response.events)
      if (event.kv !== null && textOf(event.kv.key).startsWith(KEY_PREFIX)) this.#event(event, event.kv, place);
    if (response.events.length === 0) this.#record("progress", revision, "", place);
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
    this.#record("closed", this.#checker.next - 1, reason);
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
