/**
 * Clients whose requests cover many keys at once: range reads, range deletes, and transactions with range compares.
 * With a scenario's tiny slices, members serve each of them over several turns.
 */
import type { Prng } from "../../base/prng.ts";
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  type DeleteRangeResponse,
  PutRequest,
  RangeRequest,
  type RequestOp,
  type ResponseOp,
  TxnRequest,
} from "../../proto/gen/etcdserverpb.ts";
import { type ActualKeyValue, bytesOf, formatKeyValue, isSame } from "../checkers/reference-model.ts";
import type { SlicePlan } from "../model.ts";
import type { Machine } from "../world/machine.ts";
import type { HistoricalReaderParts } from "./historical-readers.ts";

const KEYS = ["r0", "r1", "r2", "r3", "r4", "r5", "r6", "r7"] as const;
const ALL: Bounds = { from: "r", to: "s" };
/** Also the keys of the other clients. */
const EVERY_KEY: Bounds = { from: "a", to: "z" };
/** A compare asks whether a range is unchanged within at most this many revisions. */
const RECENT = 30;

interface Bounds {
  readonly from: string;
  readonly to: string;
}

export class RangeClients {
  readonly #parts: HistoricalReaderParts;
  readonly #plan: SlicePlan;
  readonly #rng: Prng;
  #written = 0;

  constructor(parts: HistoricalReaderParts, plan: SlicePlan, machines: readonly Machine[]) {
    this.#parts = parts;
    this.#plan = plan;
    this.#rng = parts.world.rng("ranges");
    this.#next();
    // Only a read that begins just before a snapshot is installed is still running when its store is replaced.
    const { world } = parts;
    world.onTransition("snapshot arrival", ({ subject }) => {
      world.scheduler.after(0, () => world.hasLoad && this.#read(machines[subject] as Machine, EVERY_KEY, true));
    });
  }

  act(machine: Machine): void {
    this.#write(machine);
    this.#read(machine, EVERY_KEY);
  }

  #write(machine: Machine): void {
    this.#rng.pick([this.#fill, this.#fill, this.#delete, this.#deleteIfOld]).call(this, machine, this.#bounds());
  }

