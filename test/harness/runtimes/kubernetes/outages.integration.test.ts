/** Whole runs against a mock API server that fails, and against namespaces with rules of their own. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import type { KubernetesOptions } from "../../../../src/harness/model/kubernetes.ts";
import { exitCodeOfError } from "../../../../src/harness/run/error.ts";
import { loadPlanText } from "../../../../src/harness/run/plan-file.ts";
import { runPlan } from "../../../../src/harness/run-plan.ts";
import { refusalText } from "../../../../src/harness/runtimes/kubernetes/api/failures.ts";
import { packFiles } from "../../../../src/harness/runtimes/kubernetes/pods/archive.ts";
import { kubernetesSettings } from "../../../../src/harness/runtimes/kubernetes/settings.ts";
import { kubernetesRuntime } from "../../../../src/harness/worker/kubernetes.ts";
import { fetchRun } from "../../../../src/harness/worker/remote-run/fetch-run.ts";
import { faultline } from "../../../support/faultline.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { type Fault, MockCluster, type Stored } from "./mock-cluster.ts";

const PHASE = "{ name: p, open: { ratePerSecond: 1 }, duration: 5s, mix: { get-linearizable: 1 } }";
const PLAN = await loadPlanText(
  `{ name: p, seed: 1, members: 2, runtime: kubernetes, phases: [${PHASE}] }`,
  "plan",
  ".",
  {},
);
const UNAVAILABLE: Fault = [503, "ServiceUnavailable", "no agent available"];
const HOUR_MS = 3_600_000;

// Node would print a warning of too many listeners on a signal into the progress output.
process.on("warning", ({ name }) => assert.notEqual(name, "MaxListenersExceededWarning"));

async function setUp(t: TestContext, settings: KubernetesOptions = {}) {
  const folder = temporaryDirectory(t);
  const mock = await MockCluster.start(t, folder);
  const lines: string[] = [];
  const options = {
    kubernetes: { context: "mock", image: "i", kubeconfig: mock.kubeconfig, ...settings },
    reportsDir: join(folder, "reports"),
    noPage: true,
    environment: {},
    progress: { log: (text: string) => void lines.push(text), status: () => undefined, end: () => undefined },
    interruption: { signal: new AbortController().signal, by: null, again: new Promise<never>(() => undefined) },
  };
  const run = () => runPlan({ ...PLAN, ...options, command: () => "", keep: false });
  /** Resolves with the Job that a fan-out creates. */
  const fanOut = (): Promise<Stored | undefined> => {
    const size = { cpus: 2, memoryMebibytes: null };
    const job = { name: "sim", parallel: 2, size, settings: kubernetesSettings(options.kubernetes, {}) };
    return kubernetesRuntime(job, options).withJob({ shards: 2, isExclusive: false, budgetMs: null }, async (job) => {
      assert.equal((await job.read()).failure, null);
      return mock.all("jobs")[0];
    });
  };
  return { mock, lines, options, run, fanOut };
}

type Setup = Awaited<ReturnType<typeof setUp>>;

/** Fails each call that `command` makes in turn, in both ways, and returns their kinds. */
async function failEachCall(t: TestContext, command: (setup: Setup) => Promise<unknown>): Promise<ReadonlySet<string>> {
  const healthy = await setUp(t);
  await command(healthy);
  // Heartbeats and polls depend on time, so a call is identified by its kind and its number among those.
  const seen = new Map<string, number>();
  const calls = healthy.mock.calls.map((kind) => [kind, seen.set(kind, (seen.get(kind) ?? 0) + 1).get(kind)] as const);
  const failCall = async ([kind, number]: (typeof calls)[number]): Promise<void> => {
    const attempts = [UNAVAILABLE, "lost" as const].map(async (fault) => {
      const setup = await setUp(t);
      const { mock } = setup;
      mock.fault = (call) =>
        call.kind === kind && mock.calls.filter((one) => one === kind).length === number ? fault : null;
      await assert.doesNotReject(command(setup), `${kind} number ${number}: ${fault}`);
      assert.deepEqual([...mock.objects.keys()], [], `${kind} number ${number}: ${fault}`);
    });
    await Promise.all(attempts);
  };
  // Most of a run is spent in a backoff, so several go side by side.
  while (calls.length > 0) await Promise.all(calls.splice(0, 4).map(failCall));
  return new Set(seen.keys());
}

test("a run survives the refusal of any one call, and the loss of its response", async (t) => {
  const kinds = await failEachCall(t, async ({ run }) => {
    const { reportPath } = await run();
    assert.deepEqual(readdirSync(dirname(reportPath)).sort(), [
      "events.jsonl",
      "plan.json",
      "samples.json",
      "verdict.json",
    ]);
  });
  const objects = ["namespaces", "networkpolicies", "services", "pods", "selfsubjectaccessreviews"];
  const expected = [
    ...objects.map((resource) => `POST ${resource}`),
    ...["version", "namespaces", "pods", "log"].map((resource) => `GET ${resource}`),
    ...["EXEC check", "EXEC unpack", "EXEC pack", "PATCH namespaces", "DELETE namespaces"],
  ];
  assert.deepEqual([...kinds].sort(), expected.sort());
});

