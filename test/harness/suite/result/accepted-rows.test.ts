/** What an accepted difference in a conformance row may hide. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { evidenceOfTarget } from "../../../../src/harness/conformance/conformance.ts";
import { EtcdError } from "../../../../src/harness/conformance/exchange.ts";
import { harmOfResponses } from "../../../../src/harness/conformance/harm.ts";
import { exemptUnchanged } from "../../../../src/harness/conformance/previous-build.ts";
import { runRows } from "../../../../src/harness/conformance/runner.ts";
import { Scope } from "../../../../src/harness/conformance/scope.ts";
import { resultOf } from "../../../../src/harness/conformance/verdict.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { withKnown } from "../../../../src/harness/suite/kinds/catalogue.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { acceptingEntries, deviationSteps } from "../../../../src/harness/suite/result/accepting.ts";
import { KV } from "../../../../src/proto/gen/rpc.ts";

const reworded = (t) => t.rejects(KV.Put, {}, new EtcdError("etcdserver: key not found"));
const miscounted = (t) => t.call(KV.DeleteRange, {}, { deleted: 2 });
const lost = (t) => t.call(KV.Range, {}, { kvs: [{ value: "1" }] });

/** Runs the steps as one row, on a store that rejects puts and otherwise sends empty responses. */
async function rowOf(steps, traits = {}) {
  const unary = async (method) => {
    if (method === KV.Put) throw new GrpcError(StatusCode.INVALID_ARGUMENT, "no such key");
    return method.response.create({});
  };
  const run = async (t) => {
    for (const step of steps) await step(t);
  };
  const row = { id: "delete.range", run, ...traits };
  const context = { store: { scope: new Scope("/"), unary }, signal: new AbortController().signal };
  return resultOf(row, (await runRows([row], context)).get(row), { deviations: [] });
}

function attemptOf(row) {
  const evidence = evidenceOfTarget({ target: "ts", profile: "etcd", rows: [row], crashed: [] }, false);
  return { part: "conformance", plan: "conformance", target: "ts", evidence };
}

async function kindsKnowing(entry, row) {
  const text = JSON.stringify({ name: "s", budget: "5m", mustFail: null, conformance: true, known: [entry] });
  const { known } = await loadSuite("-", { registry: BUILT_IN }, text);
  return withKnown(attemptOf(row), known, BUILT_IN).flatMap(({ kind }) => (kind === "pass" ? [] : kind));
}

for (const [name, step] of Object.entries({ "wrong error": reworded, "wrong deleted": miscounted }))
  test(`an accepted "${name}" is a mere difference, and hides no lost key later in its row`, async () => {
    const [before, now] = [await rowOf([step]), await rowOf([step, lost])];
    assert.deepEqual([before, now].map(harmOfResponses), ["difference", "response"]);
    assert.equal(exemptUnchanged([now], [before], "old")[0].exemption, undefined);
    const [entry] = acceptingEntries(attemptOf(before), [], BUILT_IN);
    assert.equal(entry.class, name);
    assert.deepEqual(await kindsKnowing(entry, before), ["known"]);
    assert.deepEqual(await kindsKnowing(entry, now), ["violation"]);
    assert.deepEqual(await kindsKnowing({ ...entry, class: "wrong" }, now), ["known", "warning"]);
  });

test("a warning names an unchanged row that stopped early", async () => {
  const rows = [await rowOf([lost])];
  const { evidence } = attemptOf(exemptUnchanged(rows, rows, "old")[0]);
  assert.match(evidence.find(({ kind }) => kind === "warning").summary, /not tested: delete\.range$/);
});

test("a suite names the deviation that covers a row, unless the row has another error too", async () => {
  const traits = { deviation: "no-key-version", symptom: ({ kind }) => kind === "length" };
  const stepsAfter = async (steps) => deviationSteps([attemptOf(await rowOf(steps, traits))]);
  assert.match((await stepsAfter([lost]))[0].text, /\(delete\.range\), declare the deviation no-key-version/);
  assert.deepEqual(await stepsAfter([reworded, lost]), []);
});
