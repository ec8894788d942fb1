/** The options that a refusal prints make the plan acceptable. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { shellWords } from "../../src/base/shell-word.ts";
import { validate } from "../../src/commands/validate.ts";
import { epochsOf } from "../../src/harness/run/history-size.ts";
import { whyImpossible } from "../../src/harness/run/launch/possible.ts";
import { loadPlanFile } from "../../src/harness/run/plan-file.ts";
import { planWarnings } from "../../src/harness/run/plan-warnings.ts";

const NIGHT = { durationMs: 8 * 3_600_000 };

async function accepted(name: string, options: object) {
  const loaded = await loadPlanFile(name, options);
  assert.equal(whyImpossible(loaded), null);
  const { plan, registry } = loaded;
  return { plan, warnings: planWarnings(plan, registry), hasEpochs: epochsOf(plan, registry) !== null };
}

function refusalOn(name: string, target: string, set: string[] = []): Promise<string> {
  return validate(name, { target, set }).then(
    () => assert.fail(`${name} was accepted on ${target}`),
    ({ message }) => message,
  );
}

function settingsIn(message: string): string[] {
  return [...message.matchAll(/--set ('[^']*'|[^\s;]+)/g)].flatMap(([, word]) => shellWords(word));
}

for (const name of ["faults", "lease-churn"])
  test(`${name} runs for a night with the printed setting, or whole for the printed duration`, async () => {
    const refusal = whyImpossible(await loadPlanFile(name, { scale: NIGHT }));
    const night = await accepted(name, { scale: NIGHT, set: settingsIn(refusal) });
    assert.deepEqual([night.hasEpochs, night.warnings], [true, []]);

    const [, minutes] = /a duration of (\d+)m/.exec(refusal);
    const shorter = await accepted(name, { scale: { durationMs: minutes * 60_000 } });
    assert.deepEqual([shorter.hasEpochs, shorter.warnings], [false, []]);
  });

test("locks gets epochs for a night, and says what it lacks for them", async () => {
  const night = await accepted("locks", { scale: NIGHT });
  assert.deepEqual([night.hasEpochs, night.warnings], [true, []]);
  const { warnings } = await accepted("locks", { scale: NIGHT, set: ["compactions=null"] });
  const set = ["compactions=null", ...settingsIn(warnings.join())];
  assert.equal((await accepted("locks", { scale: NIGHT, set })).hasEpochs, true);
});

test("a short run with more keepalives than a history holds is refused", async () => {
  assert.match(await refusalOn("faults", "ts", ["leases.count=64000"]), /6,240,000 lease requests/);
});

test("soak runs on grpc-proxy with its partition among the members behind the proxies", async () => {
  const target = "grpc-proxy";
  const { plan, warnings } = await accepted("soak", { target, set: settingsIn(await refusalOn("soak", target)) });
  assert.deepEqual(
    plan.faults.map(({ name }) => name),
    ["partition-leader-etcd", "kill-n3", "pause-n2"],
  );
  assert.deepEqual([plan.flags ?? {}, warnings], [{}, []]);
  assert.match(plan.thresholds.join(), /db-size-growth/);
});

test("a threshold on the rise of memory alone also rules out restarts of the only member", async () => {
  const refusal = await refusalOn("soak", "kine", ["thresholds=[member.run.memory-rise <= 100%]"]);
  assert.match(refusal, /without .*the fault kill-n3/);
});

test("soak runs on kine without restarts, which would hide a leak, and the remedy says what it leaves out", async () => {
  const refusal = await refusalOn("soak", "kine");
  assert.match(
    refusal,
    /without the fault partition-leader, the fault kill-n3 and the thresholds that it cannot measure/,
  );
  const { plan } = await accepted("soak", { target: "kine", set: settingsIn(refusal) });
  assert.deepEqual(plan.phases[1].mix, { "get-linearizable": 7, update: 3 });
  assert.deepEqual(
    plan.faults.map(({ name }) => name),
    ["pause-n1"],
  );
  assert.match(plan.thresholds.join(), /memory-growth/);
  assert.doesNotMatch(plan.thresholds.join(), /watchers-growth|db-size-growth/);
});

test("a remedy drops the workloads and checks that a profile lacks", async () => {
  const refusal = await refusalOn("faults", "kine");
  assert.match(refusal, /without the workload leases/);
  assert.deepEqual((await accepted("faults", { target: "kine", set: settingsIn(refusal) })).warnings, []);
});

test("no settings are offered for a mistake in the plan, or if they would not suffice", async () => {
  assert.deepEqual(settingsIn(await refusalOn("soak", "grpc-proxy", ["faults.0.role=ectd"])), []);
  assert.deepEqual(settingsIn(await refusalOn("soak", "grpc-proxy", ["peerTls=true"])), []);
});
