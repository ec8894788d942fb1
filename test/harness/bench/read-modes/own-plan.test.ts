/** What the read-modes benchmark keeps of a user's plan, what it names as different, and what it shows of lists. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { answerTables } from "../../../../src/harness/bench/read-modes/answer.ts";
import { conclude } from "../../../../src/harness/bench/read-modes/conclusions.ts";
import { observationsOf } from "../../../../src/harness/bench/read-modes/observations.ts";
import { setupsOf } from "../../../../src/harness/bench/read-modes/options.ts";
import { probePlanOf, STEADY_PHASE } from "../../../../src/harness/bench/read-modes/plan.ts";
import { differenceTexts, mixText } from "../../../../src/harness/bench/read-modes/plan-use.ts";
import { probeSteps } from "../../../../src/harness/bench/read-modes/probe.ts";
import { probeMs, totalMs } from "../../../../src/harness/bench/read-modes/time.ts";
import { workloadOf } from "../../../../src/harness/bench/read-modes/workload.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../../src/harness/history/watch-events.ts";
import { CANCELLED_REASON } from "../../../../src/harness/model/history.ts";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { planSchemas } from "../../../../src/harness/plan/schema.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { slowTest } from "../../../support/effort.ts";
import { HAS_NIGHTLY_CASES } from "../../../support/nightly.ts";
import { measured, parsed } from "./fake-runs.ts";
import { benchmarkOf, phaseWith, ZONES, zonesWith } from "./own-plan.ts";
import { readModesReport } from "./page.ts";

const steadyOf = ({ phases }: Plan) => phases.find(({ name }) => name === STEADY_PHASE);
const textsWith = (...args: Parameters<typeof zonesWith>) => differenceTexts(zonesWith(...args).use);

test("the plan's mix is split between the modes, its watchers get one more, and it takes under three minutes", () => {
  const { config, use, runs } = zonesWith();
  const mix = { "get-linearizable": 27.5, "get-serializable": 27.5, range: 20, "range-serializable": 20, put: 5 };
  for (const phase of runs[0].phases.filter(({ loop }) => loop.kind === "open")) assert.deepEqual(phase.mix, mix);
  assert.deepEqual([runs[0].clients.watchersPerMember, runs[0].clients.plainWatcher], [51, true]);
  assert.deepEqual(use, { name: "ours", phase: "day", differences: [] });
  assert.ok(probeMs({ ...config, probe: "warn" }) + totalMs(setupsOf(config)) < 150_000);
});

test("every setting of the clients and the arrivals reach the runs and the probe", () => {
  const clients = {
    connectionsPerMember: 3,
    deadline: "1500ms",
    watchersPerMember: 7,
    progressEvery: "1s",
    rewatchEvery: "2s",
    watchFrom: "oldest",
    watchPrevKv: true,
    watchedKeys: 5,
    plainWatcher: false,
    users: 2,
    tokens: "jwt",
    workers: 2,
    cancel: { percent: 3 },
    mayOverload: true,
  };
  const known = planSchemas(BUILT_IN).json.properties.clients.properties;
  assert.deepEqual(Object.keys(clients).sort(), Object.keys(known).sort());
  const phases = [phaseWith({ range: 1, put: 1 }, { open: { ratePerSecond: 12.5, arrivals: "even" } })];
  const { config, runs } = zonesWith({ clients, phases });
  const [setup] = setupsOf(config);
  const expected = { ...parsed({ ...ZONES, clients }).clients, watchersPerMember: 8, plainWatcher: true };
  for (const run of [runs[0], parsed(probePlanOf(setup, probeSteps(setup)))]) {
    assert.deepEqual([run.clients, run.keys.perRange], [expected, 50]);
    assert.deepEqual(run.phases.at(-1).loop, { kind: "open", ratePerSecond: 12.5, arrivals: "even" });
  }
});

test("only a mix below a floor is changed, and that is named", () => {
  for (const [mix, sent, raised] of [
    [{ "get-serializable": 2, update: 7, remove: 1 }, "20 % gets, 70 % updates, 10 % removes"],
    [{ "get-linearizable": 0.95, put: 0.05 }, "95 % gets, 5 % puts"],
    [{ "get-linearizable": 99, update: 1 }, "95 % gets, 5 % updates", "writes"],
    [{ range: 1 }, "10 % gets, 85 % lists, 5 % puts", "writes,gets"],
    [{ "get-linearizable": 1, range: 9 }, "10 % gets, 85 % lists, 5 % puts", "writes,gets"],
    [{ put: 2, delete: 1, range: 0 }, "10 % gets, 60 % puts, 30 % deletes", "gets"],
    [{ "get-linearizable": 4, delete: 1 }, "76 % gets, 5 % puts, 19 % deletes", "writes"],
    [{ "get-linearizable": 800, delete: 200, put: 1 }, "76 % gets, 5 % puts, 19 % deletes", "writes"],
  ]) {
    const { use, runs } = zonesWith({ phases: [phaseWith(mix)] });
    assert.deepEqual([mixText(steadyOf(runs[0]).mix), use.differences[0]?.raised.join()], [sent, raised]);
  }
  assert.deepEqual(textsWith({ phases: [phaseWith({ range: 1 })] }), [
    "Raised the writes to 5 % and the gets to 10 %, the least that the benchmark needs. The plan has 100 % lists.",
  ]);
  assert.equal(mixText({ range: 90, remove: 10 }, 20), "90 % lists of up to 20 keys, 10 % removes");
});

test("whatever else a plan holds is named", () => {
  const mix = { "get-linearizable": 8, connect: 1, put: 1 };
  const plan = {
    topology: { ...ZONES.topology, leader: undefined },
    keys: {},
    clients: { watchersPerMember: 10_000 },
    leases: { count: 1, ttl: "9s", keepAliveEvery: "1s" },
    compactions: { every: "1s" },
    apps: [{ name: "worker", command: ["worker"] }],
    phases: [
      phaseWith({ range: 1 }, { name: "night", duration: "5s" }),
      phaseWith(mix, { open: { ratePerSecond: 100, to: 300 }, via: { put: "leader" } }),
      { name: "flood", closed: { concurrency: 9 }, duration: "1m", mix: { put: 1 } },
    ],
    faults: [{ name: "crash", kill: { member: "leader" }, phase: "day", at: "1s", duration: "1s" }],
    thresholds: ["put.day.p99 < 50ms"],
    checks: ["linearizable", "lease"],
    stopEarly: ["violation"],
  };
  assert.deepEqual(textsWith(plan, { members: [4, 5] }), [
    "Left out the phases night and flood (the load comes from one phase).",
    "Left out the operation range (the load comes from one phase).",
    "Left out the workloads leases and compactions (only the mix and the watchers are load).",
    "Left out the application worker (only the mix and the watchers are load).",
    "Left out the fault crash (the benchmark injects its own partitions).",
    "Left out the threshold put.day.p99 < 50ms (the benchmark has its own phases and faults).",
    "Left out the check lease (the benchmark does not exercise that).",
    "Left out the setting stopEarly (that does not apply to the benchmark's runs).",
    "Replaced the plan's ramp from 100 to 300 requests/s with a fixed rate.",
    "Sent the requests to all members, and not only to those that the phase's via names.",
    "Counted the operation connect only as load, because it has no serializable form.",
    "Changed the cluster size, which is 4 members in the plan.",
    "Placed the leader in a, because the plan has no topology.leader.",
    "Created all keys before the load, which the plan does not ask for.",
    "Counted the measured watcher among the plan's 10,000 on each member, instead of adding it.",
    "Added the checks serializable, watch, converged and hashes, which the plan does not list.",
  ]);
});

test("a closed loop, another rate, a plan without requests and an assumed network are named", () => {
  const closed = { name: "day", closed: { concurrency: 9 }, duration: "1m", mix: { "get-linearizable": 1, put: 1 } };
  assert.match(textsWith({ phases: [closed] }).join(), /^Replaced the plan's closed loop of 9 requests/);
  const workload = { ...zonesWith().config.workload, ratePerSecond: 40 };
  assert.match(textsWith({}, { workload }).join(), /^Replaced the plan's 100 requests\/s/);
  const idle = { apps: [{ name: "worker", command: ["worker"] }], phases: [{ name: "day", duration: "1m" }] };
  assert.match(textsWith(idle).at(-1), /^Used the benchmark's own mix/);
  assert.match(textsWith({ topology: undefined }, { delaysMs: [0, 5] }).join(), /^Assumed round trips of 0 and 10 ms/);
  assert.match(textsWith({}, { members: [1] }).join(), /^Left out the setting topology /);
});

test("each key of a plan is kept, or can be named as different", () => {
  const kept = "target runtime proxy resources logLevel flags env peerTls clientTls plugins seed failOnLog";
  const compared = "members topology keys clients apps phases thresholds faults checks epochs stopEarly";
  const others = ["name", "description", "costs", ...BUILT_IN.workloads.map(({ name }) => name)];
  const known = [...`${kept} ${compared}`.split(" "), ...others];
  assert.deepEqual(Object.keys(planSchemas(BUILT_IN).json.properties).sort(), known.sort());
});

slowTest("every shipped plan with phases gives valid runs, which send all of its phase's operations", () => {
  const folder = new URL("../../../../workloads/", import.meta.url.replace("/dist/test/", "/test/"));
  const texts = readdirSync(folder, { recursive: HAS_NIGHTLY_CASES })
    .filter((name) => name.endsWith(".yaml"))
    .map((name) => [name, readFileSync(new URL(name, folder), "utf8")])
    .filter(([, text]) => /^phases:/m.test(text));
  assert.ok(texts.length > 30);
  for (const [name, text] of texts) {
    const plan = parsePlan(text, name, () => 1, BUILT_IN);
    const { use, runs } = benchmarkOf(plan, { delaysMs: [0], isBrief: true });
    const planned = Object.keys(plan.phases.find((phase) => phase.name === use.phase)?.mix ?? {});
    for (const operation of planned) assert.ok(operation in steadyOf(runs[0]).mix, `${name}: ${operation}`);
    assert.doesNotMatch(differenceTexts(use).join(), /undefined|NaN/, name);
  }
});

test("the leader's site is cut off last, and the result says who led at each cut", async () => {
  const faultsWith = (leader: string) => zonesWith({ topology: { ...ZONES.topology, leader } }).runs[0].faults;
  assert.deepEqual(
    faultsWith("b").map(({ name }) => name),
    ["cut-a", "cut-c", "cut-dr", "cut-b"],
  );
  const [cluster] = (await measured(zonesWith({}, { pace: 0.25, isBrief: true }).config)).clusters;
  assert.deepEqual(
    answerTables(cluster).map(({ columns }) => columns[0].title),
    [
      "Healthy",
      ...["b", "c", "dr"].map((site) => `Partitioned: ${site} is cut off while a leads`),
      "Partitioned: a (leader) is cut off",
    ],
  );
  assert.match(conclude(cluster).advice, /Allow for a pause when the leader is cut off/);
});

test("the leader is left to the election if the plan names none, and one of the stores cannot move it", () => {
  const plan = parsed({ ...ZONES, topology: { ...ZONES.topology, leader: undefined } });
  const lacking = { traits: { profile: "etcd", deviations: [], lacks: ["maintenance.move-leader"] } };
  const { use, runs } = benchmarkOf(plan, { workload: workloadOf(plan, BUILT_IN, [plan.target, lacking]) });
  assert.deepEqual([runs[0].topology.leader, use.differences], [undefined, []]);
  assert.equal(benchmarkOf(plan).runs[0].topology.leader, "a");
});

test("lists have figures of their own, which the answer quotes only if they can be trusted", async () => {
  const result = await measured(zonesWith({ epochs: {} }, { pace: 0.25, isBrief: true }).config);
  const [cluster] = result.clusters;
  const { linearizable, serializable, lists } = cluster.bySite[3];
  const medians = [linearizable, serializable, lists.linearizable, lists.serializable].map(({ p50Ns }) => p50Ns / 1e6);
  assert.deepEqual(medians.map(Math.round), [80, 1, 85, 3]);
  const page = await readModesReport(result);
  for (const text of [
    "serializable list",
    "names 1 difference from the plan",
    "40 % lists of 50 keys, 5 % puts, 200 watchers",
    "Left out the setting epochs",
  ])
    assert.ok(page.includes(text), text);
  assert.match(conclude(cluster).answer, /save up to 79 ms of a typical get and 82 ms of a typical list\.$/);
  assert.match(conclude(cluster).findings[1], /list takes 3\.00 ms if serializable and 85\.0 ms .* up to 10 ms behind/);
  for (const [change, reason] of [
    [{ p50Ns: null }, /^Cannot tell .* lists save, because too few/],
    [{ p50Ns: 85e6, disturbed: ["p50"] }, /^Cannot tell .* lists save, because the host/],
  ]) {
    Object.assign(lists.linearizable, change);
    assert.match(conclude(cluster).answer, /of a typical get\.$/);
    assert.match(conclude(cluster).findings[1], reason);
  }
});

test("the plan's watchers, cancelled requests, new connections and writes that change nothing are only load", () => {
  const operations = new Operations();
  const watchEvents = new WatchEvents(operations.texts);
  const ok = (kind: string, more: object = {}) => ({ kind: "ok", response: { kind, revision: 2, kv: null, ...more } });
  const condition = { target: "mod-revision", equals: 1, wanted: "put" };
  for (const [request, outcome] of [
    [{ kind: "put", value: "v" }, ok("put")],
    [{ kind: "get", form: "connect" }, ok("get")],
    [{ kind: "get", condition }, ok("get")],
    [{ kind: "delete" }, ok("delete", { deleted: 0 })],
    [{ kind: "get" }, { kind: "failed", reason: CANCELLED_REASON }],
    [
      { kind: "put", value: "w" },
      { kind: "unknown", reason: CANCELLED_REASON },
    ],
  ]) {
    const record = { type: "operation", id: operations.length, client: 0, member: "n1", phase: STEADY_PHASE };
    operations.add({ ...record, request: { key: "k", ...request }, outcome, intendedNs: 0, startNs: 0, endNs: 5 });
  }
  const event = { type: "event", member: "n1", kind: "put", key: "k", value: "v", version: 1, revision: 2 };
  watchEvents.add({ ...event, watcher: 1, atNs: 6 });
  watchEvents.add({ ...event, watcher: 0, atNs: 9 });
  const history = { operations, watchEvents, header: { members: ["n1"], initialRevision: 1 } };
  assert.deepEqual(
    observationsOf(history, 0, 1e9).map(({ mode, latencyNs }) => [mode, latencyNs]),
    [["watch", 9]],
  );
});

test("a list has an old value if it missed a write to any of its keys, and not only to the one that is recorded", () => {
  const operations = new Operations();
  const list = (to: string) => [
    { kind: "get", key: "a", serializable: true, form: "range" },
    { kind: "get", revision: 1, kv: null, range: { from: "a", to, count: 0, digest: 0 } },
  ];
  const put = [
    { kind: "put", key: "b", value: "v" },
    { kind: "put", revision: 2 },
  ];
  for (const [id, [request, response]] of [put, list("c"), list("b")].entries()) {
    const record = { type: "operation", id, client: 0, member: "n1", phase: STEADY_PHASE, request };
    const times = { intendedNs: 10 * id, startNs: 10 * id, endNs: 10 * id + 5 };
    operations.add({ ...record, ...times, outcome: { kind: "ok", response } });
  }
  const header = { members: ["n1"], initialRevision: 1 };
  const observations = observationsOf({ operations, watchEvents: new WatchEvents(operations.texts), header }, 0, 1e9);
  assert.deepEqual(
    observations.filter(({ isList }) => isList).map(({ isOutdated }) => isOutdated),
    [true, false],
  );
});
