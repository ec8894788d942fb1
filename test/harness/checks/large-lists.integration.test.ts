/** Large lists from the response to the verdict: recorded with shared pairs, stored as differences, and checked. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { noRecords, packLists, unpackLists } from "../../../src/harness/checks/epochs/packed.ts";
import { MARGINS } from "../../../src/harness/checks/epochs/window.ts";
import { Snapshots } from "../../../src/harness/checks/model/snapshots.ts";
import { ModelStore } from "../../../src/harness/checks/model/store.ts";
import { Recorder } from "../../../src/harness/history/recorder.ts";
import { Keys } from "../../../src/harness/load/keys.ts";
import { ListedKeys, type ListedResponse } from "../../../src/harness/load/kinds/kubernetes/listed-keys.ts";
import { KvWorkload } from "../../../src/harness/load/kv.ts";
import { Values } from "../../../src/harness/load/values.ts";
import type { HistoryHeader, ListRecord } from "../../../src/harness/model/history.ts";
import { readTables } from "../../../src/harness/run/evaluate/read-tables.ts";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { runs } from "../../support/effort.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { writeHistory } from "../history/write-history.ts";
import { HistoryBuilder } from "./builder.ts";
import { compare, describe } from "./epochs/equivalence.ts";

const KEYS = new Keys({ prefix: "k", count: 2100 });
const VALUES = new Values(16);
const PAGE_KEYS = 400;
const ROUNDS = 3;
/** This key of the third page never changes, and the one after it is deleted before the first list. */
const VICTIM = 1000;
const HEADER: HistoryHeader = {
  type: "history",
  version: 3,
  run: "test",
  members: ["n1"],
  initialRevision: 1,
  watchers: 0,
  watchEventsLost: 0,
};

const folder = temporaryFolder();

/** Changes a response whose key at `at` is the victim. */
type Fault = (kvs: readonly KeyValue[], at: number) => readonly KeyValue[];

/** A store with one client, whose requests take a second each. */
class Run {
  readonly builder = new HistoryBuilder();
  readonly lists: ListRecord[] = [];
  readonly #held: (KeyValue | null)[] = [];
  readonly #listedKeys: ListedKeys;
  #revision = 1;
  #ms = 0;
  sharedKeys = 0;

  constructor() {
    const recorder = new Recorder({ members: [], clients: [], watchers: [], phases: [], keyText: String });
    this.#listedKeys = new ListedKeys(KEYS, new KvWorkload(KEYS, VALUES, recorder, { prng: new Prng(1) }), true);
  }

  put(index: number, isAcknowledged = true): void {
    const modRevision = ++this.#revision;
    const { createRevision = modRevision, version = 0 } = this.#held[index] ?? {};
    const value = VALUES.write(modRevision).slice();
    const key = KEYS.bytes(index);
    this.#held[index] = KeyValue.create({ key, value, createRevision, modRevision, version: version + 1 });
    this.builder.put(KEYS.text(index), `${modRevision}`, isAcknowledged ? modRevision : "unknown", {
      at: this.#next(),
    });
  }

