/** Checking reports of etcd's robustness tests, from files in the layout that those tests write. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { check, type Verdict } from "../../../../src/index.ts";
import { checkContent, folder, refusal, relative, write } from "./files.ts";

type Step = readonly [input: object, output: object];

const NO_OPERATION = {
  Range: { Start: "", End: "", Limit: 0, KeysOnly: false },
  Put: { Key: "", Value: {}, LeaseID: 0 },
  Delete: { Key: "" },
};
const NO_RESULT = { KVs: null, Count: 0, Deleted: 0 };
const TIMED_OUT = { Error: "context deadline exceeded" };
/** Two lease ids that are equal as doubles. `serialize` removes the quotes. */
const [LEASE, NEXT_LEASE] = ["int:7587881234567890001", "int:7587881234567890002"];

const putOp = (Key: string, Value: string, LeaseID: string | 0 = 0) => ({
  ...NO_OPERATION,
  Type: "put-operation",
  Put: { Key, Value: { Value }, LeaseID },
});
const txn = (success: readonly object[], Conditions: readonly object[] | null = null) => ({
  Type: "txn",
  Txn: { Conditions, OperationsOnSuccess: success, OperationsOnFailure: null },
});
const applied = (Revision: number, Results: readonly object[] = [NO_RESULT]) => ({
  Txn: { Failure: false, Results },
  Revision,
});
const put = (key: string, value: string, revision: number): Step => [txn([putOp(key, value)]), applied(revision)];
const kv = (Key: string, Value: string, ModRevision: number, Version = 1) => ({
  Key,
  Value: { Value },
  ModRevision,
  Version,
});
const get = (Start: string, Revision: number, KVs: readonly object[], options = {}, Count = KVs.length): Step => [
  { Type: "range", Range: { ...NO_OPERATION.Range, Start, Revision: 0, ...options } },
  { Range: { KVs, Count }, Revision },
];
const lease = (Type: "leaseGrant" | "leaseRevoke", LeaseID: string, Revision: number): Step =>
  Type === "leaseGrant"
    ? [
        { Type, LeaseGrant: { LeaseID } },
        { LeaseGrant: { LeaseID: 0 }, Revision },
      ]
    : [
        { Type, LeaseRevoke: { LeaseID } },
        { LeaseRevoke: {}, Revision },
      ];
const compact = (Revision: number, output: object = { Compact: {}, Revision: -1 }): Step => [
  { Type: "compact", Compact: { Revision } },
  output,
];

/** The steps as sequential operations, each an indented JSON object. */
function serialize(steps: readonly Step[]): string[] {
  return steps.map(([input, output], i) => {
    const Input = { Type: "", LeaseGrant: null, LeaseRevoke: null, Range: null, Txn: null, Compact: null, ...input };
    const Output = { Txn: null, Range: null, ClientError: "", Revision: 0, Persisted: false, Error: "", ...output };
    const operation = { ClientId: i, Input, Call: 10 * i + 1, Output, Return: 10 * i + 5, Metadata: Output };
    return `${JSON.stringify(operation, null, 2).replace(/"int:(\d+)"/g, "$1")}\n`;
  });
}

/** Writes a report in which the steps alternate between two clients, and checks it. */
function checkReport(steps: readonly Step[]): Promise<Verdict> {
  rmSync(join(folder, "r"), { recursive: true, force: true });
  const texts = serialize(steps);
  for (const client of [0, 1].slice(0, steps.length))
    write(`r/client-${client}/operations.json`, texts.filter((_, i) => i % 2 === client).join(""));
  return check(join(folder, "r"));
}

const TWO_PUTS = [put("a", "1", 2), put("a", "2", 3)];
const BOTH: Step = [txn([putOp("a", "1"), putOp("b", '}"')]), applied(2, [NO_RESULT, NO_RESULT])];
const [A, B] = [kv("a", "1", 2), kv("b", '}"', 2)];

