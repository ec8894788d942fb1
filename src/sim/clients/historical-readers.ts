/** Clients that compact the store and read at past, compacted and future revisions. */
import type { Prng } from "../../base/prng.ts";
import { ETCD_ERRORS, type EtcdError } from "../../etcd/errors.ts";
import {
  CompactionRequest,
  HashKVRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from "../../proto/gen/etcdserverpb.ts";
import { bytesOf, type ReferenceModel } from "../checkers/reference-model.ts";
import { type ResponseChecker, readIn } from "../checkers/responses.ts";
import type { HistoryMix, HistoryPlan } from "../model.ts";
import type { Machine } from "../world/machine.ts";
import type { World } from "../world/world.ts";
import { KEY_PREFIX } from "./key-clients.ts";
import type { Operator } from "./operator.ts";
import type { Probes, Span } from "./probes.ts";

export interface HistoricalReaderParts {
  readonly world: World;
  readonly operator: Operator;
  readonly probes: Probes;
  readonly checker: ResponseChecker;
  readonly model: ReferenceModel;
}

const OWN_KEY = "h0";
/** Recent and future revisions are chosen within this distance of the newest. */
const NEAR = 6;

export class HistoricalReaders {
  readonly #parts: HistoricalReaderParts;
  readonly #plan: HistoryPlan;
  readonly #rng: Prng;
  readonly #kinds: readonly (keyof HistoryMix)[];
  /** The first hash reported for each pair of revision and compacted revision. */
  readonly #hashes = new Map<string, { readonly hash: number; readonly machine: string }>();
  /** The highest header revision of a read from each process, by its KV service. */
  readonly #shown = new WeakMap<object, { revision: number }>();
  /** The highest acknowledged compaction. */
  #compacted = 1;
  #written = 0;

  constructor(parts: HistoricalReaderParts, plan: HistoryPlan) {
    this.#parts = parts;
    this.#plan = plan;
    this.#rng = parts.world.rng("historians");
    this.#kinds = Object.entries(plan.mix).flatMap(([kind, weight]) =>
      Array.from({ length: weight as number }, () => kind as keyof HistoryMix),
    );
    this.#next();
  }

  /** Compacts up to the newest revisions, which watchers and readers may still need, or reads around them. */
  act(machine: Machine): void {
    if (this.#rng.float() < 0.4) this.compactAll(machine);
    else this.#issue(machine, this.#rng.pick(this.#kinds));
  }

  compactAll(machine: Machine): void {
    this.#compact(machine, Math.max(1, this.#parts.model.revision - this.#rng.below(2)));
  }

  #next(): void {
    this.#parts.world.scheduler.after(this.#rng.exponential(this.#plan.everyMs * 1000), () => {
      if (this.#parts.world.hasLoad)
        this.#issue(this.#rng.pick(this.#parts.operator.members), this.#rng.pick(this.#kinds));
      this.#next();
    });
  }

  #issue(machine: Machine, kind: keyof HistoryMix): void {
    const revision = this.#revision();
    if (kind === "compact") this.#compact(machine, revision);
    else if (kind === "read") this.#read(machine, revision);
    else if (kind === "txn") this.#txn(machine, revision);
    else this.#hash(machine, revision);
  }

  /** Picks an old, recent, future or already compacted revision. */
  #revision(): number {
    const { newest } = this.#parts.checker;
    const which = this.#rng.float();
    if (which < 0.2) return 1 + this.#rng.below(newest);
    if (which < 0.65) return Math.max(1, newest - this.#rng.below(NEAR));
    if (which < 0.8) return newest + this.#rng.below(NEAR);
    return Math.max(1, this.#compacted + 1 - this.#rng.below(NEAR));
  }

  #compact(machine: Machine, revision: number): void {
    const { probes, model, checker, world } = this.#parts;
    const physical = this.#rng.float() < 0.3;
    const text = `${machine.name} compact ${revision}${physical ? " physically" : ""}`;
    probes.issue({
      machine,
      text,
      isLinearizable: true,
      send: ({ kv }) => kv.compact(CompactionRequest.create({ revision, physical })),
      check: (_, at, { first, last }) => {
        const made = model.compactions.find((each) => each.revision === revision && each.index > first);
        checker.expect(
          (made?.index ?? last + 1) <= last,
          text,
          () => "success, but no such compaction was committed during the request",
        );
        if (made === undefined) return "";
        checker.expect(at === model.revisionAt(made.index), text, () => `revision ${at}`);
        checker.expectDurable(text, made.index);
        world.count("compactions");
        this.#compacted = Math.max(this.#compacted, revision);
        return `compacted at revision ${at}`;
      },
      checkError: (error, span) => {
        // Compacting at the compacted revision itself is also an error.
        this.#expectError(text, error, revision, {
          ...span,
          isLinearizable: true,
          isCompacted: (at) => at >= revision,
        });
      },
    });
  }

  #read(machine: Machine, revision: number): void {
    const { probes, checker } = this.#parts;
    const serializable = this.#rng.float() < 0.3;
    const key = `${KEY_PREFIX}${this.#rng.below(this.#parts.world.scenario.load.keys)}`;
    const text = `${machine.name} get ${key} at revision ${revision}${serializable ? " serializable" : ""}`;
    let shown = { revision: 1 };
    let shownBefore = 1;
    probes.issue({
      machine,
      text,
      isLinearizable: !serializable,
      send: ({ kv }) => {
        shown = this.#shown.get(kv) ?? shown;
        this.#shown.set(kv, shown);
        shownBefore = shown.revision;
        return kv.range(RangeRequest.create({ key: bytesOf(key), revision, serializable }));
      },
      check: ({ kvs }, at, span) => {
        shown.revision = Math.max(shown.revision, at);
        this.#expectReadable(text, revision, at, { ...span, isLinearizable: !serializable });
        checker.expectContent(text, key, revision, kvs[0]);
        return `${kvs.length} at revision ${at}`;
      },
      checkError: (error, span) => {
        this.#expectUnreadable(text, error, revision, { ...span, isLinearizable: !serializable });
        const isMonotonic = error !== ETCD_ERRORS.futureRevision || revision > shownBefore;
        checker.expect(isMonotonic, text, () => `"future revision", but the member had shown ${shownBefore}`);
      },
    });
  }

  /** A put and a historical read in one transaction. If the read fails, the put must not be applied. */
  #txn(machine: Machine, revision: number): void {
    const { probes, checker, model } = this.#parts;
    const value = `h${this.#written++}`;
    const text = `${machine.name} put ${OWN_KEY} = ${value} and get it at revision ${revision}`;
    const put = PutRequest.create({ key: bytesOf(OWN_KEY), value: bytesOf(value) });
    const get = RangeRequest.create({ key: bytesOf(OWN_KEY), revision });
    const success = [
      { request: { kind: "requestPut", value: put } as const },
      { request: { kind: "requestRange", value: get } as const },
    ];
    probes.issue({
      machine,
      text,
      isLinearizable: true,
      send: ({ kv }) => kv.txn(TxnRequest.create({ success })),
      check: ({ responses }, at, span) => {
        const isThis = model.changesAt(at).some((change) => change.key === OWN_KEY && change.value === value);
        checker.expect(isThis, text, () => `revision ${at}, which is a different write`);
        checker.expectDurable(text, model.indexOf(at));
        this.#expectReadable(text, revision, at, { ...span, isLinearizable: true });
        checker.expectContent(text, OWN_KEY, revision, readIn(responses[1]));
        return `written at ${at}`;
      },
      checkError: (error, span) => this.#expectUnreadable(text, error, revision, { ...span, isLinearizable: true }),
    });
  }

  /** Members must report the same hash for the same state, however far their compaction has progressed. */
  #hash(machine: Machine, revision: number): void {
    const { probes, checker, world } = this.#parts;
    const text = `${machine.name} hash of revision ${revision}`;
    probes.issue({
      machine,
      text,
      isLinearizable: false,
      send: ({ maintenance }) => maintenance.hashKv(HashKVRequest.create({ revision })),
      check: ({ hash, compactRevision, hashRevision }, at, span) => {
        this.#expectReadable(text, hashRevision, at, { ...span, isLinearizable: false });
        checker.expect(hashRevision === revision, text, () => `the hash of revision ${hashRevision}`);
        const state = `${hashRevision} ${compactRevision}`;
        const known = this.#hashes.get(state);
        if (known === undefined) this.#hashes.set(state, { hash, machine: machine.name });
        else world.count("hashes compared");
        checker.expect((known?.hash ?? hash) === hash, text, () => {
          return `${hash}, compacted at ${compactRevision}; ${known?.machine} had reported ${known?.hash}`;
        });
        return `${hash}, compacted at ${compactRevision}`;
      },
      checkError: (error, span) => this.#expectUnreadable(text, error, revision, { ...span, isLinearizable: false }),
    });
  }

  /**
   * Checks a successful read of `revision`: it is not above the header's revision `at`, and if the read is
   * linearizable, it was not compacted before the request.
   */
  #expectReadable(text: string, revision: number, at: number, { visible, isLinearizable }: Span & Consistency): void {
    const { model, checker } = this.#parts;
    const compacted = isLinearizable ? model.compactedAt(visible) : 0;
    checker.expect(revision >= compacted, text, () => `data that was compacted at ${compacted}`);
    checker.expect(revision <= at, text, () => `revision ${at}`);
  }

  #expectUnreadable(text: string, error: EtcdError, revision: number, span: Span & Consistency): void {
    this.#expectError(text, error, revision, { ...span, isCompacted: (at) => at > revision });
  }

  #expectError(
    text: string,
    error: EtcdError,
    revision: number,
    {
      first,
      visible,
      last,
      isLinearizable,
      isCompacted,
    }: Span & Consistency & { readonly isCompacted: (at: number) => boolean },
  ): void {
    const { model, checker, world } = this.#parts;
    if (error === ETCD_ERRORS.compacted) {
      world.count("answers: compacted");
      const compacted = model.compactedAt(last);
      checker.expect(isCompacted(compacted), text, () => `"compacted", but the compacted revision is ${compacted}`);
    }
    if (error === ETCD_ERRORS.futureRevision) {
      world.count("answers: future revision");
      const known = isLinearizable ? model.revisionAt(visible) : 1;
      if (isLinearizable && revision <= model.revisionAt(first)) world.count("reads before a committed revision");
      checker.expect(revision > known, text, () => `"future revision", but the store had reached ${known}`);
    }
  }
}

interface Consistency {
  /** True for a linearizable request, false for one that a lagging member may serve. */
  readonly isLinearizable: boolean;
}