  delete(index: number): void {
    this.#held[index] = null;
    this.builder.delete(KEYS.text(index), 1, ++this.#revision, { at: this.#next() });
  }

  /** Lists all keys at one revision, with a write after each page. */
  list(limit: number, fault: Fault | null): void {
    const all = this.#held.filter((kv) => kv !== null);
    const revision = this.#revision;
    let from = KEYS.text(0);
    for (let start = 0; start < all.length; start += limit || all.length) {
      const right = all.slice(start, limit === 0 ? undefined : start + limit);
      const at = right.findIndex(({ key }) => KEYS.indexOf(key) === VICTIM);
      const response: ListedResponse = { kvs: [], sharedKeys: 0 };
      for (const kv of at < 0 || fault === null ? right : fault(right, at)) this.#listedKeys.add(response, kv);
      const { kvs } = response;
      const count = all.length - start;
      const [startMs, endMs] = this.#next();
      this.lists.push({
        type: "list",
        member: "n1",
        request: { from, to: "l", limit, revision: start === 0 ? 0 : revision, countOnly: false, stream: false },
        startNs: startMs * 1e6,
        endNs: endMs * 1e6,
        outcome: { kind: "ok", revision: this.#revision, count, more: right.length < count, kvs },
      });
      this.sharedKeys += response.sharedKeys;
      from = `${kvs.at(-1)?.key}\0`;
      this.put(KEYS.count - 1 - this.lists.length);
    }
  }

  #next(): [number, number] {
    this.#ms += 1000;
    return [this.#ms, this.#ms + 1];
  }
}

/** Each round lists in pages and then whole. `isFaulty` selects the lists that `fault` applies to. */
function runOf(fault: Fault | null, isFaulty: (round: number, isPaged: boolean) => boolean = () => true): Run {
  const run = new Run();
  for (let index = 0; index < KEYS.count; index++) run.put(index);
  run.delete(VICTIM + 1);
  for (let round = 0; round < ROUNDS; round++) {
    // Epochs have equal numbers of records, so each round needs many for the epochs to end among the lists.
    for (let index = 1200; index < 2000; index++) run.put(index);
    // Only a list reveals the second put, so the search must place the first.
    run.put(round, false);
    run.put(round, false);
    run.delete(100 + round);
    for (const limit of [PAGE_KEYS, 0]) run.list(limit, isFaulty(round, limit > 0) ? fault : null);
  }
  return run;
}

async function checkStored({ builder, lists }: Run): Promise<ReturnType<typeof compare>> {
  const file = join(folder, "history.jsonl.gz");
  await writeHistory(file, HEADER, [...builder.operations, ...lists]);
  const history = await readTables(file, []);
  return compare({ history, epochs: 4, margins: MARGINS, options: { checks: ["linearizable", "lists"] } });
}

const changed =
  (change: Partial<KeyValue>): Fault =>
  (kvs, at) =>
    kvs.with(at, { ...(kvs[at] as KeyValue), ...change });

const deletedKey = (kvs: readonly KeyValue[], at: number): KeyValue => {
  const revision = VICTIM + 3;
  const value = VALUES.write(revision).slice();
  return {
    ...(kvs[at] as KeyValue),
    key: KEYS.bytes(VICTIM + 1),
    value,
    createRevision: revision,
    modRevision: revision,
  };
};

const FAULTS: readonly (readonly [name: string, named: string, fault: Fault])[] = [
  ["another key's value", "k1000", changed({ value: VALUES.write(7).slice() })],
  ["a corrupt value", "k1000", changed({ value: Buffer.from("1002...........!") })],
  ["a wrong mod revision", "k1000", changed({ modRevision: 1003 })],
  ["a wrong create revision", "k1000", changed({ createRevision: 7 })],
  ["a wrong version", "k1000", changed({ version: 2 })],
  ["a wrong lease", "k1000", changed({ lease: 7n })],
  ["a key that was never written", "k1000x", changed({ key: Buffer.from("k1000x") })],
  ["a missing key", "k1000", (kvs, at) => kvs.toSpliced(at, 1)],
  ["an extra key", "k1001", (kvs, at) => kvs.toSpliced(at + 1, 0, deletedKey(kvs, at))],
  ["a repeated key", "k1000", (kvs, at) => kvs.with(at + 1, kvs[at] as KeyValue)],
  ["a misordered key", "k1000", (kvs, at) => kvs.toSpliced(at, 2, kvs[at + 1] as KeyValue, kvs[at] as KeyValue)],
];

const SCOPES: readonly (readonly [name: string, isFaulty: (round: number, isPaged: boolean) => boolean])[] = [
  ["one page", (round, isPaged) => round === 1 && isPaged],
  ["one whole list", (round, isPaged) => round === 1 && !isPaged],
  ["every list", () => true],
];

test("the lists of a correct store pass, and share their unchanged pairs", async () => {
  const run = runOf(null);
  const compared = await checkStored(run);
  assert.deepEqual([compared.whole, compared.inEpochs], ["valid", "valid"], describe(compared));
  assert.ok(run.sharedKeys > (2 * ROUNDS - 1) * (KEYS.count - 400));
});

// The faults take the scopes in turn. With three times as many runs, each has all of them.
for (const [index, [name, key, fault]] of FAULTS.entries())
  test(`${name} is found and named, whole and in epochs`, async () => {
    for (let turn = 0; turn < Math.min(runs(1), SCOPES.length); turn++) {
      const [scope, isFaulty] = SCOPES[(index + turn) % SCOPES.length] ?? assert.fail();
      const { wholeResults, results } = await checkStored(runOf(fault, isFaulty));
      for (const checks of [wholeResults, results]) {
        const findings = checks.flatMap(({ check, findings }) => (check === "lists" ? findings : []));
        const shown = JSON.stringify(findings.map(({ counterexample }) => counterexample));
        assert.ok(shown.includes(key), `in ${scope}: ${shown}`);
      }
    }
  });

test("a carry has each pair of its lists once", () => {
  const records = { ...noRecords(), others: runOf(null).lists };
  const json = JSON.stringify(packLists(records));
  assert.ok(json.length < 80 * KEYS.count);
  assert.deepEqual(unpackLists(JSON.parse(json)), records);
});

test("a page from a snapshot is that of the log, however the log grows and shrinks", () => {
  const prng = new Prng(1);
  const store = new ModelStore();
  const snapshots = new Snapshots(store);
  let newest = 0;
  const write = (index: number, isPut: boolean): void => {
    const key = store.key(KEYS.text(index));
    newest++;
    store.append(isPut ? key.put(key.current, newest, newest, "", 0) : key.deletion(newest, 0));
  };
  for (let index = 0; index < KEYS.count; index++) write(index, true);
  for (let step = 0; step < 500; step++) {
    if (prng.below(3) > 0) write(prng.below(KEYS.count), false);
    else {
      newest -= prng.below(3);
      store.truncate(newest + 1);
    }
    const range = { key: KEYS.text(100 * prng.below(3)), rangeEnd: prng.pick(["l", "k2"]) };
    const revision = newest + 1 - prng.below(4);
    const all = store.keysIn(range).flatMap((key) => key.at(revision) ?? []);
    const { kvs, count } = snapshots.page(range, revision, 1000);
    assert.equal(count, all.length);
    assert.ok(kvs.length === 1000 && kvs.every((kv, i) => kv === all[i]));
  }
});
