/** The host probes and reference runs that detect a noisy host. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { hostNoiseText } from "../../../../src/harness/report/dashboard/text.ts";
import { FakeSuiteRunner, suiteOf } from "../fake-runner.ts";

const SUITE = "name: own\nbudget: 10m\nmustFail: null\nreference: etcd@3.7.3\nplans: [steady]\n";

function withCpu(value: number): object {
  return { figures: [{ name: "request.steady.cpu", value, unit: "ns", better: "lower" }] };
}

test("the host and the reference build are measured before and after a suite run, and compared with earlier ones", async (t: TestContext) => {
  const fake = new FakeSuiteRunner();
  t.after(() => fake.remove());
  const suite = await suiteOf(SUITE);
  const runWith = (cpu: number) => fake.run(suite, (run) => (run === "steady on etcd@3.7.3" ? withCpu(cpu) : {}));
  const first = await runWith(1_000);
  assert.deepEqual(
    fake.ran.map((run) => run.replace(/ \d+$/, "")),
    ["steady on etcd@3.7.3", "steady on ts", "steady on etcd@3.7.3"],
  );
  assert.deepEqual(first.machine.probes, [
    { name: "cpu", beforeNs: 1_000_000, afterNs: 1_000_000, ratio: null },
    { name: "reference", beforeNs: 1_000, afterNs: 1_000, ratio: null },
  ]);
  assert.equal(first.runs.length, 1, "the reference runs get no entry");
  await runWith(1_000);
  await runWith(1_100);
  const usual = await runWith(1_050);
  assert.deepEqual(
    usual.machine.probes.map(({ ratio }) => ratio),
    [1, 1.05],
  );
  assert.equal(hostNoiseText(usual), "");
  fake.machine = { cpu: 1_200_000 };
  assert.match(hostNoiseText(await runWith(1_000)), /^cpu 20 % slower than in earlier suite runs$/);
});

test("a host that changes during a suite run is reported even without a history", async (t) => {
  const fake = new FakeSuiteRunner();
  t.after(() => fake.remove());
  const suiteRun = await fake.run(await suiteOf(SUITE), () => {
    fake.machine = { cpu: 1_500_000 };
    return {};
  });
  assert.equal(hostNoiseText(suiteRun), "cpu 50 % slower at the end of the suite than at its start");
});

test("the final reference run is not estimated from a longer plan of the same name", async (t) => {
  const fake = new FakeSuiteRunner();
  t.after(() => fake.remove());
  await fake.run(await suiteOf(SUITE), (run) => (run === "steady on ts" ? { tookMs: 3_600_000 } : {}));
  assert.equal(fake.ran.length, 3);
});

test("a slow probe does not prevent the first run, but counts against the later ones", async (t) => {
  const fake = new FakeSuiteRunner();
  t.after(() => fake.remove());
  const suite = await suiteOf("name: own\nbudget: 10m\nmustFail: null\nplans: [steady, quickstart]\n");
  // Either plan is expected to take longer than what this leaves.
  fake.probeMs = suite.budgetMs - 30_000;
  const { runs } = await fake.run(suite, () => ({}));
  assert.deepEqual(
    runs.map(({ outcome }) => outcome),
    ["passed", "skipped"],
  );
});
