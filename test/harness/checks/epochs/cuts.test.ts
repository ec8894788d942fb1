/** Each thing that a cut must carry, in a history whose two halves are many epochs apart. */

import { equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import type {
  HistoryRecord,
  LeaseRecord,
  ObservedKeyValue,
  OperationOutcome,
  OperationRequest,
} from "../../../../src/harness/model/history.ts";
import type { StoreTraits } from "../../../../src/harness/model/store-traits.ts";
import { TINY_MARGINS } from "./cases.ts";
import { type Compared, compare, describe, historyOfRecords } from "./equivalence.ts";

const STEP_NS = 10e6;

/** Writes a history of requests that do not overlap. The store starts at revision 1. */
class Script {
  revision = 1;
  member = "n1";
  client = 0;
  isExclusive = true;
  traits: StoreTraits | undefined;
  margins = TINY_MARGINS;
  listDeadlineMs: number | undefined;
  readonly #events: RunEvent[] = [];
  readonly #delayed = new Map<HistoryRecord, number>();
  readonly #records: HistoryRecord[] = [];
  #nowNs = 0;

  put(key: string, value: string, lease?: string): void {
    const request = { kind: "put", key, value, ...(lease && { lease }) } as const;
    this.#operation(request, { kind: "ok", response: { kind: "put", revision: ++this.revision } });
  }

  /** Deletes a key and puts it again in one revision. */
  rewrite(key: string, value: string): void {
    const request = { kind: "put", key, value, form: "rewrite" } as const;
    this.#operation(request, { kind: "ok", response: { kind: "put", revision: ++this.revision } });
  }

  timeOut(key: string, value: string): void {
    this.#operation({ kind: "put", key, value }, { kind: "unknown", reason: "timeout" });
  }

  get(key: string, kv: ObservedKeyValue | null, revision = this.revision, serializable = false): void {
    this.#operation({ kind: "get", key, serializable }, { kind: "ok", response: { kind: "get", revision, kv } });
  }

  /** A put of x fails, because its mod revision is not `equals`. By default it is a create. */
  failToPut(kv: ObservedKeyValue, equals = 0, revision = kv.modRevision): void {
    const condition = { target: "mod-revision", equals, wanted: "put" } as const;
    const response = { kind: "get", revision, kv } as const;
    this.#operation({ kind: "get", key: "x", serializable: false, condition }, { kind: "ok", response });
  }

  /** A put that keeps the value of x times out. */
  touch(): void {
    const request = { kind: "put", key: "x", value: "", ignoreValue: true } as const;
    const outcome = { kind: "unknown", reason: "timeout" } as const;
    this.#records.push({ type: "call", client: this.client, request, outcome, ...this.#step() });
  }

  /** Reads the key x at an old revision. */
  readAt(revision: number, kv: ObservedKeyValue): void {
    const request = { from: "x", to: "y", limit: 0, revision, countOnly: false, stream: false };
    const outcome = { kind: "ok", revision: this.revision, count: 1, more: false, kvs: [{ key: "x", ...kv }] } as const;
    this.#records.push({ type: "list", request, outcome, ...this.#step() });
  }

  /** Streams the key x at the current revision. The response arrives after `meanwhile`. */
  listSlowly(kv: ObservedKeyValue, meanwhile: () => void): void {
    const request = { from: "x", to: "y", limit: 0, revision: 0, countOnly: false, stream: true };
    const outcome = { kind: "ok", revision: this.revision, count: 1, more: false, kvs: [{ key: "x", ...kv }] } as const;
    const { startNs } = this.#step();
    meanwhile();
    this.#records.push({ type: "list", request, outcome, ...this.#step(), startNs });
  }

  lease(action: LeaseRecord["action"], ttlSeconds: number, revision?: number): void {
    const outcome = { kind: "ok", ttlSeconds, ...(revision && { revision }) } as const;
    this.#records.push({ type: "lease", lease: "a", action, outcome, ...this.#step() });
  }

  /** Opens a watch of the key x from revision 2. */
  watch(): void {
    const { member, endNs: atNs } = this.#step();
    const selects = { from: "x", to: "y", kinds: "all" } as const;
    this.#records.push({ type: "watcher", watcher: 0, member, atNs, what: "opened", revision: 2, reason: "", selects });
  }

  deliver({ modRevision: revision, ...kv }: ObservedKeyValue): void {
    const { member, endNs: atNs } = this.#step();
    this.#records.push({
      type: "event",
      watcher: 0,
      member,
      atNs,
      kind: kv.version === 0 ? "delete" : "put",
      key: "x",
      revision,
      ...kv,
    });
  }

  remove(member: string): void {
    this.#events.push({ atNs: this.#nowNs, kind: "member-removed", member });
  }

  /** Keeps the last record out of the segments for this many steps. */
  delay(steps: number): void {
    this.#delayed.set(this.#records.at(-1)!, this.#nowNs + steps * STEP_NS);
  }

  /** Lets several epochs pass with writes to another key. */
  pass({ compacts = true } = {}): void {
    for (let round = 0; round < 5; round++) {
      this.put("other", `${this.revision}`);
      if (compacts)
        this.#records.push({ type: "compaction", revision: this.revision, outcome: { kind: "ok" }, ...this.#step() });
    }
  }

  expect(whole: Compared["whole"], inEpochs = whole): Compared {
    const header = {
      type: "history",
      version: 1,
      run: "script",
      members: ["n1"],
      initialRevision: 1,
      watchers: 0,
      watchEventsLost: 0,
      exclusive: this.isExclusive,
      ...(this.traits && { traits: this.traits }),
    } as const;
    const history = historyOfRecords({ header, events: this.#events }, this.#records);
    const compared = compare({
      history,
      epochs: this.#records.length,
      margins: this.margins,
      delayed: this.#delayed,
      options: { listDeadlineMs: this.listDeadlineMs },
    });
    equal(`${compared.whole} ${compared.inEpochs}`, `${whole} ${inEpochs}`, describe(compared));
    ok(compared.cuts > 0, "no cut was made");
    return compared;
  }

  #operation(request: OperationRequest, outcome: OperationOutcome): void {
    const { client } = this;
    const step = this.#step();
    this.#records.push({
      type: "operation",
      id: this.#records.length,
      client,
      phase: "load",
      request,
      outcome,
      intendedNs: step.startNs,
      ...step,
    });
  }

  #step(): { member: string; startNs: number; endNs: number } {
    this.#nowNs += STEP_NS;
    return { member: this.member, startNs: this.#nowNs, endNs: this.#nowNs + 1 };
  }
}