  /** Sends a write, and reads while members are likely to be applying it. */
  #next(): void {
    const { world, operator } = this.#parts;
    const later = (meanMs: number, action: (machine: Machine) => void): void => {
      world.scheduler.after(this.#rng.exponential(meanMs * 1000), () => action(this.#rng.pick(operator.members)));
    };
    later(this.#plan.everyMs, (machine) => {
      this.#next();
      if (!world.hasLoad) return;
      this.#write(machine);
      const applyMs = 2 * world.scenario.network.delayMs + KEYS.length * this.#plan.pauseMs;
      for (const read of [this.#readKey, this.#read, this.#readTwice])
        later(applyMs, (other) => world.hasLoad && read.call(this, other));
    });
  }

  #bounds(): Bounds {
    const half = KEYS.length / 2;
    return { from: KEYS[this.#rng.below(half)] as string, to: KEYS[half + 1 + this.#rng.below(half)] ?? ALL.to };
  }

  /** A read of one key is never sliced, so it runs between the slices of a write. */
  #readKey(machine: Machine): void {
    const key = this.#rng.pick(KEYS);
    const serializable = this.#rng.float() < 0.7;
    const text = `${machine.name} get ${key}${serializable ? " serializable" : ""}`;
    this.#parts.probes.issue({
      machine,
      text,
      isLinearizable: !serializable,
      send: ({ kv }) => kv.range(RangeRequest.create({ key: bytesOf(key), serializable })),
      check: ({ kvs }, revision) => this.#expectRange(text, { from: key, to: `${key}\0` }, revision, kvs),
    });
  }

  #read(machine: Machine, bounds: Bounds = ALL, serializable: boolean = this.#rng.float() < 0.7): void {
    const text = `${machine.name} get ${bounds.from} to ${bounds.to}${serializable ? " serializable" : ""}`;
    this.#parts.probes.issue({
      machine,
      text,
      isLinearizable: !serializable,
      send: ({ kv }) => kv.range(RangeRequest.create({ ...keysOf(bounds), serializable })),
      check: ({ kvs }, revision) => this.#expectRange(text, bounds, revision, kvs),
    });
  }

  /** Both ranges of a read-only transaction must be at its one revision. */
  #readTwice(machine: Machine): void {
    const serializable = this.#rng.float() < 0.7;
    const text = `${machine.name} get r to s twice${serializable ? " serializable" : ""}`;
    const request = TxnRequest.create({ success: [readOf(serializable), readOf(serializable)] });
    this.#parts.probes.issue({
      machine,
      text,
      isLinearizable: !serializable,
      send: ({ kv }) => kv.txn(request, undefined, (read) => read(() => null)),
      check: ({ responses }, revision) => {
        this.#expectRange(text, ALL, revision, kvsIn(responses[0]));
        return this.#expectRange(text, ALL, revision, kvsIn(responses[1]));
      },
    });
  }

  #fill(machine: Machine, { from, to }: Bounds): void {
    const value = `r${this.#written++}`;
    const puts = KEYS.filter((key) => from <= key && key < to).map((key): RequestOp => {
      return {
        request: { kind: "requestPut", value: PutRequest.create({ key: bytesOf(key), value: bytesOf(value) }) },
      };
    });
    const text = `${machine.name} put ${from} to ${to} = ${value}, and get r to s`;
    this.#parts.probes.issue({
      machine,
      text,
      isLinearizable: true,
      send: ({ kv }) => kv.txn(TxnRequest.create({ success: [...puts, readOf(false)] })),
      check: ({ responses }, revision) => {
        const isThis = this.#parts.model.get(from, revision)?.value === value;
        this.#parts.checker.expect(isThis, text, () => `revision ${revision}, which is a different write`);
        return this.#expectRange(text, ALL, revision, kvsIn(responses.at(-1)));
      },
    });
  }

  #delete(machine: Machine, bounds: Bounds): void {
    const text = `${machine.name} delete ${bounds.from} to ${bounds.to}`;
    this.#parts.probes.issue({
      machine,
      text,
      isLinearizable: true,
      send: ({ kv }) => kv.deleteRange(deletionOf(bounds)),
      check: (response, revision) => this.#expectDeleted(text, bounds, revision, response),
    });
  }

  #deleteIfOld(machine: Machine, bounds: Bounds): void {
    const { probes, checker, model } = this.#parts;
    const before = Math.max(1, checker.newest + 1 - this.#rng.below(RECENT));
    const text = `${machine.name} delete ${bounds.from} to ${bounds.to} if all are older than ${before}`;
    const compare = Compare.create({
      ...keysOf(bounds),
      result: CompareResult.LESS,
      target: CompareTarget.MOD,
      targetUnion: { kind: "modRevision", value: before },
    });
    const deletion: RequestOp = { request: { kind: "requestDeleteRange", value: deletionOf(bounds) } };
    const request = TxnRequest.create({
      compare: [compare],
      success: [deletion, readOf(false)],
      failure: [readOf(false)],
    });
    probes.issue({
      machine,
      text,
      isLinearizable: true,
      send: ({ kv }) => kv.txn(request),
      check: ({ succeeded, responses }, revision) => {
        const first = responses[0]?.response;
        const deleted = first?.kind === "responseDeleteRange" ? first.value : null;
        if (deleted !== null) this.#expectDeleted(text, bounds, revision, deleted);
        const compared = model.range(bounds.from, bounds.to, deleted?.deleted ? revision - 1 : revision);
        const isOld = compared.every(({ modRevision }) => modRevision < before);
        checker.expect(isOld === succeeded && succeeded === (deleted !== null), text, () => `succeeded: ${succeeded}`);
        return this.#expectRange(text, ALL, revision, kvsIn(responses.at(-1)));
      },
    });
  }

  #expectDeleted(text: string, bounds: Bounds, revision: number, { deleted, prevKvs }: DeleteRangeResponse): string {
    this.#parts.checker.expect(deleted === prevKvs.length, text, () => `${prevKvs.length} of ${deleted} deleted keys`);
    this.#expectRange(text, bounds, revision, []);
    if (deleted > 0) this.#expectRange(text, bounds, revision - 1, prevKvs);
    return `deleted ${deleted} at ${revision}`;
  }

  #expectRange(text: string, { from, to }: Bounds, revision: number, kvs: readonly ActualKeyValue[]): string {
    const held = this.#parts.model.range(from, to, revision);
    const isRight = kvs.length === held.length && held.every((each, i) => isSame(kvs[i], each));
    this.#parts.checker.expect(isRight, text, () => {
      const [actual, expected] = [kvs.map(formatKeyValue), held.map(formatKeyValue)];
      return `[${actual.join(", ")}] at revision ${revision}, but the reference model has [${expected.join(", ")}]`;
    });
    return `${kvs.length} keys at ${revision}`;
  }
}

function keysOf({ from, to }: Bounds): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  return { key: bytesOf(from), rangeEnd: bytesOf(to) };
}

function readOf(serializable: boolean): RequestOp {
  return { request: { kind: "requestRange", value: RangeRequest.create({ ...keysOf(ALL), serializable }) } };
}

function deletionOf(bounds: Bounds): DeleteRangeRequest {
  return DeleteRangeRequest.create({ ...keysOf(bounds), prevKv: true });
}

function kvsIn(operation: ResponseOp | undefined): readonly ActualKeyValue[] {
  return operation?.response?.kind === "responseRange" ? operation.response.value.kvs : [];
}
