/** What a test learns from its cluster, and what the cluster's report learns from the test. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { Etcd, EtcdClient } from "../../src/client/node.ts";
import { isRunning } from "../../src/harness/host/pid.ts";
import { readRegistry } from "../../src/harness/host/pid-registry.ts";
import { ONLY_ITS_TEST_REPEATS, passedTestsText, testResultText } from "../../src/harness/model/tests.ts";
import { check, launchCluster, loadPlan } from "../../src/index.ts";
import { temporaryDirectory } from "../harness/cluster/support.ts";
import { eventually } from "../support/etcd-server.ts";
import { faultline } from "../support/faultline.ts";
import { nightlyTest } from "../support/nightly.ts";
import { assertShows, patternOf, reasonsOf, shows } from "../support/shown.ts";

const pageOf = ({ folder }): string => readFileSync(join(folder, "report.html"), "utf8");
const eventsOf = ({ folder }) =>
  readFileSync(join(folder, "events.jsonl"), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));

async function launch(t, options) {
  const cluster = await launchCluster({ out: temporaryDirectory(t), members: 1, seed: 1, ...options });
  t.after(() => cluster.stop().catch(() => undefined));
  return cluster;
}

test("a failed test fails the report, which has its error and its events at their times, as text", async (t) => {
  const cluster = await launch(t, { report: true, name: "Keeps <b>its</b> cache" });
  const before = Date.now();
  const fault = await cluster.inject({ pause: { member: "n1" } });
  const during = new Date();
  await fault.heal();
  cluster.recordEvent("<script>stale</script>", { at: before, until: during });
  await cluster.recordTest({ name: "first", error: null });
  await cluster.recordTest({ name: "second", error: new Error("\u001b[31mexpected <i>1</i>\u001b[0m\nbut got 2") });

  await cluster.stop();
  const { status, headline, verdict, folder } = await cluster.report();
  assert.deepEqual([status, verdict.exitCode], ["FAIL", 1]);
  assert.equal(headline, testResultText({ test: "second", error: { message: "expected <i>1</i> but got 2" } }));
  assert.match(folder, /-keeps-b-its-b-cache-1$/);
  const [injected, own, healed] = ["fault-injected", "test-event", "fault-healed"].map((wanted) =>
    eventsOf(cluster).find(({ kind }) => kind === wanted),
  );
  // The wall clock has whole milliseconds.
  assert.ok(own.atNs <= injected.atNs + 1e6 && injected.placedNs <= own.endNs + 2e6 && own.endNs <= healed.atNs + 1e6);
  const page = pageOf(cluster);
  assert.match(page, /<title>FAIL/);
  assert.match(page, /expected &lt;i&gt;1&lt;\/i&gt;\nbut got 2\n +at .*report\.e2e\.test/);
  assert.match(page, /&lt;script&gt;stale/);
  assert.doesNotMatch(page, /<script>stale|<b>its|id="repeat"|faultline shrink/);

  assert.equal((await check(folder)).headline, headline);
  await assert.rejects(loadPlan(folder), { name: "PlanError", message: patternOf(ONLY_ITS_TEST_REPEATS) });
  const packed = await faultline("pack", folder);
  assert.equal(packed.code, 64);
  assertShows(packed.stderr, ONLY_ITS_TEST_REPEATS);
  assert.ok(!existsSync(join(folder, "pack.yaml")));
});

test("a report covers only the cluster until a test records its result, which it can also do after stop", async (t) => {
  const cluster = await launch(t, { report: true });
  await cluster.stop();
  cluster.recordEvent("between two stops");
  await cluster.stop();
  assertShows(pageOf(cluster), "between two stops");
  const alone = await cluster.report();
  assert.equal(alone.status, "PASS");
  const withoutTest = passedTestsText({ notes: [] });
  assertShows(pageOf(cluster), withoutTest);

  await cluster.recordTest({ name: "late pass", error: undefined });
  const passed = await cluster.report();
  assert.equal(passed.headline, passedTestsText(passed.verdict.outcome));
  assertShows(passed.headline, testResultText({ test: "late pass" }));
  assert.equal(shows(pageOf(cluster), withoutTest), false);

  cluster.recordEvent("from a hook");
  await cluster.recordTest({ name: "late failure", error: [{ message: "Test timed out in 50ms." }] });
  assert.match(pageOf(cluster), /<title>FAIL.*from a hook/s);
  const { status, headline } = await cluster.report();
  const failure = testResultText({ test: "late failure", error: { message: "Test timed out in 50ms." } });
  assert.deepEqual([status, headline], ["FAIL", failure]);
  assert.equal((await check(cluster.folder)).headline, headline);
});

test("the clients' calls are counted by interval, and only a met threshold lets stop resolve", async (t) => {
  const met = ["client.slow.call-errors <= 0%", "client.cut.call-timeouts >= 100%"];
  const thresholds = [...met, "client.run.call-errors < 10%", "client.typo.call-errors < 10%"];
  const cluster = await launch(t, { thresholds });
  const [own, unseen] = [cluster.clients[0], cluster].map(
    ({ endpoints }) => new EtcdClient({ endpoints, timeoutMs: 60_000 }),
  );
  for (const client of [own, unseen]) t.after(() => client.close());
  // On a busy host, the first connection can take long enough to leave the first interval undecided.
  await own.kv.put({ key: "k" });
  const slow = await cluster.inject({ name: "slow", latency: { app: "client", member: "n1", delay: "1ms" } });
  for (let i = 0; i < 5; i++) for (const client of [own, unseen]) await client.kv.put({ key: "k" });
  await slow.heal();
  const fault = await cluster.inject({ name: "cut", partition: { app: "client", isolate: "n1" } });
  assert.equal(fault.name, "cut");
  await assert.rejects(cluster.inject({ name: "cut", pause: { member: "n1" } }), {
    name: "PlanError",
    message: /\bcut\b/,
  });
  await Promise.all([1, 2].map(() => assert.rejects(own.kv.put({ key: "k" }, { timeoutMs: 1000 }))));
  own.close();
  await fault.heal();

  const error = await cluster.stop().then(assert.fail, (rejection) => rejection);
  assert.deepEqual([error.name, error.kind], ["RunError", "gate"]);
  const [missed, undecided, where, ...others] = error.message.split("\n");
  assert.match(missed, /client\.run\.call-errors < 10%.*\b25\b/);
  assert.match(undecided, /client\.typo.*\bup, slow, /);
  assertShows(where, join(cluster.folder, "report.html"));
  assert.deepEqual(others, []);

  const { status, metrics, verdict } = await cluster.report();
  await cluster.stop();
  assert.equal(status, "FAIL");
  const { value, samples } = metrics.find(({ name }) => name === "client.run.call-errors");
  assert.deepEqual([value, samples], [2 / 8, 8]);
  const verdicts = ["met", "met", "missed", "inconclusive"];
  for (const { thresholds: results } of [verdict, await check(cluster.folder)])
    assert.deepEqual(
      results.map((result) => result.verdict),
      verdicts,
    );
});

test("a threshold on clients that never used their endpoints is undecided, and rejects stop", async (t) => {
  const cluster = await launch(t, { thresholds: ["client.run.call-errors < 1%"] });
  await using etcd = new Etcd({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  await etcd.put("k", "v");
  await assert.rejects(cluster.stop(), { kind: "inconclusive", message: /client\.run\.call-errors.*client-n1/ });
});

test("a test learns the real leader at once, and each client's members and watches", async (t) => {
  const cluster = await launch(t, { members: 3, clients: 2 });
  const [first, second] = cluster.clients;
  const [onN2, onN3] = [1, 2].map((i) => new Etcd({ endpoints: [first.endpoints[i]], timeoutMs: 60_000 }));
  for (const etcd of [onN2, onN3]) t.after(() => etcd.close());
  await onN2.put("k", "v");
  const ended = new AbortController();
  await onN3.watch({ key: "k", signal: ended.signal }).ready;
  assert.deepEqual([first.connectedTo(), first.watchingOn()], [["n2", "n3"], ["n3"]]);
  assert.deepEqual([second.connectedTo(), second.watchingOn()], [[], []]);
  ended.abort();
  await onN2.close();
  await eventually(() => `${first.connectedTo()};${first.watchingOn()}` === "n3;", "the gateway sees both ends");

  const fault = await cluster.partition("leader");
  assert.notEqual(await cluster.leader(), fault.members[0]);
  await fault.heal();
  await cluster.inject({ partition: { isolate: "majority" } });
  await assert.rejects(cluster.leader(), { name: "RunError", message: /\b10(\.0)? s\b/ });
  await cluster.stop();
  await assert.rejects(cluster.leader(), { name: "RunError", kind: "usage" });
});

test("an aborted launch rejects with the signal's reason, and leaves no process", async (t) => {
  for (const report of [false, true]) {
    const [out, timeout] = [temporaryDirectory(t), new AbortController()];
    const processes = () => readdirSync(out).flatMap((name) => readRegistry(join(out, name))?.processes ?? []);
    const launching = launchCluster({ out, report, signal: timeout.signal });
    const rejected = assert.rejects(launching, /the test timed out/);
    await eventually(() => processes().length > 0, "a process has started");
    const started = processes();
    timeout.abort(new Error("the test timed out"));
    await rejected;
    assert.deepEqual([...started, ...processes()].filter(isRunning), []);
  }
});

test("a threshold on a fault is not met while the time that it shared with another has no limit", async (t) => {
  const thresholds = ["slow.call-errors < 50%", "slow.call-timeouts < 50%", "slow+more.call-timeouts < 50%"];
  const cluster = await launch(t, { thresholds: thresholds.map((text) => `client.${text}`) });
  await using etcd = new Etcd({ endpoints: cluster.clients[0].endpoints, timeoutMs: 60_000 });
  await etcd.put("k", "v");
  await assert.rejects(
    cluster.inject({ name: "healthy", pause: { member: "n1" } }),
    /^PlanError: inject: name: "healthy"/,
  );
  await assert.rejects(cluster.inject({ pause: { member: "n1" }, at: "2s" }), /^PlanError: inject: at: /);
  await cluster.inject({ name: "slow", latency: { app: "client", member: "n1", delay: "1ms" } });
  await etcd.put("k", "v");
  await cluster.inject({ name: "more", latency: { between: "clients", delay: "1ms" } });
  await etcd.put("k", "v");
  const { verdict } = await cluster.report();
  assert.deepEqual(
    verdict.thresholds.map((result) => result.verdict),
    ["inconclusive", "met", "met"],
  );
  assertShows(verdict.thresholds[0].reason, "client.slow+more.call-errors");
});

/** Runs a failing test of `node:test` that has the guide's hook, and resolves with its verdict, page and stderr. */
async function underNodeTest(t, options, body: string) {
  const out = temporaryDirectory(t);
  const program = `import { test } from "node:test";
    import { launchCluster } from ${JSON.stringify(new URL("../../src/index.js", import.meta.url).href)};
    test("outer", async (t) => {
      const cluster = await launchCluster(${JSON.stringify({ out, members: 1, ...options })});
      t.after(() => cluster.recordTest(t).finally(cluster.stop));
      ${body}
    });`;
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  const child = spawn(process.execPath, ["--input-type=module", "-e", program], {
    env,
    stdio: ["ignore", "ignore", "pipe"],
  });
  const [output, exit] = await Promise.all([text(child.stderr), once(child, "exit")]);
  assert.deepEqual(exit, [1, null]);
  const folder = join(out, readdirSync(out)[0]);
  const verdict = JSON.parse(readFileSync(join(folder, "verdict.json"), "utf8"));
  return { ...verdict, page: pageOf({ folder }), output, report: join(folder, "report.html") };
}