/** A state of the key x, which every script creates at revision 2. */
function stateOfX(value: string, modRevision: number, version: number): ObservedKeyValue {
  return { value, createRevision: 2, modRevision, version };
}

const FIRST = stateOfX("a", 2, 1);

function started(): Script {
  const script = new Script();
  script.put("x", "a");
  return script;
}

test("a carried key is compared, and an unknown one is not trusted as older than the history", () => {
  const reads = [
    ["x", FIRST, "valid"],
    ["x", stateOfX("b", 2, 1), "invalid"],
    ["x", null, "invalid"],
    ["y", FIRST, "invalid"],
  ] as const;
  for (const [key, kv, verdict] of reads) {
    const script = started();
    script.pass();
    script.get(key, kv);
    ok(script.expect(verdict).floors > 0);
  }
});

test("a read is stale against a released write, and is reported once", () => {
  const script = started();
  script.pass();
  script.get("none", null);
  script.get("none", null);
  script.get("x", FIRST, script.revision - 1);
  script.pass();
  const findings = script.expect("invalid").results.flatMap((result) => result.findings);
  equal(findings.map((finding) => finding.class).join(), "stale read");
});

test("a summary counts the anomalies of all epochs", () => {
  const script = started();
  script.get("x", null);
  script.pass();
  script.get("x", null);
  match(script.expect("invalid").lastResults[0]!.summary, /: 2 anomalies/);
});

test("a carried value is not taken for another client's", () => {
  const script = started();
  script.isExclusive = false;
  script.pass();
  script.touch();
  script.get("x", stateOfX("a", ++script.revision, 2));
  script.expect("valid");
  script.get("x", null);
  script.expect("invalid");
});

test("another client's delete of a carried key prevents a pass, and the key is still checked afterwards", () => {
  const script = started();
  script.isExclusive = false;
  script.watch();
  script.deliver(FIRST);
  script.pass();
  script.deliver({ value: "", createRevision: 0, modRevision: ++script.revision, version: 0 });
  script.pass();
  script.get("x", null);
  script.expect("unknown");
  script.get("x", FIRST);
  script.expect("invalid");
});

