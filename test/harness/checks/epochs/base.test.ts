/** The base against a store that has the whole log, and the checks of keys that no window has touched for long. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { type Carry, checkEpoch, type EpochResult } from "../../../../src/harness/checks/epochs/step.ts";
import { Layer } from "../../../../src/harness/checks/index/layer.ts";
import { advanceKeys, type Past, storeAfter } from "../../../../src/harness/checks/index/past.ts";
import {
  inRange,
  type KeyChange,
  type KeyState,
  ModelStore,
  UNKNOWN,
} from "../../../../src/harness/checks/model/store.ts";
import { NameSet } from "../../../../src/harness/checks/name-set.ts";
import type { Call, CallResult, RecordedKeyValue } from "../../../../src/harness/model/calls.ts";
import type { HistoryRecord } from "../../../../src/harness/model/history.ts";
import { slowTest } from "../../../support/effort.ts";
import { TINY_MARGINS } from "./cases.ts";
import { asStored, historyOfRecords, MODEL_OPTIONS } from "./equivalence.ts";

const NAMES = ["a", "a\0", "b", "c/1", "c/10", "c/2", "d", "e", "f", "g", "é", "\uffff", "😀", "\ud800"];

function plain({ value, createRevision, modRevision, version, lease }: KeyState): unknown[] {
  return [value, createRevision, modRevision, version, lease];
}

function named(change: KeyChange): unknown[] {
  return [change.key.name, ...plain(change)];
}

slowTest("a store on a base answers like one with the whole log", () => {
  let layersMax = 0;
  for (let seed = 1; seed <= 20; seed++) {
    const prng = new Prng(seed);
    const whole = new ModelStore();
    let past = { layers: [], keyCount: 0, floor: 1, cut: 1 } as unknown as Past;
    for (let epoch = 0; epoch < 30; epoch++) {
      const cut = past.cut + (epoch === 0 ? 60 : prng.below(4));
      const begin = whole.log.length;
      for (let revision = past.cut + 1; revision <= cut; revision++)
        for (const name of new Set([prng.pick(NAMES), prng.pick(NAMES)])) {
          const key = whole.key(name);
          const isDeleted = key.current !== null && prng.below(3) === 0;
          if (isDeleted) whole.append(key.deletion(revision, 0));
          if (isDeleted && prng.below(4) > 0) continue;
          const value = prng.pick([0, 9_999_999_999, "text", "", UNKNOWN]);
          whole.append(key.put(key.current, revision, value, prng.pick(["", "", "", "7", null]), 0));
        }
      const floor = past.floor + prng.below(cut - past.floor + 1);
      const { layers, keyCount } = advanceKeys(past, whole.log.slice(begin), floor);
      past = { ...past, layers: layers.map((one) => Layer.decode(Buffer.concat(one.encode()))), keyCount, floor, cut };
      layersMax = Math.max(layersMax, layers.length);

      const revision = floor + prng.below(cut - floor + 1);
      const store = storeAfter(past, revision);
      equal(keyCount, [...whole.loaded].filter(({ current }) => current !== null).length);
      deepEqual(store.log.map(named), whole.log.filter(({ modRevision }) => modRevision > revision).map(named));
      const loaded = new Set(Array.from(store.loaded, ({ name }) => name));
      for (const key of whole.loaded) ok(!key.at(revision)?.lease || loaded.has(key.name));
      for (let round = 0; round < 5; round++) {
        const range = { key: prng.pick(NAMES), rangeEnd: prng.pick([...NAMES, "", "\0", "\0", "\0"]) };
        const expected = whole.keysIn(range).flatMap((key) => key.at(revision) ?? []);
        deepEqual(store.statesIn(range, revision).map(plain), expected.map(plain));
        const found = store.keysIn(range).flatMap((key) => key.at(revision) ?? []);
        deepEqual(found.map(named), expected.map(named));
        store.key(prng.pick(NAMES));
      }
      const changesIn = (one: ModelStore): unknown[] => one.changesAt(revision).map(named);
      if (revision > floor) deepEqual(changesIn(store), changesIn(whole));
    }
  }
  ok(layersMax >= 3);
});

test("a set of names answers like a plain one", () => {
  const prng = new Prng(1);
  const randomName = (): string =>
    prng.pick(["k", "k0", "k/"]) + prng.pick(["", `${prng.below(20)}`, `${prng.below(3000)}`]);
  const expected = new Set<string>();
  let names = new NameSet();
  for (let round = 0; round < 200; round++) {
    for (const name of Array.from({ length: 20 }, randomName)) {
      names.add(name);
      expected.add(name);
    }
    const range = { key: randomName(), rangeEnd: prng.pick(["", "", "\0", randomName(), randomName()]) };
    names.delete(range);
    for (const name of expected) if (inRange(name, range)) expected.delete(name);
    names = new NameSet(JSON.parse(JSON.stringify(names.pack())));
    equal(names.size, expected.size);
  }
});

const KEYS = 2000;
const ALL = { key: "k/", rangeEnd: "k0" };
const HEADER = {
  type: "history",
  version: 1,
  run: "base",
  members: ["n1"],
  initialRevision: 1,
  watchers: 0,
  watchEventsLost: 0,
} as const;

const nameOf = (index: number): string => `k/${String(index).padStart(4, "0")}`;
const created = (index: number): RecordedKeyValue => {
  return { key: nameOf(index), value: `${index}`, createRevision: 2, modRevision: 2, version: 1 };
};

/** Creates many keys at revision 2, deletes k/0007 soon after, and then writes only to another key for 30 epochs. */
class QuietRun {
  revision = 1;
  carry: Carry | null = null;
  readonly #records: HistoryRecord[] = [];
  #nowNs = 0;

