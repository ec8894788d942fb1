/** Turns the traffic events of all instances into a bounded number of records. */
import type { TrafficRecord } from "../model/traffic.ts";
import type { KeyRange, TrafficEvent } from "../model/traffic-events.ts";
import { displayKey, Ownership } from "./ownership.ts";

/** Per instance: the records about leases, keys and watches. */
export const TRAFFIC_RECORDS_MAX = 60_000;
const ASKED_EVERY_NS = 1e9;

/** Where the records of an instance go. Its keys are followed only if it `hasLocks`. */
interface Destination {
  readonly hasLocks: boolean;
  add(record: TrafficRecord): void;
}

interface Instance extends Destination {
  /** The members and the kinds of traffic that have been recorded since its start. */
  readonly firsts: Set<string>;
  /** When its latest attempt for each key was recorded. */
  readonly askedNs: Map<string, number>;
  records: number;
  isUnobserved: boolean;
}

export class TrafficRecorder {
  readonly ownership: Ownership;
  readonly #nowNs: () => number;
  readonly #instances = new Map<string, Instance>();
  readonly #watchIds = new WeakMap<KeyRange, number>();
  #watches = 0;

  constructor(nowNs: () => number) {
    this.#nowNs = nowNs;
    this.ownership = new Ownership(nowNs, (record) => this.add(record));
  }

  /** Call at each start of an instance. Traffic before the first is that of `prepare`, and is ignored. */
  started(instance: string, destination: Destination): void {
    const { records = 0, isUnobserved = false } = this.#instances.get(instance) ?? {};
    this.#instances.set(instance, { ...destination, firsts: new Set(), askedNs: new Map(), records, isUnobserved });
    destination.add({ kind: "tapped", instance });
  }

  /** Adds a record within the limit, and only the first reason why an instance is unobserved. */
  add(record: TrafficRecord): void {
    const { instance } = record;
    const state = this.#instances.get(instance);
    if (state === undefined) return;
    if (record.kind === "unobserved") {
      if (!state.isUnobserved) state.add(record);
      state.isUnobserved = true;
    } else if (state.records++ < TRAFFIC_RECORDS_MAX) state.add(record);
    else this.add({ kind: "unobserved", instance, reason: `${instance} had more traffic than can be recorded` });
  }

  read(instance: string, event: TrafficEvent): void {
    const state = this.#instances.get(instance);
    if (state === undefined) return;
    switch (event.kind) {
      case "connected":
        addFirst(state, event.member, { ...event, instance });
        break;
      case "answered":
        addFirst(state, event.traffic, { kind: "contact", instance, traffic: event.traffic });
        break;
      case "unreadable":
        this.add({ kind: "unobserved", instance, reason: `${instance} used ${event.reason}` });
        break;
      case "leased":
        this.ownership.leased(instance, event.lease, event.ttlMs);
        break;
      case "renewing":
      case "revoking":
      case "revoked":
        this.ownership[event.kind](instance, event.lease);
        break;
      case "asked":
        if (state.hasLocks) this.#asked(instance, state, displayKey(event.key));
        break;
      case "queuing":
        if (state.hasLocks) this.ownership.queuing(instance, event.key, event.lease);
        break;
      case "put":
        if (state.hasLocks) this.ownership.put(instance, event);
        // After a success, the next attempt is not a repetition.
        if (event.asked) state.askedNs.delete(displayKey(event.key));
        break;
      case "deleting":
        this.ownership.deleting(instance, event);
        break;
      case "delete-settled":
        this.ownership.deleteSettled(instance, event);
        break;
      case "deleted":
        this.ownership.deleted(instance, event, event.revision);
        break;
      case "watch-opened":
        this.#watchOpened(instance, event.watch);
        break;
      case "watch-closed":
        this.#watchClosed(instance, event.watch);
        break;
    }
  }

  #asked(instance: string, { askedNs, records }: Instance, key: string): void {
    const lastNs = askedNs.get(key);
    if (lastNs !== undefined && this.#nowNs() - lastNs < ASKED_EVERY_NS) return;
    if (records < TRAFFIC_RECORDS_MAX) askedNs.set(key, this.#nowNs());
    this.add({ kind: "asked", instance, key });
  }

  #watchOpened(instance: string, range: KeyRange): void {
    const watch = ++this.#watches;
    this.#watchIds.set(range, watch);
    // A zero byte stands for the start or the end of all keys, and must not become a space.
    const boundText = (bound: string): string => (bound === "\0" ? bound : displayKey(bound));
    this.add({ kind: "watch-opened", instance, watch, key: boundText(range.key), rangeEnd: boundText(range.rangeEnd) });
  }

  #watchClosed(instance: string, range: KeyRange): void {
    const watch = this.#watchIds.get(range);
    if (watch !== undefined) this.add({ kind: "watch-closed", instance, watch });
  }
}

function addFirst(state: Instance, subject: string, record: TrafficRecord): void {
  if (!state.firsts.has(subject)) state.add(record);
  state.firsts.add(subject);
}