test("a missing key waits for a late watcher, which may yet show another client's delete", () => {
  for (const isShown of [true, false]) {
    const script = started();
    script.isExclusive = false;
    script.watch();
    script.deliver(FIRST);
    script.pass();
    const modRevision = ++script.revision;
    script.get("x", null);
    script.pass();
    if (isShown) script.deliver({ value: "", createRevision: 0, modRevision, version: 0 });
    script.pass();
    script.expect(isShown ? "unknown" : "invalid");
  }
});

test("a serializable read may not go back behind its own client's released response", () => {
  for (const [client, verdict] of [
    [1, "invalid"],
    [2, "valid"],
  ] as const) {
    const script = started();
    script.client = 1;
    script.get("x", FIRST);
    script.client = 0;
    script.pass({ compacts: false });
    script.client = client;
    script.get("x", null, 1, true);
    script.expect(verdict);
  }
});

test("the log stays for a member that has not applied the compactions", () => {
  for (const [kv, verdict] of [
    [FIRST, "valid"],
    [null, "invalid"],
  ] as const) {
    const script = started();
    script.member = "n2";
    script.get("x", FIRST);
    script.member = "n1";
    script.pass();
    script.member = "n2";
    script.get("x", kv, 2, true);
    script.expect(verdict);
  }
});

test("the log stays for a list in flight, as long as the lists' deadline says", () => {
  for (const [listDeadlineMs, kv, whole, inEpochs] of [
    [120, FIRST, "valid", "valid"],
    [120, stateOfX("b", 2, 1), "invalid", "invalid"],
    [undefined, FIRST, "valid", "released"],
  ] as const) {
    const script = started();
    script.listDeadlineMs = listDeadlineMs;
    script.listSlowly(kv, () => script.pass());
    script.pass();
    ok(script.expect(whole, inEpochs).floors > 0);
  }
});

test("a silent member holds the floor until it is removed", () => {
  const script = started();
  script.member = "n2";
  script.get("x", FIRST);
  script.member = "n1";
  script.pass();
  equal(script.expect("valid").floors, 0);
  script.remove("n2");
  script.pass();
  ok(script.expect("valid").floors > 0);
});

test("a late record is compared like any other", () => {
  for (const [kv, verdict] of [
    [FIRST, "valid"],
    [stateOfX("b", 2, 1), "invalid"],
  ] as const) {
    const script = started();
    script.readAt(2, kv);
    script.delay(10);
    script.pass({ compacts: false });
    script.expect(verdict);
  }
});

test("a late record that makes a released read stale prevents a pass", () => {
  for (const isShownAgain of [true, false]) {
    const script = started();
    const second = stateOfX("b", 3, 2);
    script.timeOut("x", "b");
    script.readAt(++script.revision, second);
    script.delay(10);
    script.get("x", FIRST, 2);
    for (let read = 0; read < 5; read++)
      if (isShownAgain) script.get("x", second);
      else script.get("x", FIRST, 2, true);
    script.expect("invalid", "released");
  }
});

test("a lease's response that comes after its time was settled prevents a pass", () => {
  const script = started();
  script.lease("grant", 60);
  script.delay(8000);
  script.readAt(2, FIRST);
  script.delay(7000);
  script.expect("valid", "released");
});

test("a response about a released revision never passes", () => {
  const afterRelease = (respond: (script: Script) => void): Script => {
    const script = started();
    script.pass();
    script.client = 1;
    respond(script);
    return script;
  };
  match(describe(afterRelease((script) => script.readAt(2, FIRST)).expect("invalid")), /epochs.*lost compaction/s);
  afterRelease((script) => script.get("x", FIRST, 2, true)).expect("valid", "released");
  afterRelease((script) => {
    script.watch();
    script.deliver(FIRST);
  }).expect("valid", "released");
});

test("a watch continues across cuts, however far it lags", () => {
  const second = stateOfX("b", 3, 2);
  const third = stateOfX("c", 4, 3);
  const endings = [
    [[second, third], "valid"],
    [[third], "invalid"],
    [[FIRST, second], "invalid"],
    [[{ ...second, value: "c" }], "invalid"],
  ] as const;
  for (const [events, verdict] of endings) {
    const script = started();
    script.watch();
    script.deliver(FIRST);
    script.put("x", "b");
    script.put("x", "c");
    script.pass();
    for (const event of events) script.deliver(event);
    script.expect(verdict);
  }
});

test("an archived write may still take effect, but only once", () => {
  const script = started();
  script.timeOut("x", "b");
  script.pass();
  script.get("x", stateOfX("b", ++script.revision, 2));
  equal(script.expect("valid").archive.length, 1);
  script.pass();
  script.get("x", stateOfX("b", ++script.revision, 3));
  script.expect("invalid");
});