test("each kind of request accepts etcd's response and rejects a wrong one", async () => {
  const swap = txn([putOp("a", "3")], [{ Key: "a", ExpectedRevision: 2, ExpectedVersion: 0 }]);
  const ifVersion = txn([putOp("a", "3")], [{ Key: "a", ExpectedRevision: 0, ExpectedVersion: 2 }]);
  const refused = { Txn: { Failure: true, Results: [] }, Revision: 3 };
  const remove = txn([{ ...NO_OPERATION, Type: "delete-operation", Delete: { Key: "a" } }]);
  const leased: Step[] = [lease("leaseGrant", LEASE, 1), [txn([putOp("a", "1", LEASE)]), applied(2)]];
  const compacted = { ClientError: "mvcc: required revision has been compacted" };
  const lost: Step = [BOTH[0], TIMED_OUT];
  const hashed = (Hash: number): Step => get("a", 2, [{ ...A, Value: { Hash } }]);
  const cases: readonly (readonly [before: readonly Step[], right: Step, wrong: Step])[] = [
    [TWO_PUTS, get("a", 3, [kv("a", "2", 3, 2)]), get("a", 2, [A])],
    [TWO_PUTS, get("a", 3, [kv("a", "2", 3, 2)]), get("a", 3, [kv("a", "2", 3, 1)])],
    [TWO_PUTS, put("b", "1", 4), put("b", "1", 3)],
    [TWO_PUTS, [swap, refused], [swap, applied(4)]],
    [TWO_PUTS, [ifVersion, applied(4)], [ifVersion, refused]],
    [TWO_PUTS, [remove, applied(4, [{ ...NO_RESULT, Deleted: 1 }])], [remove, applied(3)]],
    [TWO_PUTS, get("a", 3, [A], { Revision: 2 }), get("a", 3, [kv("a", "2", 3, 2)], { Revision: 2 })],
    [TWO_PUTS, get("a", 3, [], { Revision: 1 }), get("a", 3, [], { Revision: 4 })],
    [[BOTH], get("a", 2, [A, B], { End: "c" }), get("a", 2, [A], { End: "c" })],
    [[BOTH], get("a", 2, [A], { End: "\0", Limit: 1 }, 2), get("a", 2, [A], { End: "\0", Limit: 1 })],
    [[BOTH], get("a", 2, [{ ...A, Value: {} }], { KeysOnly: true }), get("a", 2, [{ ...A, Value: {} }])],
    [[get("a", 1, []), lost, get("a", 1, []), get("a", 2, [A])], get("b", 2, [B]), get("b", 2, [])],
    [leased, lease("leaseRevoke", NEXT_LEASE, 2), lease("leaseRevoke", NEXT_LEASE, 3)],
    [[...leased, lease("leaseRevoke", LEASE, 3)], get("a", 3, []), get("a", 3, [A])],
    [
      [lease("leaseGrant", LEASE, 1), get("a", 1, []), lease("leaseRevoke", LEASE, 1)],
      lease("leaseGrant", NEXT_LEASE, 1),
      lease("leaseRevoke", LEASE, 1),
    ],
    [TWO_PUTS, lease("leaseGrant", LEASE, 3), lease("leaseGrant", LEASE, 2)],
    [leased, [txn([putOp("b", "1", LEASE)]), applied(3)], [txn([putOp("b", "1", NEXT_LEASE)]), applied(3)]],
    [TWO_PUTS, put("b", "1", 4), [txn([putOp("b", "1")]), applied(4, [{ ...NO_RESULT, Count: 1 }])]],
    [[...TWO_PUTS, compact(3)], compact(2, compacted), get("a", 3, [A], { Revision: 2 })],
    [[...TWO_PUTS, compact(2, TIMED_OUT)], compact(2, compacted), compact(3, compacted)],
    [[put("a", "x".repeat(20), 2)], hashed(1525680021), hashed(1)],
  ];
  for (const [i, [before, right, wrong]] of cases.entries()) {
    const codes = [(await checkReport([...before, right])).exitCode, (await checkReport([...before, wrong])).exitCode];
    assert.deepEqual(codes, [0, 2], `case ${i}`);
  }
});

