/** The metrics of an application's calls and views, and their thresholds, on scripts whose truth is known. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { HELD_MAX } from "../../../../src/harness/apps/metrics/call-tallies.ts";
import type { CallEnding } from "../../../../src/harness/apps/model/calls.ts";
import { metricsOf } from "../../../../src/harness/metrics/metrics.ts";
import { readThresholds } from "../../../../src/harness/metrics/thresholds.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { appTables } from "../../../../src/harness/report/text/app-table.ts";
import { thresholdEvidence } from "../../../../src/harness/run/evaluate/gate.ts";
import { thresholdWarnings } from "../../../../src/harness/run/threshold-warnings.ts";
import { slowTest } from "../../../support/effort.ts";
import { type CallScript, ns } from "./script.ts";
import { NO_STALENESS, planOf, run } from "./scripted-run.ts";

/** Ten calls a second with a deadline of 2 s, of which every third goes to a frozen member during the fault. */
function roundRobin(script: CallScript): void {
  let count = 0;
  script.every(0.1, 0.05, 60, (at) => {
    const isLost = at > 10 && at < 28 && count++ % 3 === 0;
    script.call(at, isLost ? 1.99 : 0.004, isLost ? "cancelled" : "answered", { timeoutMs: 2000 });
  });
}

test("calls that time out beside others that succeed are errors, and no outage", () => {
  const { value, seconds, threshold, symptoms } = run(roundRobin);
  deepEqual([value("steady.call-errors"), value("cut.call-errors"), value("run.call-errors")], [0, 0.3, 0.1]);
  deepEqual([value("healthy.call-errors"), value("open-loop.call-errors")], [0, 0.1]);
  deepEqual([value("steady.call-rate"), value("cut.call-rate"), seconds("cut.call-outage")], [10, 7, 0.2]);
  match(threshold("cut.call-errors < 5%"), /^missed: 30 % \(n = 200\)/);
  deepEqual(symptoms(), ["cut w-n1 errors"]);
});

test("a call fails if it is sent into a connection that the member has closed, or answered after its deadline", () => {
  const errorsOf = (write: (script: CallScript) => unknown) =>
    run((script) => write(script.call(11, 0.01))).value("cut.call-errors");
  const afterClose = (by: "instance" | "other") =>
    errorsOf((script) => script.at(12, (_, connection) => connection.ended(by)).call(12.01, 0, null));
  const answeredAfter = (seconds: number) =>
    errorsOf((script) => script.call(12, seconds, "answered", { timeoutMs: 2000 }));
  deepEqual([afterClose("other"), afterClose("instance")], [0.5, 0]);
  deepEqual([answeredAfter(2.01), answeredAfter(1.99)], [0.5, 0]);
});

test("a timeout makes a latency worse, and a latency that falls on one meets no limit", () => {
  const { threshold } = run(roundRobin);
  match(threshold("cut.call-p50 < 10ms"), /^met/);
  match(threshold("cut.call-max < 1s"), /^missed: 1.99 s/);
  match(threshold("cut.call-max < 5s"), /^inconclusive: .*60 calls got no response/);
  match(threshold("cut.call-p99 < 5s"), /^inconclusive: too few samples \(200 of 1,000\)/);
});

test("the time by which a fault outlasts its phase belongs to that fault, and to the run", () => {
  const views = { changes: [{ startNs: 0, endNs: ns(62) }], instances: new Map() };
  for (const name of ["w-n1", "w-n2"])
    views.instances.set(name, { lags: [{ startNs: ns(60.2), endNs: ns(61.2) }], isComplete: true });
  const { value, seconds } = run(
    (script) => script.call(20, 0.01).call(60.1, 1.2, "unserved").call(61.6, 0.1, "unserved", { instance: 1 }),
    { healed: { atNs: ns(61.5) }, views },
  );
  for (const where of ["cut", "run"])
    deepEqual(
      [value(`${where}.call-errors`), seconds(`${where}.call-outage`), seconds(`${where}.view-lag`)],
      [0.5, 1.2, 1],
    );
  equal(value("healthy.call-errors"), undefined);
});

