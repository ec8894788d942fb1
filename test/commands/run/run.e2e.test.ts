/** Tests `faultline run` end to end with real clusters: output files, signals, and cleanup after crashes. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { after, test } from "node:test";
import { isRunning } from "../../../src/harness/host/pid.ts";
import { readRegistry } from "../../../src/harness/host/pid-registry.ts";
import { KILLED } from "../../../src/harness/model/doubts.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";
import { periodTable, STALENESS_COLUMN } from "../../../src/harness/report/run/periods.ts";
import { eventText } from "../../../src/harness/report/text/event.ts";
import { measuredSentences } from "../../../src/harness/report/text/measured/sentences.ts";
import { readEvents, readPlan, readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { eventually, whyUnavailable } from "../../support/etcd-server.ts";
import { faultline, STALE_PLAN, Workspace } from "../../support/faultline.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { ANY, assertShows, lineOf, startOf } from "../../support/shown.ts";

const places: Workspace[] = [];
after(() => {
  for (const place of places) place.remove();
});

function newWorkspace(plan?: string): Workspace {
  const place = new Workspace(plan);
  places.push(place);
  return place;
}

test("two concurrent runs each verify the partition, write all their files and remove the members' data", async () => {
  const place = newWorkspace(STALE_PLAN);
  const [first, second] = await Promise.all([
    place.run("--seed", "7", "--rate", "150", "--members", "3", "--verbose").ended,
    place.run("--json", "--label", "rc1").ended,
  ]);
  assert.equal(first.code, 0, first.stderr + first.stdout);
  assert.equal(second.code, 0, second.stderr + second.stdout);
  assert.match(first.stdout, /^VERDICT PASS/m);
  assert.match(first.stdout, /^repeat .* --rate 150 --members 3 --seed 7 --out \S+$/m);
  assert.equal((JSON.parse(second.stdout) as { verdict: { verdict: string } }).verdict.verdict, "valid");
  assert.match(first.stdout, /^build {4}\d+\.\d+\.\d+/m);
  const { build, label, faultlineVersion } = (JSON.parse(second.stdout) as { samples: Samples }).samples.environment;
  assert.deepEqual([build?.version, label], [faultlineVersion, "rc1"]);
  for (const run of place.runs()) {
    for (const name of [
      "plan.json",
      "events.jsonl",
      "history.jsonl.gz",
      "samples.json",
      "verdict.json",
      "plan.yaml",
      "report.html",
      "logs",
    ])
      assert.ok(existsSync(join(run, name)), name);
    assert.equal(existsSync(join(run, "data")), false);
    assert.equal(readRegistry(run), null);
    const kinds = readEvents(run).map((event) => event.kind);
    for (const kind of ["leader", "fault-injected", "fault-healed", "converged"] as const)
      assert.ok(kinds.includes(kind), kind);
    assert.equal(kinds.includes("fault-unproven"), false, "the partition took effect");
    const { staleness, serializableAsLinearizable } = readVerdict(run);
    assert.equal(serializableAsLinearizable, "invalid", "the isolated member's serializable reads were stale");
    assert.ok(staleness.some((one) => one.window === "during" && one.stale > 0 && one.worstRevisions > 0));
  }
  const [run] = place.runs() as [string];
  const before = readVerdict(run);
  const check = await faultline("check", run);
  assert.equal(check.code, 0, check.stderr);
  assert.deepEqual({ ...readVerdict(run), checks: [] }, { ...before, checks: [] });
  const alone = await faultline("check", join(run, "history.jsonl.gz"), "--quiet");
  assert.match(alone.stdout, /^VERDICT PASS/);
  assert.equal((await faultline("report", run)).stdout, `${join(run, "report.html")}\n`);
});

for (const [layout, settings] of [
  ["whole", ""],
  ["in epochs", "epochs: { every: 1s }"],
])
  test(`a run that is checked ${layout} shows both sides of its partition, and has thresholds on them`, async () => {
    const plan = `${STALE_PLAN}${settings}
thresholds:
  - get-linearizable@hit.run.errors > 0%
  - get-serializable@hit.run.staleness > 1ms
  - watch@others.run.max < 1m`;
    const place = newWorkspace(plan);
    const markdown = join(place.folder, "summary.md");
    const { code, stdout, stderr } = await place.run("--markdown", markdown).ended;
    assert.equal(code, 0, stderr + stdout);
    const [run] = place.runs() as [string];
    const [member] = readEvents(run).find(({ kind }) => kind === "fault-injected").members;
    const [samples, verdict] = [readSamples(run), readVerdict(run)];
    assert.deepEqual(
      verdict.thresholds.map((one) => one.verdict),
      ["met", "met", "met"],
    );
    const both = samples.overview.sides;
    assert.deepEqual(both.find(({ name }) => name === "hit").members, [member]);
    assert.ok(verdict.sideStaleness.some(({ side, stale }) => side === "hit" && stale > 0));
    const parts = periodTable(samples, verdict).periods.filter(({ group }) => group !== undefined);
    assert.deepEqual(
      parts[0].group.members.map((one) => one.member),
      [member],
    );
    const page = readFileSync(join(run, "report.html"), "utf8");
    assert.match(page, /<figure [^>]*id="[^"]*watch-lag/);
    const summary = readFileSync(markdown, "utf8");
    for (const output of [stdout, page, summary])
      assertShows(output, ...parts.map(({ who }) => who), ...measuredSentences(samples, verdict));
    for (const output of [page, summary]) assertShows(output, STALENESS_COLUMN);

    const { sides, places } = samples.stretches.find(({ faults }) => faults.length > 0);
    const own = places.find(({ name }) => name === member).classes;
    const errorsOf = (classes) => classes.map((one) => [one.class, one.failed, one.unknown, one.timeouts]);
    assert.deepEqual(errorsOf(sides[0].classes), errorsOf(own));
    // The side lacks what its member served before the cut was in place.
    for (const [i, { ok }] of sides[0].classes.entries()) assert.ok(ok <= own[i].ok);
    assert.equal((await faultline("check", run)).code, 0);
    assert.deepEqual(readVerdict(run).thresholds, verdict.thresholds);
  });

test("Go etcd passes the same plan, the partition takes effect, and the report names its version", async (t) => {
  const unavailable = whyUnavailable("etcd");
  if (unavailable !== null) return t.skip(unavailable);
  const place = newWorkspace();
  const { code, stdout, stderr } = await place.run("--target", "etcd", "--seed", "7").ended;
  assert.equal(code, 0, stderr + stdout);
  assert.match(stdout, /^repeat .* --target etcd --seed 7 --out \S+$/m);
  const [run] = place.runs() as [string];
  assert.equal(
    readEvents(run).some((event) => event.kind === "fault-unproven"),
    false,
  );
  assert.match(readSamples(run).environment.target, /^etcd 3\.\d+\.\d+ \(go\S+\), 3 members, processes$/);
  assert.deepEqual(readPlan(run).target, { kind: "etcd", source: { kind: "binary", binary: "etcd" } });
});

for (const [how, signals, expected] of [
  ["Ctrl-C, delivered twice as npm does,", ["SIGINT", "SIGINT"], 130],
  ...nightlyCases(["SIGTERM", ["SIGTERM"], 143]),
] as const)
  test(`${how} heals, stops every process and still writes a report`, async () => {
    const place = newWorkspace();
    const running = place.run();
    await running.waitForStderr(lineOf({ kind: "fault-injected", fault: "partition-leader", description: ANY }));
    const [run] = place.runs() as [string];
    const processes = readRegistry(run)?.processes ?? [];
    assert.equal(processes.length, 4, "three members and the proxy");
    for (const signal of signals) running.process.kill(signal);
    const { code, stdout, stderr } = await running.ended;
    assert.equal(code, expected, stderr + stdout);
    assertShows(stderr, `${signals[0]}: `);
    assert.ok(existsSync(join(run, "report.html")));
    assert.equal(readVerdict(run).interrupted, true);
    assert.ok(readEvents(run).some((event) => event.kind === "fault-healed"));
    assert.deepEqual(processes.filter(isRunning), []);
    assert.equal(readRegistry(run), null);
  });

test("a killed run's processes end, it can be reported and packed, and the next run removes its data", async () => {
  const place = newWorkspace();
  const killed = place.run();
  await killed.waitForStderr(startOf("steady"));
  const [run] = place.runs() as [string];
  const processes = readRegistry(run)?.processes ?? [];
  killed.process.kill("SIGKILL");
  await killed.ended;
  assert.equal(processes.length, 4);
  await eventually(() => !processes.some(isRunning), "the watchdog ends every process");
  const pack = await faultline("pack", run);
  assertShows(pack.stdout.split("\n")[0], KILLED);
  rmSync(join(run, "verdict.json"));
  const report = await faultline("report", run);
  assert.equal(report.code, 0, report.stderr);
  assert.equal(readVerdict(run).outcome.status, "INCONCLUSIVE");
  assert.ok(readEvents(run).some((event) => event.kind === "phase-started" && event.phase === "steady"));
  const next = place.run();
  await next.waitForStderr(new RegExp(RegExp.escape(basename(run))));
  assert.equal(existsSync(join(run, "data")), false);
  next.process.kill("SIGTERM");
  assert.equal((await next.ended).code, 143);
});

test("a member killed from outside is restarted and reported, and the run still passes", async () => {
  const place = newWorkspace();
  const running = place.run();
  await running.waitForStderr(startOf("steady"));
  const [run] = place.runs() as [string];
  await running.waitForStderr(lineOf({ kind: "leader", member: ANY, term: ANY }));
  const leader = ["n1", "n2", "n3"].find((member) =>
    lineOf({ kind: "leader", member, term: ANY }).test(running.progress),
  );
  // Kill a follower, so that the later partition of the leader still isolates a live member.
  const victim = readRegistry(run)?.processes.find(({ name }) => name !== "toxiproxy" && name !== leader);
  assert.ok(victim !== undefined);
  process.kill(victim.pid, "SIGKILL");
  const { code, stdout, stderr } = await running.ended;
  const events = readEvents(run);
  const exit = events.find((event) => event.kind === "member-exited");
  assert.ok(exit?.member === victim.name && exit.signal === "SIGKILL" && !exit.planned, JSON.stringify(exit));
  assert.equal(events.filter((event) => event.kind === "member-started" && event.member === victim.name).length, 2);
  assertShows(stderr, eventText(exit));
  const verdict = readVerdict(run);
  assert.deepEqual(
    verdict.checks.map((check) => [check.check, check.verdict]),
    [
      ["linearizable", "valid"],
      ["serializable", "valid"],
      ["watch", "valid"],
      ["converged", "valid"],
    ],
    stdout,
  );
  assert.ok(readFileSync(join(run, "report.html"), "utf8").includes("SIGKILL"));
  assert.equal(code, 0, stderr);
});
