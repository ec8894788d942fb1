/** A suite's entry `conformance`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { evidenceOfTarget } from "../../../../src/harness/conformance/conformance.ts";
import { RowEnded } from "../../../../src/harness/conformance/result.ts";
import { runRows } from "../../../../src/harness/conformance/runner.ts";
import { Scope } from "../../../../src/harness/conformance/scope.ts";
import { evidenceOfRow, resultOf } from "../../../../src/harness/conformance/verdict.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { withKnown } from "../../../../src/harness/suite/kinds/catalogue.ts";
import { conformanceMs } from "../../../../src/harness/suite/kinds/conformance.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { argumentsOf } from "../../../../src/harness/suite/run/run-arguments.ts";

const SUITE = "{ name: s, budget: 5m, mustFail: null, conformance: true }";

test("conformance runs on a target of any profile, against the previous build if there is one", async () => {
  const commandWith = async (options: object) => {
    const suite = await loadSuite("-", { registry: BUILT_IN, label: "next", ...options }, SUITE);
    const [entry] = suite.entries;
    return argumentsOf({ part: entry.part, entry, target: entry.target }, suite, 1).join(" ");
  };
  assert.equal(await commandWith({ target: ["kine"] }), "conformance --target kine");
  assert.equal(
    await commandWith({ against: "ts=last", pluginArguments: ["--trust"] }),
    "conformance --target ts --against ts=last",
  );
});

test("a plan cannot take the name of that entry", async () => {
  const text = SUITE.replace(" }", ", plans: [{ plan: short, name: conformance }] }");
  await assert.rejects(loadSuite("-", { registry: BUILT_IN }, text), /conformance is listed twice/);
});

test("a suite opts in to the gateway", async () => {
  const suite = await loadSuite(
    "-",
    { registry: BUILT_IN },
    SUITE.replace("true", "{ gateway: true, duration: 500ms }"),
  );
  const args = argumentsOf({ part: "conformance", entry: suite.entries[0], target: "ts" }, suite, 1);
  assert.equal(args.join(" "), "conformance --target ts --gateway --duration 0.5s");
});

test("the differential test has the same seed in every suite run, and takes no time without a previous build", async () => {
  const text = SUITE.replace("true", "{ differential: true }");
  const suite = await loadSuite("-", { registry: BUILT_IN, against: "ts=last" }, text);
  const job = { part: "conformance", entry: suite.entries[0], target: "ts" };
  for (const seed of [5, 6]) assert.match(argumentsOf(job, suite, seed).join(" "), /--differential --seed 1$/);
  assert.ok(conformanceMs(job.entry.conformance) > conformanceMs());
  const skipping = text.replace("mustFail", "compare: [{ plan: costs, skipWithoutAgainst: true }], mustFail");
  const alone = await loadSuite("-", { registry: BUILT_IN }, skipping);
  assert.equal(conformanceMs(alone.entries[0].conformance), conformanceMs());
});

test("release adds the seed of its run to the differential test", async () => {
  const suite = await loadSuite("release", { registry: BUILT_IN, against: "ts=last" });
  const entry = suite.entries.find(({ part }) => part === "conformance");
  assert.match(argumentsOf({ entry, target: "ts" }, suite, 5).join(" "), /--differential --seed 1 --extra-seed 5$/);
});

function suiteKnowing(keys: string) {
  const text = SUITE.replace(" }", `, known: [{ target: ts, plan: conformance, ${keys} }] }`);
  return loadSuite("-", { registry: BUILT_IN }, text);
}

test("waiver known-failure stops at another row, another way to fail, and another crash", async () => {
  const unanswered = { status: "not-tested", cause: "no-response" };
  const crashes = [{ member: "n1", reason: "no slot 17" }];
  const results = {
    wrong: { status: "wrong" },
    unsupported: { status: "unsupported" },
    hang: { ...unanswered, repeated: { after: [] } },
    crash: { ...unanswered, crashes },
    wrongAndCrash: { status: "wrong", crashes },
    unanswered,
  };
  const acceptedBy = async (keys: string) => {
    const { known } = await suiteKnowing(keys);
    return Object.entries(results).flatMap(([name, result]) => {
      const row = { id: "range.key", title: "", profiles: ["etcd"], detail: "", exchanges: [], ...result };
      const evidence = evidenceOfRow(row.id, row, "etcd");
      const attempt = { part: "conformance", plan: "conformance", target: "ts", evidence };
      return withKnown(attempt, known, BUILT_IN).every(({ kind }) => kind === "known") ? name : [];
    });
  };
  for (const name of ["wrong", "unsupported", "hang"])
    assert.deepEqual(await acceptedBy(`check: row, rule: range.key, class: ${name}`), [name]);
  assert.deepEqual(await acceptedBy("check: row, rule: gateway.range.key"), []);
  assert.deepEqual(await acceptedBy("crash: no slot 17"), ["crash"]);
  assert.deepEqual(await acceptedBy("crash: out of memory"), []);
});

test("a row with one odd error is known as wrong, and as unsupported, which earlier releases called it", async () => {
  const result = { status: "wrong", difference: { method: "KV.Range", kind: "odd-error" } };
  const row = { id: "range.key", title: "", profiles: ["etcd"], detail: "", exchanges: [], ...result };
  const attempt = {
    part: "conformance",
    plan: "conformance",
    target: "ts",
    evidence: evidenceOfRow(row.id, row, "etcd"),
  };
  const kindKnowing = async (keys: string) =>
    withKnown(attempt, (await suiteKnowing(`check: row, ${keys}`)).known, BUILT_IN)[0].kind;
  assert.equal(await kindKnowing("rule: range.key, class: wrong"), "known");
  assert.equal(await kindKnowing("rule: range.key, class: unsupported"), "known");
  assert.equal(await kindKnowing("rule: range.key, class: hang"), "violation");
  assert.equal(await kindKnowing("rule: range.limit, class: unsupported"), "violation");
});

test("waiver after-known-row stops at another call, error or field, and at a row that is not listed", async () => {
  const refused = (method: string, error: string) => new RowEnded("unsupported", "", { method, actual: { error } });
  const wrong = (path: string) => new RowEnded("wrong", "", { method: "KV.Range" }, { kind: "value", path });
  const failing = (id: string, error: RowEnded) => ({ id, run: () => Promise.reject(error) });
  const needing = (id: string, error: RowEnded) => ({ id, run: (t) => t.given(Promise.reject(error)) });
  const store = { scope: new Scope("/") };
  const observations = await runRows(
    [
      failing("range.key", refused("KV.Range", "no")),
      failing("range.limit", wrong("kvs[0].version")),
      failing("range.prefix", wrong("kvs[0].version")),
      needing("same.error", refused("KV.Range", "no")),
      needing("same.field", wrong("kvs[1].version")),
      needing("other.call", refused("KV.Put", "no")),
      needing("other.error", refused("KV.Range", "never")),
      needing("other.field", wrong("kvs[0].value")),
    ],
    { store, signal: new AbortController().signal },
  );
  const rows = [...observations].map(([row, observation]) => resultOf(row, observation, { deviations: [] }));
  const evidence = evidenceOfTarget({ target: "ts", profile: "etcd", rows, crashed: [] }, false);
  const waivedBy = async (rules: string) => {
    const { known } = await suiteKnowing(`check: row, rule: [${rules}]`);
    const judged = withKnown({ part: "conformance", plan: "conformance", target: "ts", evidence }, known, BUILT_IN);
    return judged.filter(({ kind }) => kind === "warning").map(({ subject }) => subject);
  };
  assert.deepEqual(await waivedBy("range.key"), ["same.error"]);
  assert.deepEqual(await waivedBy("range.limit"), ["known rows"]);
  assert.deepEqual(await waivedBy("range.limit, range.prefix"), ["same.field", "known rows"]);
});

test("an entry must name a row that exists", async () => {
  await assert.rejects(suiteKnowing("check: row"), /needs `rule`/);
  await assert.rejects(suiteKnowing("check: row, rule: range.kye"), /did you mean range.key/);
  await assert.rejects(suiteKnowing("check: row, rule: range.key, class: slow"), /wrong, unsupported, hang/);
  await assert.rejects(suiteKnowing("check: watch"), /expected row or differential/);
});