test("an application may have the name of another subject", () => {
  for (const name of ["request", "put", "cluster", "watch", "list"]) {
    const { threshold } = run((script) => script.call(12, 1, "unserved").call(40, 0, null), { name });
    match(threshold("cut.call-errors < 5%"), /^missed: 100 %/, name);
    match(threshold("run.call-outage < 90s"), /^inconclusive: 22.0 s .* had not recovered/, name);
    deepEqual(thresholdWarnings({ ...planOf(name), thresholds: [`${name}.run.call-max < 1s`] }, BUILT_IN), []);
  }
  match(run(() => undefined, { name: "put" }).threshold("cut.errors < 5%"), /^met: 0 % \(n = 1,\d{3}\)/);
});

test("a threshold is refused if the application lacks what its measure needs", () => {
  const errorOf = (text: string, app: object): string =>
    readThresholds({ ...planOf("w", app), thresholds: [text] }).errors[0]?.message ?? "";
  equal(errorOf("w.after-cut.call-outage < 1s", {}), "");
  match(errorOf("w.cut.view-lag < 1s", {}), /view-lag needs an application with `view`/);
  match(errorOf("w.run.failover < 1s", {}), /unknown metric/);
  match(errorOf("w.run.call-errors < 1%", { command: undefined }), /unknown metric/);
  match(errorOf("w.run.call-error < 1%", {}), /did you mean w.run.call-errors/);
  match(errorOf("w.run.call-errors < 1s", {}), /not a percentage/);
});

test("a prompt cancellation and the instance's end are no errors, but a connection that ends first is one", () => {
  const errors = (write: (script: CallScript) => unknown) =>
    run((s) => write(s.call(11, 0.1))).value("cut.call-errors");
  const waiting = (script: CallScript): CallScript => script.call(12, 0, null);
  const close = (by: "instance" | "other") => (_, connection) => connection.ended(by);
  const exit = (meter) => meter.exited();
  deepEqual(
    [
      errors((script) => script.call(12, 0.4, "cancelled", { timeoutMs: 5000 })),
      errors((script) => waiting(script).at(12.4, close("instance"))),
      errors((script) => waiting(script).at(13, close("instance")).at(13.5, exit)),
      errors((script) => waiting(script).at(13, exit).at(13.1, close("other"))),
      errors((script) => waiting(script).at(13, close("instance")).at(20, exit)),
      errors((script) => waiting(script).at(13, close("other")).at(13.5, exit)),
    ],
    [0, 0, 0, 0, 0.5, 0.5],
  );
});

test("`call-timeouts` leaves out the prompt errors, and a run that did not record their kinds has none", () => {
  const { value, samples } = run((script) =>
    script.call(11, 0.01).call(12, 0.01, "unserved").call(13, 0.01, "disconnected").call(14, 0.8, "cancelled"),
  );
  deepEqual([value("cut.call-errors"), value("cut.call-timeouts")], [0.75, 0.25]);
  for (const { instances } of samples.applications[0].intervals) for (const one of instances) delete one.errorKinds;
  const names = metricsOf(samples, NO_STALENESS).map(({ name }) => name);
  deepEqual([names.includes("w.cut.call-errors"), names.includes("w.cut.call-timeouts")], [true, false]);
});

test("an interval without a call meets no limit on the outage", () => {
  const { threshold } = run((script) => script.call(1, 0.01).call(29, 2));
  match(threshold("after-cut.call-outage < 2s"), /^inconclusive: .*no call of the application/);
  match(threshold("after-cut.call-outage < 0.5s"), /^missed/);
  match(run((script) => script.call(1, 0.01)).threshold("cut.call-outage < 2s"), /^inconclusive: no call of/);
});

test("a wait that the end of the instance or of the run cuts short meets no limit", () => {
  const crashed = run((script) =>
    script
      .call(11, 0.01)
      .call(12, 0, null)
      .at(21, (meter) => meter.exited()),
  );
  match(crashed.threshold("cut.call-max < 1s"), /^missed: 9.00 s/);
  match(crashed.threshold("cut.call-max < 10s"), /^inconclusive: .*1 call got no response/);
  const backingOff = run((script) => script.every(4, 50, 60, (at) => script.call(at, 0.01, "unserved")));
  match(backingOff.threshold("run.call-outage < 20s"), /^inconclusive: .*had not recovered/);
});