  constructor() {
    const success = Array.from({ length: KEYS }, (_, index): Call => {
      return { kind: "put", key: nameOf(index), value: `${index}` };
    });
    const responses = success.map((): CallResult => ({ kind: "put" }));
    this.write({ kind: "txn", compare: [], success, failure: [] }, { kind: "txn", succeeded: true, responses });
    this.idle(5);
    this.write({ kind: "delete", key: nameOf(7) }, { kind: "delete", deleted: 1 });
    this.idle(30);
  }

  idle(epochs: number): void {
    for (let epoch = 0; epoch < epochs; epoch++) {
      this.write({ kind: "put", key: "other", value: `${this.revision}` }, { kind: "put" });
      this.#records.push({ type: "compaction", revision: this.revision, outcome: { kind: "ok" }, ...this.#step() });
      equal(
        this.#check(false).checks.some(({ verdict }) => verdict === "invalid"),
        false,
      );
    }
  }

  write(request: Call, result: CallResult): void {
    this.revision++;
    this.read(request, result);
  }

  read(request: Call, result: CallResult): void {
    const outcome = { kind: "ok", response: { ...result, revision: this.revision } } as const;
    this.#records.push({ type: "call", client: 0, request, outcome, ...this.#step() });
  }

  /** The findings of the last epoch. */
  finish(): string {
    return this.#check(true)
      .checks.flatMap(({ findings }) => findings.map(({ text }) => text))
      .join("\n");
  }

  #check(isLast: boolean): EpochResult {
    const history = historyOfRecords({ header: HEADER, events: [] }, this.#records.splice(0));
    const segment = { ...history, untilNs: this.#step().startNs, isLast };
    const result = checkEpoch(this.carry, segment, { ...MODEL_OPTIONS, margins: TINY_MARGINS });
    this.carry = result.carry;
    return result;
  }

  #step(): { member: string; startNs: number; endNs: number } {
    this.#nowNs += 10e6;
    return { member: "n1", startNs: this.#nowNs, endNs: this.#nowNs + 1 };
  }
}

const EXISTING = Array.from({ length: KEYS }, (_, index) => created(index)).toSpliced(7, 1);

function findingsOfRange(range: { key: string; rangeEnd?: string }, kvs: readonly RecordedKeyValue[]): string {
  const run = new QuietRun();
  run.carry = asStored(run.carry!).carry;
  ok(run.carry.model.past!.floor > 20 && run.carry.model.past!.layers.length > 1);
  run.read({ kind: "range", ...range }, { kind: "range", kvs, count: kvs.length, more: false });
  return run.finish();
}

slowTest("an untouched key that is wrong, lost or resurrected many epochs later is named", () => {
  const wrong = { ...created(1234), value: "5" };
  equal(findingsOfRange(ALL, EXISTING), "");
  equal(findingsOfRange({ key: wrong.key }, [created(1234)]), "");
  equal(findingsOfRange({ key: nameOf(7) }, []), "");
  match(findingsOfRange({ key: wrong.key }, [wrong]), /k\/1234/);
  match(findingsOfRange({ key: wrong.key }, []), /k\/1234/);
  match(findingsOfRange({ key: nameOf(7) }, [created(7)]), /k\/0007/);
  match(findingsOfRange(ALL, EXISTING.with(1233, wrong)), /k\/1234/);
  match(findingsOfRange(ALL, EXISTING.toSpliced(1233, 1)), /k\/1234/);
  match(findingsOfRange(ALL, EXISTING.toSpliced(7, 0, created(7))), /k\/0007/);
});

slowTest("a count and the delete of a range see the untouched keys", () => {
  for (const [count, expected] of [
    [KEYS - 1, /^$/],
    [KEYS, /2000 .* 1999/],
  ] as const) {
    const counting = new QuietRun();
    counting.read({ kind: "range", ...ALL, countOnly: true }, { kind: "range", kvs: [], count, more: false });
    match(counting.finish(), expected);
    const deleting = new QuietRun();
    deleting.write({ kind: "delete", ...ALL }, { kind: "delete", deleted: count });
    match(deleting.finish(), expected);
  }
  const run = new QuietRun();
  run.write({ kind: "delete", key: nameOf(1000), rangeEnd: nameOf(1100) }, { kind: "delete", deleted: 100 });
  run.idle(10);
  run.read({ kind: "range", key: nameOf(1050) }, { kind: "range", kvs: [created(1050)], count: 1, more: false });
  match(run.finish(), /k\/1050/);
});

test("an epoch neither rewrites nor loads the keys that it does not touch", () => {
  const run = new QuietRun();
  const before = run.carry!.model.past!;
  run.idle(10);
  const after = run.carry!.model.past!;
  ok(after.cut > before.cut && before.layers[0]!.keys >= KEYS);
  equal(after.layers[0], before.layers[0]);
  const store = storeAfter(after, after.cut);
  equal(store.statesIn(ALL, after.cut).length, KEYS - 1);
  deepEqual([...store.loaded], []);
});