test("a subtest's failure, which node:test counts only after the hooks, fails the report", async (t) => {
  const { page, output, report } = await underNodeTest(
    t,
    { report: true },
    'await t.test("inner", () => { throw new Error("x"); });',
  );
  assert.match(page, /<title>FAIL.*1 subtest failed/s);
  assert.equal(shows(page, testResultText({ test: "outer", ending: "not-failed" })), false);
  assertShows(output, report);
});

test("the rejection of stop for an undecided threshold is not taken for the test's own failure", async (t) => {
  const { outcome } = await underNodeTest(t, { thresholds: ["client.run.call-errors < 1%"] }, "");
  assert.equal(outcome.status, "INCONCLUSIVE");
});

test("a stop under fake timers fails its test, and still ends the cluster once the runner has restored them", async (t) => {
  const { outcome } = await underNodeTest(t, { report: true }, "t.mock.timers.enable();");
  assert.deepEqual(reasonsOf(outcome), ["test"]);
});

test("a fault on endpoints that the test does not use rejects each stop, until the test reads the report", async (t) => {
  const cluster = await launch(t, { report: true });
  await using etcd = new Etcd({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  await cluster.clients[0].partition();
  await etcd.put("k", "v");
  const error = await cluster[Symbol.asyncDispose]().then(assert.fail, (rejection) => rejection);
  assert.deepEqual([error.name, error.kind], ["RunError", "inconclusive"]);
  for (const part of ["partition-1", join(cluster.folder, "report.html")]) assertShows(error.message, part);
  await cluster.recordTest({ name: "disposed of it", error });
  await assert.rejects(cluster.stop(), error);
  assert.equal((await cluster.report()).status, "INCONCLUSIVE");
  await cluster.stop();
});

nightlyTest("a store that hangs for good rejects stop", async (t) => {
  const cluster = await launch(t, { report: true });
  process.kill(readRegistry(cluster.folder).processes.find(({ name }) => name === "n1").pid, "SIGSTOP");
  await assert.rejects(cluster.stop(), { name: "RunError", message: /\bn1\b/ });
});

test("vitest's skips, expected failures and retries do not fail a shared cluster's report, but a later hook does", (t) => {
  const folder = temporaryDirectory(t);
  writeFileSync(
    join(folder, "shared.test.mjs"),
    `const index = ${JSON.stringify(fileURLToPath(new URL("../../src/index.js", import.meta.url)))};
    const { launchCluster } = process.getBuiltinModule("module").createRequire(index)(index);
    const cluster = await launchCluster({ members: 1, report: true });
    afterAll(() => cluster.stop(), 120_000);
    afterEach(({ task }) => cluster.recordTest(task));
    let attempts = 0;
    test("skips", (t) => t.skip());
    test.fails("fails", () => expect(1).toBe(2));
    test("retries", { retry: 1 }, () => expect(++attempts).toBe(2));
    test("fails later", (t) => t.onTestFinished(() => expect(1).toBe(2)));
    test("fakes", async () => {
      vi.useFakeTimers();
      await expect(cluster.leader().finally(vi.useRealTimers)).rejects.toMatchObject({ kind: "usage" });
    });`,
  );
  const vitest = spawnSync(resolve("node_modules/.bin/vitest"), ["run", "--globals"], {
    cwd: folder,
    encoding: "utf8",
  });
  assert.equal(vitest.status, 1, vitest.stderr);
  const run = join("reports", readdirSync(join(folder, "reports"))[0]);
  const ended = eventsOf({ folder: join(folder, run) }).filter(({ kind }) => kind === "test-ended");
  assert.deepEqual(
    ended.map(({ test, ending, error }) => [test, error === undefined ? ending : "failed"]),
    [
      ["skips", "skipped"],
      ["fails", "expected-failure"],
      ["retries", undefined],
      ["fails later", "failed"],
      ["fakes", undefined],
    ],
  );
  const { outcome } = JSON.parse(readFileSync(join(folder, run, "verdict.json"), "utf8"));
  const failed = outcome.reasons.filter(({ kind }) => kind === "test").map(({ source }) => source.name);
  assert.deepEqual(failed, ["fails later"]);
  assertShows(vitest.stderr, join(run, "report.html"));
});