test("a refused login is an error, unless the next attempt succeeds", () => {
  const calling = (endingAt: (at: number, i: number) => CallEnding, loginsAt: readonly number[] = []) =>
    run((script) => {
      let i = 0;
      script.every(0.1, 0.05, 62, (at) => script.call(at, 0.01, endingAt(at, i++)));
      for (const at of loginsAt) script.call(at, 0.6, "answered", { role: "login" });
    });
  const refusedUntil = (end: number) => (at: number) => (at > 10 && at < end ? "unauthenticated" : "answered");
  const lockedOut = calling(refusedUntil(62));
  equal(lockedOut.value("after-cut.call-errors"), 1);
  match(lockedOut.threshold("run.call-outage < 90s"), /^inconclusive: 51.9 s .* had not recovered/);
  equal(calling(refusedUntil(10.7), [10.07]).value("cut.call-errors"), 0);
  equal(calling(refusedUntil(10.1)).value("cut.call-errors"), 0);
  const late = calling(refusedUntil(20.6), [20]);
  deepEqual([late.value("cut.call-errors")?.toFixed(1), late.seconds("cut.call-outage")], ["0.5", 10.61]);
  const inTurn = calling((at, i) => (at > 10 && i % 4 === 0 ? "unauthenticated" : "answered"));
  equal(inTurn.value("cut.call-errors"), 0.25);
  const inVain = calling(refusedUntil(30), [11, 12, 13, 14]);
  equal(inVain.seconds("cut.call-outage"), 20.01);
});

test("an outage lasts while calls wait or fail, and neither idle time nor another instance changes it", () => {
  const outage = (write: (script: CallScript) => unknown) => run(write).seconds("run.call-outage");
  const failing = (step: number) => (script: CallScript) =>
    script.every(step, 11, 21.01, (at) => script.call(at, 0.01, "unserved")).call(40, 0.01);
  deepEqual(
    [
      outage(() => undefined),
      outage((script) => script.call(11, 0.01).call(50, 0.01)),
      outage((script) => script.call(11, 0.5, "unserved").call(19, 0.01)),
      outage((script) => script.call(11, 0.5, "unserved").call(29, 0.01, "unserved")),
      outage(failing(0.2)),
      outage(failing(5)),
      outage((script) => script.call(11, 2, "timeout").call(13.1, 3)),
      outage((script) => script.every(2, 11, 21, (at) => script.call(at, 1.99, "cancelled"))),
      outage((script) => script.every(0.1, 11, 21, (at) => script.call(at, 0.01, "cancelled"))),
      outage((script) => script.call(11, 12).call(15, 0.01)),
      outage((script) => script.call(11, 0, null).at(14, (meter) => meter.exited())),
      outage((script) =>
        script.call(11, 7).every(0.1, 0, 60, (at) => script.call(at, 0.01, "answered", { instance: 1 })),
      ),
    ],
    [Number.NaN, 0.01, 0.5, 0.5, 10.01, 10.01, 5.1, 9.99, 0.01, 7.99, 3, 7],
  );
});

test("an outage includes the backoff before the retry that succeeds, but not a periodic client's usual pause", () => {
  const outage = (step: number, failures: number[], success: number) =>
    run((script) => {
      script.every(step, 1, 10.5, (at) => script.call(at, 0.01));
      for (const at of failures) script.call(at, 0.01, "unserved");
      script.call(success, 0.01);
    }).seconds("cut.call-outage");
  deepEqual(
    {
      doubling: outage(0.1, [11, 12, 14, 18], 26),
      beyondTenSeconds: outage(0.1, [11, 13, 17, 25], 41),
      constant: outage(0.1, [11, 14, 17], 20),
      periodic: outage(3, [13, 16], 19),
      givenUp: outage(0.1, [11, 12, 13], 21),
    },
    { doubling: 15.01, beyondTenSeconds: 30.01, constant: 9.01, periodic: 3.01, givenUp: 2.01 },
  );
});

test("a wait belongs to the fault in full, and to the time before and after it only in part", () => {
  const { seconds, value } = run((script) => script.call(1, 0.001).call(9.9, 25.1, "timeout"));
  const outages = ["steady", "cut", "after-cut", "healthy", "run"].map((where) => seconds(`${where}.call-outage`));
  deepEqual(outages, [0.1, 25, 5, 0.1, 25.1]);
  deepEqual([value("steady.call-errors"), value("cut.call-errors")], [0, 1]);
});

