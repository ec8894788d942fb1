import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { machineText } from "../../../../src/harness/series/suite/host-probes.ts";
import { PuppetNights, suiteOf } from "./puppet.ts";

const SUITE = "name: own\nbudget: 10m\nmustFail: null\nreference: etcd@3.7.3\nplans: [steady]\n";

function withCpu(value: number): object {
  return { figures: [{ name: "request.steady.cpu", value, unit: "ns", better: "lower" }] };
}

test("the machine and one fixed build are measured before a night and after it, and held against earlier nights", async (t: TestContext) => {
  const place = new PuppetNights();
  t.after(() => place.remove());
  const suite = await suiteOf(SUITE);
  const night = (cpu: number) => place.night(suite, (run) => (run === "steady on etcd@3.7.3" ? withCpu(cpu) : {}));
  const first = await night(1_000);
  assert.deepEqual(
    place.ran.map((run) => run.replace(/ \d+$/, "")),
    ["steady on etcd@3.7.3", "steady on ts", "steady on etcd@3.7.3"],
  );
  assert.deepEqual(first.machine.probes, [
    { name: "cpu", beforeNs: 1_000_000, afterNs: 1_000_000, ratio: null },
    { name: "reference", beforeNs: 1_000, afterNs: 1_000, ratio: null },
  ]);
  assert.equal(first.runs.length, 1, "they are no runs of a target");
  await night(1_000);
  await night(1_100);
  const usual = await night(1_050);
  assert.deepEqual(
    usual.machine.probes.map(({ ratio }) => ratio),
    [1, 1.05],
  );
  assert.equal(machineText(usual), "");
  place.machine = { cpu: 1_200_000 };
  assert.match(machineText(await night(1_000)), /^cpu \+20 % against earlier suite runs$/);
});

test("a machine that changes on the way is told without earlier nights", async (t) => {
  const place = new PuppetNights();
  t.after(() => place.remove());
  const night = await place.night(await suiteOf(SUITE), () => {
    place.machine = { cpu: 1_500_000 };
    return {};
  });
  assert.equal(machineText(night), "cpu +50 % from the start of the suite to its end");
});

test("the check at the end is as short as it is, also beside a long plan of its name", async (t) => {
  const place = new PuppetNights();
  t.after(() => place.remove());
  await place.night(await suiteOf(SUITE), (run) => (run === "steady on ts" ? { tookMs: 3_600_000 } : {}));
  assert.equal(place.ran.length, 3);
});