test("a violation names the key, and each operation's file and line", async () => {
  const steps = [...TWO_PUTS, get("a", 2, [A])];
  const line = serialize(steps)[0]?.split("\n").length;
  assert.equal(
    relative((await checkReport(steps)).checks[0]?.findings[0]?.text ?? ""),
    "stale read: client 2's get a (a member, 0.000 s) returned a = 1 (mod revision 2, version 1) at revision 2, but " +
      "revision 3 was known 0.000 ms before the request: client 1's txn {put a = 2} (a member, 0.000 s) returned " +
      `revision 3 (r/client-1/operations.json:1, r/client-0/operations.json:${line})`,
  );
});

test("a watch may be cancelled after its events, if a compaction has passed the next revision", async () => {
  const event = { Type: "put-operation", Key: "a", Value: { Value: "1" }, Revision: 2, IsCreate: true };
  const Responses = [
    { Events: [event], Revision: 2, Time: 1000 },
    { Error: "etcdserver: mvcc: required revision has been compacted", Time: 1001 },
  ];
  const codeAfter = async (revision: number): Promise<number> => {
    await checkReport([...TWO_PUTS, put("a", "3", 4), compact(revision)]);
    write("r/client-2/watch.json", JSON.stringify({ Request: { Key: "a", Revision: 1 }, Responses }));
    return (await check(join(folder, "r"))).exitCode;
  };
  assert.deepEqual([await codeAfter(3), await codeAfter(4)], [2, 0]);
});

test("each watch guarantee accepts etcd's responses and rejects wrong ones", async () => {
  await checkReport([BOTH, put("a", "2", 3)]);
  const event = (Key: string, Value: string, Revision: number, rest = {}) => ({
    Type: "put-operation",
    Key,
    Value: { Value },
    Revision,
    IsCreate: Revision === 2,
    ...rest,
  });
  const [a, b, update] = [event("a", "1", 2), event("b", '}"', 2), event("a", "2", 3)];
  const previous = (ModRevision: number) => ({ PrevValue: { Value: { Value: "1" }, ModRevision, Version: 1 } });
  const cases: readonly (readonly [rule: string | undefined, request: object, ...(object[] | number)[]])[] = [
    [undefined, {}, [a, b], 2, [update], 3],
    [undefined, { Revision: 0 }, [update]],
    [undefined, { Key: "a", WithPrevKV: true }, [a], [{ ...update, ...previous(2) }]],
    ["Filter", { Key: "a", WithPrefix: false }, [a, b]],
    ["Ordered", {}, [update], [a, b]],
    ["Unique", {}, [a, b], [update], [update]],
    ["Atomic", {}, [a], [b]],
    ["Bookmarkable", {}, [a, b], 3, [update]],
    ["Resumable", {}, [update]],
    ["Resumable", {}, [a, b], -1],
    ["Reliable", {}, [a], [update]],
    ["IsCreate", {}, [a, { ...b, IsCreate: false }]],
    ["IsCreate", {}, [a, b], [{ ...update, IsCreate: true }]],
    ["PrevKV", { WithPrevKV: true }, [a, b], [update]],
    ["PrevKV", { WithPrevKV: true }, [a, b], [{ ...update, ...previous(1) }]],
  ];
  for (const [rule, request, ...responses] of cases) {
    const Responses = responses.map((one, i) => ({
      ...(Array.isArray(one) ? { Events: one, Revision: 3 } : { IsProgressNotify: true, Revision: one }),
      ...(one === -1
        ? { IsProgressNotify: false, Error: "etcdserver: mvcc: required revision has been compacted" }
        : {}),
      Time: 100 + i,
    }));
    const Request = { Key: "", Revision: 1, WithPrefix: true, ...request };
    write("r/client-2/watch.json", JSON.stringify({ Request, Responses }));
    const { exitCode, checks } = await check(join(folder, "r"));
    const rules = checks.find((one) => one.check === "watch")?.rules;
    assert.deepEqual([exitCode, rules], rule === undefined ? [0, undefined] : [2, [rule]], JSON.stringify(responses));
  }
  write("r/client-2/watch.json", "{}");
  assert.match(await refusal(check(join(folder, "r"))), /^r\/client-2\/watch\.json:1: unsupported watch: Request/);
});