test("a time in which an instance had no connection meets only the limits that hold in the worst case", () => {
  const lost = (until: number) => (script: CallScript) =>
    script
      .every(1, 0.5, 60, (at) => script.call(at, 0.01, "answered", { instance: 1 }))
      .at(11, (_, connection) => connection.ended("other"))
      .dial(11.01, "handshake")
      .at(until, (_, connection) => connection.reached("grpc"));
  const { threshold, symptoms, lines } = run(lost(25));
  for (const text of ["call-errors < 1%", "call-outage < 14s", "call-rate > 0.5/s", "call-max < 1s"]) {
    match(threshold(`cut.${text}`), /^inconclusive: .*w-n1 could not be seen for 14.0 s, since it had no connection/);
    match(threshold(`steady.${text}`), /^met/);
    match(run(lost(11.1)).threshold(`cut.${text}`), /^met/);
  }
  for (const text of ["call-outage < 15s", "call-max < 15s"]) match(threshold(`cut.${text}`), /^met/);
  match(threshold("cut.call-rate > 5/s"), /^missed/);
  deepEqual(symptoms(), ["cut w-n1 unconnected"]);
  deepEqual(lines(), [
    "calls: w-n1 had no connection for 14.0 s during cut, which only the rate of calls shows (w.cut.call-rate)",
  ]);
});

test("an instance that has closed its connections, or dials for each call, is idle and not unseen", () => {
  const { threshold } = run((script) =>
    script
      .at(1, (_, connection) => connection.ended("instance"))
      .dial(11, "http")
      .call(11, 0.01)
      .at(11.1, (_, connection) => connection.ended("other")),
  );
  match(threshold("run.call-outage < 1s"), /^met/);
});

/** w-n1 dials n2 once a second during the fault, and is refused. It gets through when the fault has healed. */
function refusedByN2(script: CallScript): CallScript {
  return script
    .every(1, 10, 30, (at) => script.at(at, (meter) => meter.connect("n2").ended("other")))
    .at(30, (meter) => meter.connect("n2").reached("grpc"));
}

/** Ten calls a second, of which those during the fault reach the gateway only if `arrives`. */
function thinning(script: CallScript, arrives: (i: number) => boolean): CallScript {
  let i = 0;
  return script.every(0.1, 0.05, 62, (at) => (at < 10 || at > 30 || arrives(i++)) && script.call(at, 0.004));
}

test("steady calls that thin out while a connection is refused are stated, and leave errors and latencies undecided", () => {
  const { threshold, lines } = run((script) => thinning(refusedByN2(script), (i) => i % 3 > 0));
  for (const text of ["call-errors < 1%", "call-timeouts < 1%", "call-p50 < 1s", "call-max < 1s"]) {
    for (const where of ["cut", "run"])
      match(
        threshold(`${where}.${text}`),
        /^inconclusive: .*may have failed inside w-n1, which completed about 6\d fewer/,
      );
    for (const where of ["steady", "after-cut"]) match(threshold(`${where}.${text}`), /^met/);
  }
  match(threshold("cut.call-outage < 1s"), /^met/, "the calls that arrived leave no room for a longer outage");
  const stopped = run((script) => thinning(refusedByN2(script), () => false));
  match(stopped.threshold("cut.call-outage < 19s"), /^inconclusive: .*so the outage may have lasted 19.\d s/);
  match(stopped.threshold("cut.call-outage < 21s"), /^met/);
  const forGood = run((script) => refusedByN2(script).every(0.1, 0.05, 10, (at) => script.call(at, 0.004)));
  match(forGood.threshold("run.call-outage < 5m"), /^inconclusive: .*may have failed inside w-n1/);
  match(threshold("cut.call-rate > 5/s"), /^met/);
  match(threshold("cut.call-rate > 9/s"), /^missed/);
  match(
    lines().join(),
    /^calls: w-n1 completed about 6\d calls fewer than usual in 19.\d s during cut, while a connection/,
  );
  const moved = run((script) => thinning(refusedByN2(script), () => true));
  deepEqual([moved.threshold("run.call-errors < 1%").slice(0, 3), moved.lines()], ["met", []]);
});

