/** Checking Jepsen's and Porcupine's histories: notations, outcomes, refusals, truncation and limits. */
import assert from "node:assert/strict";
import { dirname } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { checkImported } from "../../../../src/harness/checks/imported/check.ts";
import { importFile } from "../../../../src/harness/stored/import/formats.ts";
import { check, PlanError } from "../../../../src/index.ts";
import { slowTest } from "../../../support/effort.ts";
import { checkContent, edn, exitCodeOf, folder, jsonObjects, log, refusal, relative, write } from "./files.ts";

const done = (f: string, value: string, type = "ok"): string[] => [
  `0 invoke ${f} ${f === "read" ? value.replace(/[^ \]]+(\]?)$/, "nil$1") : value}`,
  `0 ${type} ${f} ${value}`,
];
const GOOD = [...done("write", "1"), ...done("cas", "[1 2]"), ...done("read", "2")];
const STALE = [...done("write", "1"), ...done("write", "2"), ...done("read", "1")];

test("every notation and encoding is guessed, and gives the same verdicts", async () => {
  const notations: readonly ((events: string[]) => string | Uint8Array)[] = [
    (events) => edn(...events),
    (events) => `[${edn(...events).replaceAll("\n", " ")}]`,
    (events) => `; comment\n(${edn(...events).replaceAll(", ", ",\n  ")})`,
    (events) => edn(...events).replaceAll("{", "#jepsen.history.Op{:index -1, "),
    (events) => `\ufeff${edn(...events).replaceAll("\n", "\r\n")}`,
    (events) => gzipSync(edn(...events)),
    (events) => edn(...events).replaceAll("{", '{"node" "n1", '),
    (events) => JSON.stringify([{ process: "nemesis", type: "info", f: "start" }, ...jsonObjects(...events)]),
    (events) => JSON.stringify(jsonObjects(...events), null, 2).replace(/"(invoke|ok|read|write|cas)"/g, '":$1"'),
    (events) => jsonObjects(...events).reduce((text, one) => `${text}${JSON.stringify(one)}\r\n`, "\ufeff"),
    (events) => log(...events),
    (events) => log(...events).trimEnd(),
    (events) => log(...events).replaceAll("INFO  jepsen.util - ", ""),
    (events) => gzipSync(`\ufeff${log(...events).replaceAll("\n", "\r\n")}`),
    (events) => `INFO jepsen.core: Running\n${"set-up\n".repeat(10_000)}${log(...events)} {:type :invoke :f :read}\n`,
  ];
  for (const [i, notation] of notations.entries())
    assert.deepEqual([await exitCodeOf(notation(GOOD)), await exitCodeOf(notation(STALE))], [0, 2], `notation ${i}`);
});

test("nemesis entries, tagged literals, discards and strings with delimiters are read past", async () => {
  const nemesis = String.raw`:nemesis info start [:cut {"n}1" #{"a\"]" \} \"}} #inst "2020" #object[a.B 0x1 "x
    y"] #_ #_ 1 {:a 2} ##Inf #"\d" #:a{:b 1/2} #'a/b]`;
  assert.equal(await exitCodeOf(edn(nemesis, ...GOOD)), 0);
  assert.equal(await exitCodeOf(log(":nemesis info start Cut off {", ...GOOD)), 0);
});

test("values are compared as Clojure compares them", async () => {
  for (const [written, read, code] of [
    ["1", "1N", 0],
    ['"A"', '"\\u0041"', 0],
    ["nil", "nil", 0],
    ["1", '"1"', 2],
    ['"nil"', "nil", 2],
    ["9007199254740993", "9007199254740992", 2],
  ] as const)
    assert.equal(await exitCodeOf(edn(...done("write", written), ...done("read", read))), code, `${written} ${read}`);
});

test("a violation names its key, and its operations with their lines", async () => {
  const events = [...done("write", "[7 1]"), ...done("cas", "[7 [1 2]]"), ...done("write", "[8 1]")];
  const { checks } = await checkContent(edn(...events, ...done("read", "[8 1]"), ...done("read", "[7 1]")));
  const [finding, ...others] = checks[0]?.findings ?? [];
  assert.equal(
    relative(finding?.text ?? ""),
    "key 7: read 1 (h:9-10) cannot be linearized. Possible states before it include: 2. " +
      "Last write acknowledged before it: cas 1 to 2 (h:3-4).",
  );
  assert.deepEqual([finding?.operations, finding?.sources?.map(({ line }) => line), others], [[9, 3], [9, 3], []]);
});