test("a store that was not empty, or a missing client, is not reported as a violation", async () => {
  assert.match((await checkReport([put("a", "1", 9)])).checks[0]?.summary ?? "", /^Inconclusive.* empty at the start/);
  const partial = await checkContent(serialize([put("a", "1", 2), put("a", "2", 4)]).join(""));
  assert.equal(partial.exitCode, 3);
  assert.match(partial.checks[0]?.summary ?? "", /a client's operations may be missing/);
  assert.equal((await checkContent(serialize(TWO_PUTS).join(""))).exitCode, 0);
  assert.equal((await checkContent(serialize([...TWO_PUTS, get("a", 2, [A])]).join(""))).exitCode, 2);
  await checkReport([put("a", "1", 2), put("a", "2", 4)]);
  assert.equal((await check(join(folder, "r"))).exitCode, 2);
  write("r/client-9/operations.json", serialize([get("b", 1, [])]).join(""));
  assert.equal((await check(join(folder, "r"))).exitCode, 3);
  assert.match(await refusal(check(join(folder, "r/client-0/operations.json"))), /only one client's operations/);
});

test("a watcher shows that the store was empty, if the first write's response was lost", async () => {
  const codeOf = async (Key: string): Promise<number> => {
    await checkReport([[TWO_PUTS[0][0], TIMED_OUT], TWO_PUTS[1], get("a", 2, [A])]);
    const Events = [{ Type: "put-operation", Key, Value: { Value: "1" }, Revision: 2, IsCreate: true }];
    const Responses = [{ Events, Revision: 2, Time: 100 }];
    write("r/client-2/watch.json", JSON.stringify({ Request: { Key, Revision: 1 }, Responses }));
    return (await check(join(folder, "r"))).exitCode;
  };
  assert.deepEqual([await codeOf("a"), await codeOf("older")], [2, 3]);
});

test("a report is recognized whatever the order of its keys", async () => {
  const reversed = serialize(TWO_PUTS).map((text) => Object.fromEntries(Object.entries(JSON.parse(text)).reverse()));
  assert.equal((await checkContent(reversed.map((one) => JSON.stringify(one)).join("\n"))).exitCode, 0);
});

test("a report that lacks a client's folder does not pass, even if the rest is correct", async () => {
  assert.equal((await checkReport(TWO_PUTS)).exitCode, 0);
  write("r/client-9/operations.json", serialize([get("b", 1, [])]).join(""));
  const { exitCode, headline } = await check(join(folder, "r"));
  assert.equal(exitCode, 3);
  assert.match(headline, /a client's folder is missing/);
});

test("an absent IsCreate is unknown in a report that predates it, and false in one that omits false", async () => {
  const codeOf = async (marker: object, event: object): Promise<number> => {
    await checkReport(TWO_PUTS.map(([input, output]) => [input, { ...output, ...marker }]));
    const Events = [{ Type: "put-operation", Key: "a", Value: { Value: "1" }, Revision: 2, ...event }];
    const Responses = [{ Events, Revision: 2, Time: 100 }];
    write("r/client-2/watch.json", JSON.stringify({ Request: { Key: "a", Revision: 1 }, Responses }));
    return (await check(join(folder, "r"))).exitCode;
  };
  const earlier = { PartialResponse: false };
  assert.equal(await codeOf(earlier, {}), 0);
  assert.equal(await codeOf(earlier, { IsCreate: false }), 2);
  assert.equal(await codeOf(earlier, { Value: { Value: "2" } }), 2);
  assert.equal(await codeOf({}, {}), 2);
});

test("each earlier shape of an operation accepts etcd's response and rejects a wrong one", async () => {
  const first = (Ops: object[], OpsResult: object[] | null, Revision: number, Conds: object[] = []): Step => [
    { Type: "txn", Txn: { Conds, Ops } },
    { Txn: { TxnResult: OpsResult === null, OpsResult }, Revision, Err: null, ResultUnknown: false },
  ];
  const putOf = (Value: string) => ({ Type: "put", Key: "a", Value: { Value }, LeaseID: 0 });
  const read = (Value: string, revision = 3) => first([{ Type: "get", Key: "a" }], [{ Value: { Value } }], revision);
  const swap = (Value: string, results: object[] | null) =>
    first([putOf("3")], results, results === null ? 3 : 4, [{ Key: "a", ExpectedValue: { Value } }]);
  const list = (KVs: object[]) => first([{ Type: "range", Key: "", WithPrefix: true }], [{ KVs }], 3);
  const range = (KVs: object[]): Step => [
    { Type: "range", Range: { Key: "a", WithPrefix: true, Limit: 0 } },
    { Range: { KVs, Count: KVs.length }, Revision: 3, PartialResponse: false, Err: null },
  ];
  const ofMember = (revision: number): Step => [TWO_PUTS[0][0], { ...applied(revision), MemberID: LEASE }];
  const lost: Step = [first([putOf("9")], null, 0)[0], { Err: {}, ResultUnknown: false }];
  const latest = kv("a", "2", 3, 0);
  const cases: readonly (readonly [right: Step[], wrong: Step[]])[] = [
    [[read("2")], [read("1")]],
    [[read("2")], [read("")]],
    [[swap("2", [{}])], [swap("2", null)]],
    [[swap("", null)], [swap("1", [{}])]],
    [[list([latest])], [list([])]],
    [[range([latest])], [range([A])]],
    [[ofMember(4)], [ofMember(3)]],
    [[lost, read("9", 4)], [read("9", 4)]],
  ];
  for (const [i, steps] of cases.entries()) {
    const codes: number[] = [];
    for (const last of steps) codes.push((await checkReport([...TWO_PUTS, ...last])).exitCode);
    assert.deepEqual(codes, [0, 2], `case ${i}`);
  }
});

test("a watch response without its request is checked event by event, in both earlier layouts", async () => {
  const layouts = {
    "client-1/operations.json": (Value: string) => [
      "client-2/watch.json",
      { Events: [{ Op: { Type: "put", Key: "a", Value: { Value } }, Revision: 3 }], Revision: 3, Time: 100 },
    ],
    "full-history.json": (value: string) => [
      "member-0/responses.json",
      { Header: { revision: 3 }, Events: [{ kv: { key: btoa("a"), value: btoa(value), mod_revision: 3 } }] },
    ],
  };
  const steps = TWO_PUTS.map(([input, output]): Step => [input, { ...output, ResultUnknown: false }]);
  for (const [operations, watchOf] of Object.entries(layouts)) {
    rmSync(join(folder, "r"), { recursive: true, force: true });
    write(`r/${operations}`, serialize(steps).join(""));
    const codes: number[] = [];
    for (const [file, response] of [watchOf("2"), watchOf("1")]) {
      write(`r/${file}`, JSON.stringify(response));
      codes.push((await check(join(folder, "r"))).exitCode);
    }
    assert.deepEqual(codes, [0, 2], operations);
  }
});

test("unknown requests and fields, and truncated files, are refused", async () => {
  const cases: readonly (readonly [Step, RegExp])[] = [
    [[{ Type: "moveLeader" }, {}], /Input\.Type/],
    [get("a", 1, [], { Serializable: true }), /Input\.Range: .*Serializable/],
    [[txn([{ Type: "txn-operation" }]), TIMED_OUT], /OperationsOnSuccess\.0\.Type/],
    [get("\ufffd", 1, []), /binary keys/],
    [[BOTH[0], {}], /Output\.Txn: required/],
    [[BOTH[0], { ClientError: "no space" }], /unsupported Output\.ClientError/],
  ];
  for (const [step, cause] of cases) {
    const message = await refusal(checkReport([put("a", "1", 2), step]));
    assert.match(message, /^r\/client-1\/operations\.json:1: /);
    assert.match(message, cause);
  }
  assert.match(await refusal(checkContent(serialize(TWO_PUTS).join("").slice(0, -9))), /^h:\d+: truncated/);
  assert.match(await refusal(check(folder, { format: "etcd-robustness" })), /has no client-N\/operations\.json/);
});