test("an instance that has given up its hold, or waits for a lock, is rightly idle", () => {
  const silentSeconds = (...records: object[]): number => {
    const own = records.map((record) => ({ app: "w", instance: "w-n1", ...record }));
    const { samples } = run((script) => thinning(refusedByN2(script), () => false), {
      records: [...own, { app: "w", kind: "ended", atNs: ns(62) }],
    });
    const [{ silence }] = samples.applications[0].intervals.find(({ name }) => name === "run").instances;
    return Math.round((silence?.ns ?? 0) / 1e9);
  };
  const hold = (until: number) => [
    { kind: "acquired", atNs: 0 },
    { kind: "released", atNs: ns(until) },
  ];
  const watch = { kind: "watch-opened", atNs: ns(10.1), watch: 1, key: "lock/1", rangeEnd: "" };
  deepEqual(
    [[], hold(10.2), hold(15), hold(1), [{ kind: "asked", atNs: ns(10), key: "lock/2" }, watch], [watch]].map(
      (records) => silentSeconds(...records),
    ),
    [20, 0, 5, 20, 0, 20],
  );
});

test("a client that replaces its connection only for its next call has missed none", () => {
  const lazy = (next: number) =>
    run((script) =>
      script
        .every(2, 0.5, 11, (at) => script.call(at, 0.01))
        .at(11, (_, connection) => connection.ended("other"))
        .dial(next - 0.01, "grpc")
        .every(2, next, 62, (at) => script.call(at, 0.01)),
    ).threshold("cut.call-errors < 1%");
  match(lazy(12.5), /^met/);
  match(lazy(14.5), /^inconclusive: .*had no connection/);
});

test("a blackhole on an instance and the silence after it hide its calls, as does an unreadable protocol", () => {
  const hole = { injected: { members: ["w-n2"], consequence: {} }, healed: { silenceNs: ns(20) } };
  const calling = (script: CallScript) => script.call(1, 0.01).call(11, 0.01);
  const { threshold } = run(calling, hole);
  match(
    threshold("cut.call-errors < 1%"),
    /^inconclusive: .*w-n2 could not be seen for 20.0 s, since it had its packets/,
  );
  match(threshold("after-cut.call-outage < 1s"), /^inconclusive/);
  match(threshold("steady.call-outage < 1s"), /^met/);
  match(run(calling, { healed: hole.healed }).threshold("cut.call-outage < 1s"), /^met/);
  const hidden = run((script) => script.at(50, (_, connection) => connection.hidesCalls("the v2 API")));
  match(hidden.threshold("steady.call-outage < 1s"), /^inconclusive: .*since it used the v2 API/);
});

test("no threshold is missed for the lack of calls that the gateway could not read", () => {
  const { threshold } = run((script) => script.at(1, (_, connection) => connection.hidesCalls("JSON over HTTP/2")));
  match(threshold("run.call-rate > 1/s"), /^inconclusive: .*w-n1 could not be seen .*since it used JSON over HTTP/);
  match(run(() => undefined).threshold("run.call-rate > 1/s"), /^missed/);
});

test("the advice for unseen calls speaks of connections only if those were the cause", () => {
  const adviceFor = (hide: (meter, connection) => void): string =>
    thresholdEvidence(run((script) => script.at(11, hide)).decide("run.call-outage < 1s")).advice;
  match(
    adviceFor((_, connection) => connection.ended("other")),
    /every instance was connected/,
  );
  match(
    adviceFor((_, connection) => connection.hidesCalls("the v2 API")),
    /use gRPC/,
  );
});

test("what the fault implies and what a healthy failover shows are no symptoms", () => {
  const failing = (from: number, to: number) => (script: CallScript) =>
    script.every(0.1, from, to, (at) => script.call(at, 0.05, "unserved"));
  deepEqual(run(failing(10, 30)).symptoms(), ["cut w-n1 errors", "cut w-n1 outage"]);
  deepEqual(run(failing(10, 32), { injected: { members: ["w-n1"], consequence: {} } }).symptoms(), []);
  deepEqual(run(failing(10, 32), { injected: { consequence: { members: ["n1", "n2"] } } }).symptoms(), []);
  equal(run(failing(10, 30), { injected: { members: ["w-n2"], consequence: {} } }).symptoms().length, 2);
  const election = { events: [{ atNs: ns(12), kind: "leader", member: "n3", term: 3 }] } as const;
  deepEqual(run((script) => failing(10, 12.5)(script).call(10, 4, "timeout"), election).symptoms(), []);
});

