/**
 * The concurrent writes that guarantees are tested under. Each key has one writer and any error ends the row, so the
 * acknowledged writes are the complete history of the row's keys, and no search is needed to check it.
 */
import { partitionPoint } from "../../base/partition-point.ts";
import { KV } from "../../proto/gen/rpc.ts";
import { formatCount } from "../model/format.ts";
import { atLeast } from "./pattern.ts";
import type { Probe } from "./probe.ts";
import { afterPut, createTxn, deleteTxn, revisionOf, type Stored, updateTxn } from "./requests.ts";

const KEYS_PER_WRITER = 3;
/** Every fourth write of a key deletes it. */
const DELETE_EVERY = 4;
/** The load lasts for the minimum number of steps even if its time is over, and never for more than the maximum. */
const STEPS_MIN = 200;
const STEPS_MAX = 10_000;

export const WRITERS = 8;

/** An acknowledged write. `after` is null for a delete, and `before` for a creation. */
export interface Write {
  readonly key: string;
  readonly revision: number;
  readonly before: Stored | null;
  readonly after: Stored | null;
}

/** Counts a load's steps, and ends it. */
export class LoadBudget {
  steps = 0;
  readonly #endMs: number;

  constructor({ context }: Probe) {
    this.#endMs = performance.now() + context.loadMs;
  }

  get isLeft(): boolean {
    return this.steps < STEPS_MIN || (this.steps < STEPS_MAX && performance.now() < this.#endMs);
  }

  /** Takes one step, if one is left. */
  take(): boolean {
    const { isLeft } = this;
    if (isLeft) this.steps++;
    return isLeft;
  }
}

/** `count` tasks, each of which gets its index. */
export function tasks(count: number, task: (index: number) => Promise<unknown>): (() => Promise<unknown>)[] {
  return Array.from({ length: count }, (_, index) => () => task(index));
}

/** Writers that create, update and delete the keys under `load/` through all endpoints. */
export class BackgroundLoad {
  readonly range: { readonly key: string; readonly rangeEnd: string };
  readonly #probe: Probe;
  readonly #style: "txn" | "plain";
  readonly #budget: LoadBudget;
  readonly #writes: Write[] = [];
  #byKey: readonly (readonly Write[])[] = [];

  /** The style "txn" writes as kube-apiserver does, and "plain" with Put and DeleteRange. */
  constructor(probe: Probe, style: "txn" | "plain" = "txn") {
    this.#probe = probe;
    this.#style = style;
    this.#budget = new LoadBudget(probe);
    this.range = { key: probe.key("load/"), rangeEnd: probe.key("load0") };
  }

  get isRunning(): boolean {
    return this.#budget.isLeft;
  }

  /** The acknowledged writes. In revision order once `run` has resolved. */
  get writes(): readonly Write[] {
    return this.#writes;
  }

  /** Runs the writers beside `observers`, which must end soon after `isRunning` has become false. */
  async run(observers: readonly (() => Promise<unknown>)[] = [], writers: number = WRITERS): Promise<void> {
    await this.#probe.together([...tasks(writers, (writer) => this.#writer(writer)), ...observers]);
    this.#writes.sort((a, b) => a.revision - b.revision);
    const byKey = Map.groupBy(this.#writes, ({ key }) => key);
    this.#byKey = [...byKey.keys()].sort().map((key) => byKey.get(key) ?? []);
    this.#probe.detail = `${formatCount(this.#writes.length)} writes`;
  }

  /** The keys that existed at `revision`, in key order. Call it after `run`. */
  stateAt(revision: number): readonly Stored[] {
    return this.#byKey.flatMap(
      (writes) => writes[partitionPoint(writes, (write) => write.revision <= revision) - 1]?.after ?? [],
    );
  }

  async #writer(writer: number): Promise<void> {
    const current = new Map<string, Stored | null>();
    let revision = 0;
    for (let step = 0; this.#budget.take(); step++) {
      const key = `${this.range.key}${writer}${step % KEYS_PER_WRITER}`;
      const before = current.get(key) ?? null;
      const isDelete = Math.floor(step / KEYS_PER_WRITER) % DELETE_EVERY === DELETE_EVERY - 1;
      const value = isDelete ? null : `${writer}-${step}`;
      revision = await this.#write(key, value, before, revision, writer);
      const after = value === null ? null : afterPut(key, value, revision, before);
      current.set(key, after);
      this.#writes.push({ key, revision, before, after });
    }
  }

  /** Puts the value, or deletes the key if it is null. Resolves with the revision, which must be above `last`. */
  async #write(key: string, value: string | null, before: Stored | null, last: number, via: number): Promise<number> {
    const [t, header] = [this.#probe, { revision: atLeast(last + 1) }];
    if (this.#style === "plain")
      return value === null
        ? revisionOf(await t.call(KV.DeleteRange, { key }, { header, deleted: 1 }, { via }))
        : revisionOf(await t.call(KV.Put, { key, value }, { header }, { via }));
    const modRevision = before?.modRevision ?? 0;
    const change = value === null ? deleteTxn(key, modRevision) : updateTxn(key, modRevision, value);
    const txn = before === null ? createTxn(key, value ?? "") : change;
    return revisionOf(await t.call(KV.Txn, txn, { header, succeeded: true }, { via }));
  }
}