test("so does the Job of a fan-out", async (t) => {
  const kinds = await failEachCall(t, async ({ fanOut }) => assert.equal((await fanOut())?.metadata.name, "shard"));
  for (const kind of ["POST jobs", "GET jobs", "DELETE jobs"]) assert.ok(kinds.has(kind), kind);
});

test("files that are sent again leave those of the first attempt in place", (t) => {
  const folder = temporaryDirectory(t);
  const program = "dist/src/harness/runtimes/kubernetes/pods/files-main.js";
  for (const text of ["first", "second"]) {
    const input = packFiles(new Map([["request/run.json", text]]));
    assert.equal(spawnSync(process.execPath, [program, "unpack", folder], { input }).status, 0);
  }
  assert.deepEqual(readdirSync(folder), ["request"]);
  assert.equal(readFileSync(join(folder, "request/run.json"), "utf8"), "first");
});

test("a quota's conflict and a new kubelet's 404 are retried, and a refusal is not", async (t) => {
  const { mock, run } = await setUp(t);
  const faults = new Map<string, Fault>([
    ["POST pods", [409, "Conflict", 'Operation cannot be fulfilled on resourcequotas "q"']],
    ["EXEC check", [404, "NotFound", "pod does not exist"]],
  ]);
  mock.fault = ({ kind }) => (mock.calls.filter((one) => one === kind).length === 1 && faults.get(kind)) || null;
  await run();
  mock.calls.length = 0;
  mock.fault = ({ kind }) => (kind === "POST pods" ? [403, "Forbidden", "exceeded quota: q"] : null);
  await assert.rejects(run(), ({ message }) => message.endsWith(refusalText("mock", 403, "exceeded quota: q")));
  assert.deepEqual([mock.calls.filter((kind) => kind === "POST pods").length, mock.objects.size], [1, 0]);
});

test("a pod whose response was lost does not count twice against a quota that it has filled", async (t) => {
  const { mock, run } = await setUp(t);
  mock.fault = ({ kind, body }) => {
    if (kind !== "POST pods" || body.metadata.name !== "load") return null;
    return mock.all("pods").length === 4 ? [403, "Forbidden", "exceeded quota: q"] : "lost";
  };
  assert.equal((await run()).verdict.outcome.status, "PASS");
});