test("calls that wait for a lost leader long after its successor is known are stated", () => {
  const election = { events: [{ atNs: ns(11.9), kind: "leader", member: "n3", term: 3 }] } as const;
  const { lines, threshold, samples } = run((script) => script.call(10, 7, "timeout").call(25, 0.01), election);
  deepEqual(lines(), [
    "calls: w-n1 had no successful call for 7.00 s during cut (w.cut.call-outage); " +
      "1 of 2 calls of w (50.0 %, counting retries; 50.0 % on w-n1) failed: it timed out (w.cut.call-errors)",
  ]);
  match(threshold("cut.call-max < 8s"), /^met: 7.00 s/, "the store's timeout is a response");
  deepEqual(samples.applications[0].periods[0].failures, [{ startNs: ns(17), endNs: ns(17.25), count: 1 }]);
  const echoed = run((script) => script.call(10, 7, "timeout", { timeoutMs: 7000 }).call(25, 0.01));
  match(echoed.threshold("cut.call-max < 8s"), /^inconclusive/, "the call's own deadline cut it short");
});

function viewsWith(lags: readonly (readonly [number, number, true?])[], changes = [0, 60], isComplete = true) {
  const waits = lags.map(([start, end, isUnended]) => ({ startNs: ns(start), endNs: ns(end), isUnended }));
  const instances = new Map([
    ["w-n1", { lags: [], isComplete: true }],
    ["w-n2", { lags: waits, isComplete }],
  ]);
  return run(() => undefined, { views: { changes: [{ startNs: ns(changes[0]), endNs: ns(changes[1]) }], instances } });
}

test("a view's lag counts during faults, and one that never ends meets no limit", () => {
  const silent = viewsWith([[10.2, 30.5]]);
  deepEqual(
    ["steady", "cut", "after-cut"].map((where) => silent.seconds(`${where}.view-lag`)),
    [0, 20.3, 0.5],
  );
  deepEqual(silent.symptoms(), ["cut w-n2 lag"]);
  const dead = viewsWith([[29, 62, true]]);
  match(dead.threshold("cut.view-lag < 5s"), /^missed: 33.0 s/);
  match(dead.threshold("cut.view-lag < 50s"), /^inconclusive: .*w-n2 had not caught up by the end/);
  match(viewsWith([], [0, 5]).threshold("cut.view-lag < 5s"), /^inconclusive: no key under `view.prefix` changed/);
  match(viewsWith([], [0, 60], false).threshold("cut.view-lag < 5s"), /^inconclusive: .*only part of the run/);
});

slowTest("calls that are counted while the run goes on give the same metrics, and the samples do not grow", () => {
  const busy = (count: number) => {
    const step = 60 / count;
    return run((script) =>
      script.every(step, step / 4, 60, (at) => script.call(at, step / 2, at > 10 && at < 20 ? "unserved" : "answered")),
    );
  };
  const [few, many] = [busy(600), busy(1.5 * HELD_MAX)];
  deepEqual(
    [many.value("steady.call-errors"), many.value("cut.call-errors"), many.seconds("cut.call-outage")],
    [0, 0.5, 10],
  );
  const [small, large] = [few, many].map(({ samples }) => JSON.stringify(samples.applications).length);
  ok(large < 1.1 * small, `${large} and ${small} characters`);
});

test("the result names who had a symptom, how large it was, the fault and the metric", () => {
  deepEqual(run(roundRobin).lines(), [
    "calls: 60 of 200 calls of w (30.0 %, counting retries; 30.0 % on w-n1) failed during cut: all timed out (w.cut.call-errors)",
  ]);
  deepEqual(run((script) => script.call(10.5, 19.6)).lines(), [
    "calls: w-n1 had no successful call for 19.6 s during cut (w.cut.call-outage)",
  ]);
  deepEqual(viewsWith([[10.2, 30.5]]).lines(), [
    "view: w-n2 lagged behind the store by 20.3 s, starting during cut (w.cut.view-lag)",
  ]);
  match(
    viewsWith([[11, 62, true]])
      .lines()
      .join(),
    /by 51.0 s, starting during cut, until the run ended/,
  );
  deepEqual(run((script) => script.call(10.5, 2)).lines(), []);
});