test("a young write that newer ones push into the archive may still take effect", () => {
  const script = started();
  script.margins = { ...TINY_MARGINS, recentNs: 120e9, recentMax: 2 };
  for (const value of ["b", "c", "d"]) script.timeOut("x", value);
  script.pass();
  script.get("x", stateOfX("b", ++script.revision, 2));
  equal(script.expect("valid").archive.length, 1);
});

test("no cut passes a gap that an archived write may have filled", () => {
  const script = started();
  script.timeOut("x", "b");
  script.pass();
  script.timeOut("y", "c");
  const gap = ++script.revision;
  // The recent put explains the gap too, and the rewrite settles its key.
  script.rewrite("y", "d");
  script.pass();
  script.get("x", stateOfX("b", gap, 2));
  script.expect("valid");
});

/** One of the puts b and c takes effect at revision 3, which only a version shows. */
function withUnseenPut(): Script {
  const script = started();
  script.timeOut("x", "b");
  script.timeOut("x", "c");
  script.revision++;
  script.put("x", "d");
  script.get("x", stateOfX("d", 4, 3));
  return script;
}

test("a guess is not carried as the state of a revision that can still be read", () => {
  for (const value of ["b", "c"]) {
    const script = withUnseenPut();
    script.pass({ compacts: false });
    script.readAt(3, stateOfX(value, 3, 2));
    script.expect("valid");
  }
});

test("either of two writes may be the one that a released gap left over, but not both", () => {
  for (const [value, other] of [
    ["b", "c"],
    ["c", "b"],
  ] as const) {
    const script = withUnseenPut();
    script.pass();
    script.get("x", stateOfX(value, ++script.revision, 4));
    ok(script.expect("valid").archive.some(({ write }) => write?.spent !== undefined));
    script.pass();
    script.get("x", stateOfX(other, ++script.revision, 5));
    script.expect("invalid", "released");
  }
});

/** The key x is put on a lease, and a watch sees it deleted some epochs later. */
function withExpiry(ttlSeconds: number): Script {
  const script = new Script();
  script.lease("grant", ttlSeconds);
  script.watch();
  script.put("x", "a", "a");
  script.deliver({ ...FIRST, lease: "a" });
  script.pass();
  script.deliver({ value: "", createRevision: 0, modRevision: ++script.revision, version: 0 });
  script.pass();
  return script;
}

test("a carried lease may expire, but not before its time", () => {
  ok(
    withExpiry(0.01)
      .expect("valid")
      .archive.some(({ lease }) => lease !== undefined),
  );
  withExpiry(60).expect("invalid");
});

test("an archived lease stays dead", () => {
  const uses: ((script: Script) => void)[] = [
    (script) => script.put("y", "b", "a"),
    (script) => script.lease("keepalive", 60),
    (script) => script.lease("revoke", 0, script.revision),
  ];
  for (const use of uses) {
    const script = withExpiry(0.01);
    use(script);
    script.expect("invalid");
  }
});

test("the last serializable read is compared with an earlier response that its epoch deferred", () => {
  const script = new Script();
  script.margins = { ...TINY_MARGINS, lateNs: 2.5 * STEP_NS };
  script.put("x", "1");
  script.pass({ compacts: false });
  script.get("x", stateOfX("1", 2, 1), script.revision - 1, true);
  script.pass({ compacts: false });
  script.expect("invalid");
});

test("under the profile kubernetes, a failed comparison's header may be released, unless its key has changed", () => {
  for (const isChanged of [false, true]) {
    const script = new Script();
    script.traits = { profile: "kubernetes", deviations: [] };
    script.put("x", "1");
    if (isChanged) script.put("x", "2");
    script.pass();
    script.failToPut({ value: "1", createRevision: 2, modRevision: 2, version: 1 });
    script.pass();
    script.expect(isChanged ? "invalid" : "valid");
  }
});

test("under the profile kubernetes, a header from before the conflicting write of an earlier epoch is wrong", () => {
  const script = new Script();
  script.traits = { profile: "kubernetes", deviations: [] };
  script.margins = { ...TINY_MARGINS, lateNs: 2.5 * STEP_NS };
  script.put("x", "1");
  script.put("x", "2");
  script.failToPut({ value: "2", createRevision: 2, modRevision: 3, version: 2 }, 2, 2);
  script.pass();
  script.expect("invalid");
});