test("an :info takes effect at most once and after its invocation, and a :fail never does", async () => {
  const lost = ["1 invoke write 2", "1 info write :timed-out"];
  const cases: readonly (readonly [string[], number])[] = [
    [[...lost, ...done("read", "nil")], 0],
    [[...lost, ...done("write", "1"), ...done("read", "1"), ...done("read", "2")], 0],
    [[...lost, ...done("cas", "[2 3]", "info"), ...done("read", "3")], 0],
    [[...done("read", "2"), ...lost], 2],
    [[...lost, ...done("read", "2"), ...done("write", "1"), ...done("read", "2")], 2],
    [[...done("write", "2", "fail"), ...done("read", "2")], 2],
    [[...done("write", "1"), ...done("cas", "[1 2]", "fail"), ...done("read", "1")], 0],
  ];
  for (const [events, code] of cases)
    assert.deepEqual([await exitCodeOf(edn(...events)), await exitCodeOf(log(...events))], [code, code], `${events}`);
});

test("Porcupine's histories are checked key by key, with unknown outcomes", async () => {
  const on = (key: string, f: string, value: string, type = "ok"): string =>
    edn(`0 invoke ${f} ${f === "get" ? "nil" : value}, :key "${key}"`, `0 ${type} ${f} ${value}, :key "${key}"`);
  const start = on("a", "put", '"x"') + on("b", "get", '""') + on("a", "append", '"y"', "info");
  assert.equal(await exitCodeOf(start + on("a", "get", '"xy"'), "porcupine"), 0);
  assert.equal(await exitCodeOf(start + on("a", "get", '"x"')), 0);
  const { checks } = await checkContent(start + on("a", "get", '"xyy"'));
  assert.match(relative(checks[0]?.findings[0]?.text ?? ""), /^key "a": get "xyy" \(h:7-8\) cannot/);
  assert.match(await refusal(checkContent(on("a", "put", "1"))), /^h:1: unsupported value 1 of :put/);
  assert.match(await refusal(checkContent(edn(...GOOD), "porcupine")), /^h:1: unsupported operation :write/);
});