function failingOn(script: CallScript, instance: number): CallScript {
  return script.every(0.1, 10.05, 30, (at) => script.call(at, 0.04, "unserved", { instance }));
}

test("all symptoms of an application share one line, the gravest first", () => {
  deepEqual(run((script) => failingOn(script, 0), session()).lines(), [
    "leases: w-n1 lost 1 lease during cut despite keepalives (w.cut.lost-holds); " +
      "w-n1 had no successful call for 19.9 s (w.cut.call-outage); " +
      "200 of 200 calls of w (100 %, counting retries; 100 % on w-n1) failed: all could not be served (w.cut.call-errors)",
  ]);
});

test("errors get a line even if a fault or a failover explains them, with the commonest first", () => {
  const message = "etcdserver: leader changed";
  const twice = (script: CallScript) =>
    script.every(1, 0.5, 60, (at) => script.call(at, 0.01, at > 10 && at < 12 ? "unserved" : "answered", { message }));
  deepEqual(run(twice).lines(), [
    'calls: 2 of 20 calls of w (10.0 %, counting retries; 10.0 % on w-n1) failed during cut: both got "etcdserver: leader changed" (w.cut.call-errors)',
  ]);
  const injected = { members: ["w-n2"], consequence: {} };
  const { lines, value } = run((script) => roundRobin(failingOn(script, 1)), { injected });
  deepEqual(lines(), [
    "calls: 260 of 400 calls of w (65.0 %, counting retries; 100 % on w-n2) failed during cut: 200 could not be served, 60 timed out (w.cut.call-errors)",
  ]);
  equal(value("cut.call-errors"), 0.65);
});

test("the errors that no fault explains lead the line, which counts the others", () => {
  const later = (script: CallScript) =>
    failingOn(script, 0).every(0.2, 45, 46, (at) => script.call(at, 0.01, "disconnected").call(at + 0.1, 0.01));
  match(
    run(later, { injected: { members: ["w-n1"], consequence: {} } })
      .lines()
      .join(),
    /5 of 10 calls of w .* failed after cut, and 200 more during cut: 200 could not be served, 5 lost the connection \(w.after-cut.call-errors\)$/,
  );
});

test("a view that outlasts the heal by more than a failover gets a line, even in TCP's silence", () => {
  const lagging = (until: number, events: readonly object[] = []) => {
    const instances = new Map([["w-n2", { lags: [{ startNs: ns(10.2), endNs: ns(until) }], isComplete: true }]]);
    const views = { changes: [{ startNs: 0, endNs: ns(60) }], instances };
    const injected = { members: ["w-n2"], consequence: {} };
    return run(() => undefined, { views, injected, healed: { silenceNs: ns(20) }, events });
  };
  deepEqual(lagging(42.4).lines(), [
    "view: w-n2 still lagged behind the store 12.4 s after cut healed, by 32.2 s (w.after-cut.view-lag)",
  ]);
  equal(lagging(42.4).seconds("after-cut.view-lag"), 12.4);
  deepEqual(lagging(34).lines(), []);
  const further = (instance: string) => [
    { atNs: ns(33), kind: "fault-injected", fault: "b", description: "", members: [instance], consequence: {} },
    { atNs: ns(41), kind: "fault-healed", fault: "b" },
  ];
  deepEqual(lagging(42.4, further("w-n2")).lines(), []);
  match(lagging(42.4, further("w-n1")).lines().join(), /still lagged/, "a fault on another instance");
});

test("a delay cuts an instance off only if a round trip takes an election timeout", () => {
  const injected = { members: ["w-n1"], consequence: {}, onlyDelays: true };
  const symptoms = (delay: string) =>
    run((script) => failingOn(script, 0), {
      injected,
      fault: { latency: { app: "w", member: "n1", delay } },
    }).symptoms();
  deepEqual([symptoms("499ms"), symptoms("500ms")], [["cut w-n1 errors", "cut w-n1 outage"], []]);
});

