/** A suite's entry `conformance`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { evidenceOfRow } from "../../../src/harness/conformance/verdict.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { withKnown } from "../../../src/harness/suite/known.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { argumentsOf } from "../../../src/harness/suite/run-arguments.ts";

const SUITE = "{ name: s, budget: 5m, mustFail: null, conformance: true }";

test("conformance runs on a target of any profile, against the previous build if there is one", async () => {
  const commandWith = async (options: object) => {
    const suite = await loadSuite("-", { registry: BUILT_IN, label: "next", ...options }, SUITE);
    const [entry] = suite.entries;
    return argumentsOf({ part: entry.part, entry, target: entry.targets[0] }, suite, 1).join(" ");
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

test("an entry must name a row that exists", async () => {
  await assert.rejects(suiteKnowing("check: row"), /needs `rule`/);
  await assert.rejects(suiteKnowing("check: row, rule: range.kye"), /did you mean range.key/);
  await assert.rejects(suiteKnowing("check: row, rule: range.key, class: slow"), /wrong, unsupported, hang/);
  await assert.rejects(suiteKnowing("check: watch"), /expected row or differential/);
});