test("unmodelled workloads and malformed histories are refused with their line and cause", async () => {
  const cases: readonly (readonly [string | Uint8Array, RegExp])[] = [
    [edn(...GOOD, "0 invoke add 1"), /^h:7: unsupported operation :add: the register model has :read, :write, :cas; /],
    [edn("0 invoke txn [[:append 1 2]]"), /^h:1: unsupported operation :txn/],
    [edn(...GOOD, ":checker invoke reset nil"), /^h:7: unsupported operation :reset/],
    [edn("0 invoke read nil", "0 ok read #{1 2}"), /^h:2: unsupported value #\{1 2\} of :read/],
    [edn("0 invoke read nil", "0 ok read [1 2]"), /^h:2: :read \[1 2\] does not match its invocation on line 1/],
    [edn("0 invoke write [1 [2 3]]"), /^h:1: unsupported value/],
    [edn(...done("write", "[1 [nil 3]]"), "0 invoke cas [1 3]"), /^h:3: .* expected \[key \[version \[old new/],
    [edn("0 invoke write [1 [nil 3]]", "0 ok write [1 [1 4]]"), /^h:2: :write \[1 \[1 4\]\] does not match/],
    [edn("0 invoke write [1 [nil 3]]", "0 ok write [1 [:a 3]]"), /^h:2: unsupported value/],
    ['[{"type":"invoke","process":0,"f":"read","value":nil}]', /^h:1: invalid JSON: unexpected nil$/],
    [JSON.stringify(jsonObjects(...GOOD)).slice(0, -1), /^h:1: truncated: the JSON form/],
    [edn(...done("write", "[1 2]"), "0 invoke read nil"), /^h:3: this operation has no key, unlike the one on line 1/],
    [edn("0 invoke write 1", "0 ok write 2"), /^h:2: :write 2 does not match/],
    [edn("0 invoke write 1", "0 fail read 1"), /^h:2: :read 1 does not match/],
    [edn("0 invoke write 1", "0 invoke write 1"), /^h:2: process 0 has not completed its invocation on line 1$/],
    [edn("0 ok read 1"), /^h:1: :ok of process 0 has no invocation$/],
    [edn("0 done read 1"), /^h:1: :type: expected/],
    [edn("0 invoke read nil :index 5", "0 ok read nil :index 4"), /^h:2: :index 4 follows 5/],
    [edn("0 invoke read nil :value 1"), /^h:1: invalid EDN: duplicate key :value$/],
    [edn("0 invoke read [1"), /^h:1: invalid EDN: unexpected \}$/],
    [`${edn("0 invoke read nil")}{:process 0 :type :ok :f :read :v 1}`, /^h:2: :value: required$/],
    ["{:type :invoke}", /^h:1: :process: required$/],
    [`${edn(...GOOD)}7`, /^h:7: expected an operation/],
    [`[${edn(...GOOD)}`, /^h:1: truncated/],
    [gzipSync(edn(...GOOD)).subarray(0, -4), /^h: truncated/],
    [edn(`0 invoke read ${"[".repeat(200)}`), /^h:1: EDN is nested deeper than 100 levels$/],
    [`{:a "${`${"x".repeat(1 << 20)}\n`.repeat(17)}`, /^h:1: EDN form is larger than 16 MiB$/],
    [log(...GOOD, "c1 invoke read nil"), /^h:7: expected a process number/],
    [log("0 invoke cas [1", ...GOOD), /^h:1: expected a function and an EDN value/],
  ];
  for (const [content, message] of cases) assert.match(await refusal(checkContent(content)), message);
  assert.match(await refusal(check(folder, { format: "jepsen" })), /is a folder: expected a file/);
  await assert.rejects(check(folder, { format: "elle" as "jepsen" }), PlanError);
});

test("other Jepsen workloads are named as unsupported", async () => {
  for (const [content, name] of [
    [edn("0 invoke add 1"), "a set or a counter"],
    [log("0 invoke acquire nil"), "a lock"],
    [edn(...done("write", "1"), "1 invoke watch nil"), "watches"],
    [edn("0 invoke read nil", "0 ok read {0 5, 1 5}"), "bank"],
    [edn("0 invoke read nil", "0 ok read [1 2]"), "set or list"],
    ['[{"type":"invoke","process":0,"value":[["append",1,2]]}]', "transactions"],
  ] as const)
    assert.match(await refusal(checkContent(content)), new RegExp(`Jepsen workload \\(.*${name}.*\\) is unsupported$`));
});

test("a pending invocation has an unknown outcome in a closed vector, and suggests truncation elsewhere", async () => {
  const events = ["1 invoke write 2", ...done("read", "2")];
  assert.equal(await exitCodeOf(`[${edn(...events)}]`), 0);
  assert.equal(await exitCodeOf(JSON.stringify(jsonObjects(...events))), 0);
  assert.equal(await exitCodeOf(edn(...events)), 3);
  assert.equal(await exitCodeOf(`[${edn(...GOOD)}]${edn(...events)}`), 3);
});

test("a Jepsen run's folder is checked by its best history, or by the one in the given format", async () => {
  const run = dirname(write("run/jepsen.log", log(...GOOD)));
  assert.equal((await check(run)).exitCode, 0);
  write("run/history.edn.gz", gzipSync(edn(...STALE)));
  assert.match(relative((await check(run)).checks[0]?.findings[0]?.text ?? ""), /\(run\/history\.edn\.gz:5-6\)/);
  assert.equal((await check(run, { format: "jepsen-log" })).exitCode, 0);
  assert.match(await refusal(check(dirname(write("binary/test.jepsen", "")))), /its test\.jepsen is unsupported$/);
});

test("the versioned registers of Jepsen's etcd test are checked by value and by version", async () => {
  const op = (f: string, value: string, version: string, type = "ok"): string[] => [
    `0 invoke ${f} [7 [nil ${f === "read" ? "nil" : value}]]`,
    `0 ${type} ${f} [7 [${version} ${value}]]`,
  ];
  const start = [...op("read", "nil", "nil"), ...op("write", "3", "1")];
  const lost = op("write", "4", "nil", "info");
  const cases: readonly (readonly [string[], number])[] = [
    [[...op("cas", "[3 4]", "2"), ...op("cas", "[3 0]", "nil", "fail"), ...op("read", "4", "2")], 0],
    [[...op("cas", "[3 4]", "nil"), ...op("read", "4", "2")], 0],
    [[...lost, ...op("write", "3", "3")], 0],
    [[...lost, ...op("write", "3", "4")], 2],
    [[...op("write", "3", "2"), ...op("read", "3", "1")], 2],
    [op("write", "4", "1"), 2],
    [op("read", "nil", "nil"), 2],
  ];
  for (const [rest, code] of cases) {
    const events = [...start, ...rest];
    const oneKey = events.map((event) => event.replace(/\[7 (.*)\]$/, "$1"));
    for (const content of [edn(...events), log(...events), JSON.stringify(jsonObjects(...events)), edn(...oneKey)])
      assert.equal(await exitCodeOf(content), code, content);
  }
  const [result] = (await checkContent(edn(...start, ...op("read", "3", "2")))).checks;
  assert.match(result?.summary ?? "", /\(versioned-register model\)\. Assumes that every key starts empty/);
  assert.match(result?.findings[0]?.text ?? "", /^key 7: read 3 at version 2 .* include: version 1\./);
});

test("a history without a successful operation does not pass", async () => {
  for (const format of ["jepsen", "jepsen-log", "porcupine", "etcd-robustness"] as const)
    assert.match(await refusal(checkContent("", format)), /^h: empty file/);
  assert.match(await refusal(checkContent(edn(...GOOD), "jepsen-log")), /no operations/);
  for (const content of ["[]", "\n", edn(":nemesis info start nil"), edn(...done("write", "1", "info"))])
    assert.equal(await exitCodeOf(content, "jepsen"), 3);
});

slowTest("a legal history that is cut at any character of its last line neither passes nor fails", async () => {
  const events = ["9 invoke write 12", "0 invoke read nil", "0 ok read 12", "0 invoke read nil", "9 ok write 12"];
  for (const notation of [edn, log]) {
    const text = notation(...events, "0 ok read 12");
    assert.equal(await exitCodeOf(text), 0);
    for (let length = text.lastIndexOf("\n", text.length - 2); length < text.length - 1; length++) {
      const code = await exitCodeOf(text.slice(0, length)).catch((error: Error) => error.name);
      assert.ok(code === 3 || code === "RunError", `${code} for ${text.slice(0, length)}`);
    }
  }
  assert.equal(await exitCodeOf(`${log(...GOOD)}INFO  jepsen.util - 0\t:inv`), 3);
  assert.equal(await exitCodeOf(edn(...STALE, "0 invoke read nil")), 2);
});

test("an exhausted budget is inconclusive, and names the undecided keys", async () => {
  const history = await importFile(write("h", edn(...done("write", "[7 1]"))), "jepsen");
  for (const budget of [
    { steps: 0, expired: () => false },
    { steps: 1e6, expired: () => true },
  ]) {
    const { exitCode, checks } = checkImported(history, budget, () => 0);
    assert.equal(exitCode, 3);
    assert.match(checks[0]?.summary ?? "", /The search budget ran out for: key 7\.$/);
  }
});

test("guessing gives faultline's own histories the same result as naming their format", async () => {
  const header = '{"type":"history","run":"jepsen.core 0 :invoke :read nil","initialRevision":1}\n';
  const put = `{"type":"operation","client":0,"member":"n1","request":{"kind":"put","key":"a","value":"0"},"startNs":1,"endNs":2,"outcome":{"kind":"ok","response":{"kind":"put","revision":2}}}\n`;
  const whole = header + put;
  const lookalike = whole.replace("{", '{"ClientId":1,"Input":0,');
  for (const content of [whole, lookalike, whole + put.slice(0, 30), gzipSync(whole).subarray(0, -4), put, "", "x"]) {
    const result = (format?: "faultline"): Promise<string> =>
      checkContent(content, format).then(({ outcome }) => JSON.stringify(outcome), String);
    assert.equal(await result(), await result("faultline"));
  }
  assert.equal(await exitCodeOf(whole), 0);
});