test("calls that hang beside others that succeed are stated, unless a failover explains them", () => {
  const hanging = (seconds: number) => (script: CallScript) =>
    script.every(0.1, 0.05, 60, (at) => script.call(at, 0.004)).call(10.5, seconds);
  const { lines, threshold } = run(hanging(19.4));
  deepEqual(lines(), ["calls: w-n1 had calls that waited for up to 19.4 s during cut (w.cut.call-max)"]);
  match(threshold("cut.call-max < 5s"), /^missed: 19.4 s/);
  match(run((script) => roundRobin(script.call(10.5, 19.4))).lines()[0], /waited for up to 19.4 s .*; 60 of 201 calls/);
  deepEqual(run(hanging(4)).lines(), []);
  const election = { events: [{ atNs: ns(14), kind: "leader", member: "n3", term: 3 }] } as const;
  deepEqual(run(hanging(6), election).lines(), []);
  match(run(hanging(7), election).lines().join(), /waited for up to 7.00 s/);
});

/** w-n1 has a lease of 5 s, which is last renewed at 9 s and expires at 14 s. A keepalive at 13 s gets no response. */
function session(ending: object = {}, ...others: object[]): Options {
  const lease = { lease: "a", ttlMs: 5000 };
  const times = { atNs: ns(14.2), earliestNs: ns(14), renewedNs: ns(9), keepaliveNs: ns(13) };
  const records = [
    { atNs: 0, kind: "tapped" },
    { atNs: ns(1), kind: "lease-granted", ...lease },
    ...others,
    { kind: "lease-ended", by: "expiry", ...lease, ...times, ...ending },
  ];
  return { records: records.map((record) => ({ app: "w", instance: "w-n1", ...record })) };
}

const IDLE = (): void => undefined;
const ANSWERED = { keepaliveNs: ns(8.99) };

test("a lease that an instance without `leads` could not keep alive is stated, and a threshold can limit that", () => {
  const lost = run(IDLE, session());
  deepEqual(lost.lines(), ["leases: w-n1 lost 1 lease during cut despite keepalives (w.cut.lost-holds)"]);
  match(lost.threshold("cut.lost-holds < 1"), /^missed/);
  match(lost.threshold("steady.lost-holds < 1"), /^met/);
  const unconnected = (script: CallScript) => script.at(10, (_, connection) => connection.ended("other"));
  equal(run(unconnected, session(ANSWERED)).value("cut.lost-holds"), 1);
  equal(run(IDLE, session({ ...ANSWERED, by: "unknown", earliestNs: ns(11) })).value("cut.lost-holds"), 1);
  for (const options of [{}, session({}, { atNs: ns(2), kind: "unobserved", reason: "r" })])
    match(run(IDLE, options).threshold("run.lost-holds < 1"), /^inconclusive: it needs a hold or/);
});

test("a lease that was let go or revoked is not lost, and a loss that the fault implies is not stated", () => {
  const outcome = (options: Options) => {
    const { value, lines } = run(IDLE, options);
    return [value("run.lost-holds"), ...lines()];
  };
  const killed = session({}, { atNs: ns(13.5), kind: "exited", planned: true });
  const ended = [ANSWERED, { keepaliveNs: undefined }, { by: "owner" }, { by: "fault" }].map((one) => session(one));
  for (const options of [killed, ...ended]) deepEqual(outcome(options), [0]);
  const own = { injected: { members: ["w-n1"], consequence: {} } };
  deepEqual(outcome({ ...session(), ...own }), [1]);
  deepEqual(outcome({ ...session(ANSWERED, { atNs: ns(10), kind: "paused" }), ...own }), [1]);
  deepEqual(outcome({ ...session(), injected: { consequence: { members: ["n1", "n2"] } } }), [1]);
});

test("the table has each interval, marks lower bounds, and leaves out what an application lacks", () => {
  const [calls] = appTables(run(roundRobin).samples);
  deepEqual(
    calls.columns.map(({ title }) => title),
    ["ok/s", "errors", "timeouts", "outage", "p50", "max"],
  );
  deepEqual(
    calls.rows.map(([interval]) => interval),
    ["steady", "cut", "after-cut", "run"],
  );
  deepEqual(calls.rows[1], ["cut", "7/s", "30 %", "30 %", "200 ms", "4.01 ms", "≥1.99 s"]);
  deepEqual(appTables(viewsWith([[10.2, 30.5]]).samples)[0].rows[1], ["cut", "20.3 s"]);
  deepEqual(appTables(run(() => undefined).samples), []);
});