test("an image without faultline is named as such, also if its pods were seen running", async (t) => {
  const { mock, run } = await setUp(t);
  const state = { terminated: { exitCode: 1, message: "Error: Cannot find module '/app/main.js'" } };
  mock.fault = ({ kind }) => {
    if (kind !== "EXEC check") return null;
    for (const pod of mock.all("pods")) pod.status = { containerStatuses: [{ name: "main", image: "i", state }] };
    return [500, "InternalError", "container not found"];
  };
  await assert.rejects(run(), /the image i lacks this faultline's programs/);
});

for (const [outage, isOut] of [
  ["of exec", (calls: readonly string[]) => calls.at(-1) === "EXEC pack"],
  ["of the log", (calls: readonly string[]) => calls.at(-1) === "GET log"],
  ["of the whole API server", (calls: readonly string[]) => calls.includes("GET log")],
] as const)
  test(`after a lasting outage ${outage}, the results outlast a sweep and are fetched later`, async (t) => {
    const { mock, lines, options, run } = await setUp(t, { retryTimeoutMs: 200 });
    mock.fault = () => (isOut(mock.calls) ? UNAVAILABLE : null);
    const error = await run().then(assert.fail as () => never, (error: Error) => error);
    const { name, annotations = {} } = mock.all("namespaces")[0]?.metadata ?? assert.fail(error.message);
    const command = `faultline fetch ${name} --kube-context mock --kubeconfig ${mock.kubeconfig}`;
    assert.match(error.message, /no agent available \(\d+ attempts in \d+ s\).*stay in the cluster for 24 h/);
    assert.ok(error.message.endsWith(command), error.message);
    assert.deepEqual([exitCodeOfError(error), readdirSync(options.reportsDir)], [69, []]);

    mock.fault = () => null;
    mock.clockAheadMs = 23 * HOUR_MS;
    Object.assign(annotations, { "faultline/owner": '{"run":"p-1","machine":"other","pid":1,"start":""}' });
    await run();
    assert.ok(lines.includes(`p-1 has left its results in the cluster: ${command}`), lines.join("\n"));
    assert.equal((await fetchRun(name, options)).verdict.outcome.status, "PASS");
    assert.deepEqual([mock.objects.size, readdirSync(options.reportsDir).length], [0, 2]);
    await assert.rejects(fetchRun(name, options), /has no namespace .*: its results were fetched or have expired$/);
  });

test("a violation keeps its exit code without its folder, and the namespace goes once the load pod has ended", async (t) => {
  const { mock, lines, run } = await setUp(t, { retryTimeoutMs: 0 });
  mock.isViolation = true;
  mock.fault = ({ kind }) => (kind === "EXEC pack" ? UNAVAILABLE : null);
  await assert.rejects(
    run(),
    (error: Error) => exitCodeOfError(error) === 2 && /verdict: FAIL.*faultline fetch/.test(error.message),
  );
  const { name, annotations = {} } = mock.all("namespaces")[0]?.metadata ?? assert.fail();
  Object.assign(annotations, { "faultline/owner": '{"run":"p-1","machine":"other","pid":1,"start":""}' });
  const endPods = (): void => {
    for (const pod of mock.all("pods")) pod.status = { phase: "Succeeded" };
  };
  endPods();
  mock.clockAheadMs = 25 * HOUR_MS;
  mock.fault = ({ kind }) => {
    if (kind !== "EXEC pack") return null;
    endPods();
    return UNAVAILABLE;
  };
  await assert.rejects(run(), /pod load has ended; verdict: FAIL, a stale read$/);
  assert.ok(lines.includes(`cleaned up: p-1 was killed: deleted the namespace ${name}`));
  assert.equal(mock.objects.size, 0);
});

test("the printed command writes the report, and exits as the run would have", async (t) => {
  const { mock, options, run } = await setUp(t, { retryTimeoutMs: 0 });
  mock.fault = ({ kind }) => (kind === "EXEC pack" ? UNAVAILABLE : null);
  const message = await run().then(String, String);
  mock.fault = () => null;
  mock.clockAheadMs = HOUR_MS;
  const [, words = ""] = /: faultline (fetch .*)$/.exec(message) ?? assert.fail(message);
  const { code, stdout, stderr } = await faultline(...words.split(" "), "--out", options.reportsDir);
  assert.equal(code, 0, stderr);
  assert.ok(existsSync(/\S+report\.html/.exec(stdout)?.[0] ?? ""), stdout);
  assert.equal(mock.objects.size, 0);
});

test("fetch leaves alone a namespace without results, and one whose command is alive", async (t) => {
  const { mock, options, run } = await setUp(t, { retryTimeoutMs: 0 });
  mock.fault = ({ kind }) => (kind === "EXEC pack" ? UNAVAILABLE : null);
  await assert.rejects(run());
  const { name, annotations = {}, labels = {} } = mock.all("namespaces")[0]?.metadata ?? assert.fail();
  // Each read finds a new heartbeat, in a time that the API server's clock has almost left behind.
  let beats = 0;
  mock.fault = () => {
    Object.assign(annotations, { "faultline/heartbeat": new Date(Date.now() - 13_000 + ++beats).toISOString() });
    return null;
  };
  await assert.rejects(fetchRun(name, options), /another command still attends to \S+-p-1/);
  Object.assign(labels, { "app.kubernetes.io/managed-by": "helm" });
  await assert.rejects(fetchRun(name, options), /holds no results of faultline run/);
  assert.equal(mock.all("namespaces").length, 1);
});

test("pods and Jobs get the limits that a quota demands, and the user ID that the platform assigns", async (t) => {
  const { mock, lines, run, fanOut } = await setUp(t, { limits: { memoryMebibytes: 256 } });
  mock.annotations = { "openshift.io/sa.scc.uid-range": "1000680000/10000" };
  const admitted: string[] = [];
  const describe = ({ spec }: Stored): string => {
    const { runAsUser, fsGroup } = spec.securityContext as Record<string, number>;
    const { cpu, memory } = spec.containers?.[0]?.resources?.limits ?? {};
    return `${runAsUser} ${fsGroup} ${cpu} ${memory}`;
  };
  mock.fault = ({ kind, body }) => {
    if (kind === "POST namespaces" && "pod-security.kubernetes.io/enforce" in (body.metadata.labels ?? {}))
      return [400, "", "admission webhook denied the request: Unauthorized"];
    if (kind !== "POST pods") return null;
    if (describe(body).startsWith("1000 "))
      return [403, "Forbidden", "unable to validate against any security context constraint"];
    if (describe(body).includes("undefined"))
      return [403, "Forbidden", "failed quota: q: must specify limits.cpu for: main"];
    admitted.push(describe(body));
    return null;
  };
  await run();
  const small = "1000680000 1000680000 1000m 256Mi";
  assert.deepEqual(admitted, [small, small, small, "1000680000 1000680000 1000m 512Mi"]);
  assert.ok(lines.includes("a resource quota demands limits: containers without one get cpu=1 (--kube-limits)"));
  assert.equal(describe((await fanOut())?.spec["template"] as Stored), "1000680000 1000680000 2000m 1024Mi");
});
