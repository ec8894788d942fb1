/** The checks of applications, from scripted output through the recorder to the verdict. */

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { isSteppingDown } from "../../../../src/harness/apps/checks/holders.ts";
import { failoversOf } from "../../../../src/harness/apps/metrics/locks.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { checkSome } from "../../checks/check-one.ts";
import { exit, fault, LEADS, outcomes, PAUSED, RESUMED, recorded, resultOf, revoked, type Step } from "./scenario.ts";

const [exclusion, failover, fencing, view, exits, verify] = [
  "exclusion",
  "failover",
  "fencing",
  "view",
  "exits",
  "verify",
].map((name) => outcomes(`app-${name}`)) as [Outcome, Outcome, Outcome, Outcome, Outcome, Outcome];
type Outcome = ReturnType<typeof outcomes>;

const A: Step = [1, "a", "leading 1"];
const B: Step = [10, "b", "leading 2"];
const CUT = { events: fault(5, 30, "a") };
const down = (seconds: number, instance = "a"): Step => [seconds, instance, "down"];

test("under a fault, an overlap is nothing within the output delay, a warning within the time to step down, and then a violation", () => {
  deepEqual(
    [9, 10.5, 10.6, 12.5, 12.6].map((at) =>
      exclusion(
        [A, B, down(at)].sort((x, y) => x[0] - y[0]),
        CUT,
      ),
    ),
    ["valid", "valid", "warning", "warning", "two holders"],
  );
  equal(exclusion([A, B, down(15)], { leads: { stepDownMs: 5000 } }), "warning");
  equal(exclusion([A, B, down(10.6)], { leads: { stepDownMs: 0 } }), "two holders");
  const [finding] = resultOf("app-exclusion", [A, B]).findings;
  deepEqual(finding?.byMember, { a: 1 });
  const { steps = [], conflict } = finding?.counterexample ?? {};
  deepEqual(
    steps.map(({ actor, startNs, endNs }) => [actor, startNs, endNs]),
    [
      ["a", 1e9, 60e9],
      ["b", 10e9, 60e9],
    ],
  );
  deepEqual([conflict?.wrong, conflict?.against, finding?.atNs], [0, 1, 12.5e9]);
});

test("a frozen instance is not acting, has time to step down when it resumes, and an exit ends a hold", () => {
  const frozen: Step[] = [A, [5, "a", PAUSED], B];
  equal(exclusion(frozen), "valid");
  equal(exclusion([...frozen, [30, "a", RESUMED], down(32)], CUT), "warning");
  equal(exclusion([...frozen, [30, "a", RESUMED], down(33)], CUT), "two holders");
  equal(exclusion([A, [9, "a", exit(1)], [9.5, "a", { kind: "started" }], B]), "valid");
});

test("after a revocation the holder has one TTL, but neither another's revocation nor a later one excuses it", () => {
  equal(exclusion([A, [9.9, "a", revoked(20)], B, down(30)]), "warning");
  equal(exclusion([A, [9.9, "a", revoked(20)], B, down(31)]), "two holders");
  equal(exclusion([A, [9.9, "a", revoked(20)], B, down(20)], { leads: { stepDownMs: 3000 } }), "two holders");
  equal(exclusion([A, [9.9, "c", revoked(20)], B, down(20)]), "two holders");
  equal(exclusion([A, B, [15, "a", revoked(20)], down(20)]), "two holders");
});

test("an overlap that outlasts the run within the time to step down is waited for, and is no pass", () => {
  const steps: Step[] = [A, [9.9, "a", revoked(100)], B];
  equal(exclusion(steps), "unknown");
  const waitsAt = (seconds: number, ...more: Step[]): boolean =>
    isSteppingDown(LEADS, recorded([...steps, ...more]).records.slice(0, -1), seconds * 1e9);
  deepEqual([waitsAt(110), waitsAt(111), waitsAt(30, down(20))], [true, false, false]);
});

test("an overlap that only a stall of the host makes too long is inconclusive", () => {
  equal(exclusion([A, B, down(14)], { stalled: [11, 13] }), "unknown");
  equal(resultOf("app-exclusion", [A, B, down(14)], { stalled: [11, 13] }).cause, "host-stall");
  equal(exclusion([A, B, down(20)], { stalled: [11, 13] }), "two holders");
});

test("a flood of other lines changes nothing, but dropped output is neither a pass nor a violation", () => {
  const flood: Step = [5, "a", "noise\n".repeat(1000)];
  equal(exclusion([A, flood, down(5), B]), "valid");
  equal(exclusion([A, flood, B]), "two holders");
  ok(recorded([A, flood]).records.length < 60);
  for (const check of [exclusion, failover, fencing]) {
    equal(check([A, flood, down(5), B], { limits: { bytesPerSecond: 1000 } }), "unknown");
    equal(check([A, [5, "a", "down ".repeat(10)], B], { limits: { lineBytes: 20 } }), "unknown");
    equal(check([A, down(5), B], { limits: { transitions: 1 } }), "unknown");
    equal(check([[1, "a", "elected"]]), "unknown");
  }
  equal(exclusion([A, [5, "c", flood[2]], B], { limits: { bytesPerSecond: 1000 } }), "two holders");
});

test("records without their end are inconclusive", () => {
  const apps = recorded([A]);
  equal(checkSome(["app-exclusion"], {}, { apps: { ...apps, records: apps.records.slice(0, -1) } }).verdict, "unknown");
});

test("only the time without a fault counts against the limit of a failover", () => {
  const crash: Step = [5, "a", exit(1)];
  const next = (seconds: number): Step[] => [A, crash, [seconds, "b", "leading 2"]];
  deepEqual([failover(next(15)), failover(next(16))], ["valid", "no holder"]);
  const events = fault(4, 30, "a");
  deepEqual([failover(next(40), { events }), failover(next(41), { events })], ["valid", "no holder"]);
  equal(failover([A, crash]), "no holder");
  equal(failover([A, down(55)]), "unknown");
  equal(failover([[40, "a", "leading 1"]]), "warning");
  const gone = [..."abc"].map((instance): Step => [5, instance, exit(1)]);
  equal(failover([A, ...gone], { app: { restart: "never" } }), "unknown");
  equal(failover([A, ...gone], { app: { restart: "never" }, events: fault(30, 35, "n1") }), "unknown");
  equal(failover([A, ...gone]), "no holder");
});

test("a failover lasts from the fault that cost the holder its hold", () => {
  const seconds = (steps: Step[], events: RunEvent[]): number[] =>
    failoversOf(recorded(steps).records, events).map((ns) => ns / 1e9);
  deepEqual(seconds([A, down(9), B], [...fault(2, 3, "a"), ...fault(6, 20, "a"), ...fault(7, 20, "c")]), [4]);
  deepEqual(seconds([A, down(9), B], fault(2, 3, "a")), [1]);
  deepEqual(seconds([A, [6, "a", PAUSED], B], fault(6, 20, "a")), [4]);
  deepEqual(seconds([A, [2, "a", "leading 1"]], []), []);
});

test("tokens must grow, unless the lower one is a late announcement that is withdrawn in time", () => {
  const then = (line: string, ...more: Step[]): Step[] => [A, down(9), B, down(19, "b"), [20, "c", line], ...more];
  equal(fencing(then("leading 10")), "valid");
  equal(fencing(then("leading 0")), "token regression");
  equal(fencing(then("leading 0", down(22, "c")), { events: fault(5, 20, "c") }), "warning");
  equal(fencing(then("leading 0", down(22, "c"))), "unknown");
  equal(fencing(then("leading 2", down(20, "c"))), "reused token");
  equal(fencing(then("leading two")), "unknown");
  equal(fencing([A, down(2), [3, "a", "leading 1"]]), "valid");
  equal(fencing([[1, "a", "leading 9007199254740992"], down(2), [3, "b", "leading 9007199254740993"]]), "valid");
});

test("JSON lines match by field, and a token that JSON has rounded is not compared", () => {
  const leads = { from: { "log.msg": "^elected$" }, until: { msg: "lost" }, token: "rev" };
  const elected = (rev: string): string => `{"log":{"msg":"elected"},"rev":${rev}}`;
  const steps = (rev: string): Step[] => [
    [1, "a", elected("5")],
    [2, "a", "{lost"],
    [3, "b", elected(rev)],
  ];
  equal(exclusion(steps("6"), { leads }), "two holders");
  deepEqual(
    ["6", "4", "9007199254740993"].map((rev) => fencing(steps(rev), { leads })),
    ["valid", "token regression", "unknown"],
  );
});

test("an exit is expected with a listed code, and by default with 0 or after a fault on a candidate", () => {
  const events = fault(4, 6, "a");
  equal(
    exits([
      [5, "a", exit(0)],
      [5, "b", exit(null, true)],
    ]),
    "valid",
  );
  equal(exits([[5, "a", exit(1)]]), "unexpected exit");
  deepEqual(
    [3, 36, 37].map((at) => exits([[at, "a", exit(1)]], { events })),
    ["unexpected exit", "valid", "unexpected exit"],
  );
  equal(exits([[5, "a", exit(1)]], { events, app: { leads: undefined } }), "unexpected exit");
  equal(exits([[5, "a", exit(null)]], { events }), "unexpected exit");
  deepEqual(
    [0, 7].map((code) => exits([[5, "a", exit(code)]], { events, app: { exits: [7] } })),
    ["unexpected exit", "valid"],
  );
});

test("a job passes only if it has finished, and not before a fault began", () => {
  const job = { app: { count: 1, finishWithin: 1000 }, events: fault(4, 6, "n1") };
  deepEqual(
    [[[5, "w-n1", exit(0)]], [[3, "w-n1", exit(0)]], [[5, "w-n1", exit(null, true)]], []].map((steps) =>
      exits(steps as Step[], job),
    ),
    ["valid", "unknown", "unknown", "unknown"],
  );
});

test("verify passes only with 0, and a command that did not run is inconclusive", () => {
  const app = { count: 3, verify: ["true"] };
  const ran = (code: number | null): Step[] => [[50, "", { kind: "verified", startNs: 49e9, code, output: "" }]];
  deepEqual(
    [ran(0), ran(1), ran(127), ran(null), []].map((steps) => verify(steps, { app })),
    ["valid", "failed verification", "unknown", "unknown", "unknown"],
  );
});

test("a view fails on a key that stayed wrong, and is inconclusive on one that kept changing", () => {
  const app = { view: { prefix: "k", withinMs: 10_000 } };
  const same = { kind: "compared", startNs: 40e9, keys: 1, stale: 0, moving: 0, differences: [] };
  const stale = { ...same, stale: 1, differences: [{ key: "k", viewed: null, viewedNs: null, stored: "1" }] };
  const of = (record: object, scenario = {}): unknown =>
    view(
      [
        [50, "a", same],
        [50, "b", record],
      ],
      { app, ...scenario },
    );
  deepEqual(
    [of(same), of(stale), of({ ...same, moving: 1 }), of({ kind: "not-compared", reason: "" })],
    ["valid", "stale view", "unknown", "unknown"],
  );
  const { findings } = resultOf("app-view", [[50, "b", stale]], { app });
  match(findings[0].text, /^b had no "k", but the store had "k" = "1" for /);
  equal(of(stale, { stalled: [40, 46] }), "unknown");
  equal(view([], { app }), "unknown");
});

test("a fault on another application does not excuse a lag", () => {
  const lags = [{ key: "k", state: "behind", startNs: 5e9, endNs: 9e9 }];
  const app = { view: { prefix: "k", withinMs: 10_000, maxLagMs: 1000 } };
  const own = recorded([[50, "w-n1", { kind: "lag-measured", lags, isComplete: true }]], { app });
  const apps = { ...own, planned: own.planned.flatMap((first) => [first, { ...first, name: "x", view: undefined }]) };
  deepEqual(
    ["w-n1", "x-n1"].map(
      (name) => checkSome(["app-view"], { events: fault(4, 10, name) }, { apps }).checks[0]?.findingsTotal,
    ),
    [0, 1],
  );
});

test("the verdict names the application, unless the store failed", () => {
  const apps = recorded([A, B]);
  const own = checkSome(["app-exclusion"], {}, { apps });
  deepEqual(
    [own.exitCode, own.headline, own.checks[0]?.subject],
    [2, "The application failed: app-exclusion", "application"],
  );
  const crash = {
    atNs: 5e9,
    kind: "member-exited",
    member: "n1",
    code: 2,
    signal: null,
    planned: false,
    crashed: true,
  } as const;
  const store = checkSome(["app-exclusion"], { events: [crash] }, { apps });
  deepEqual(
    store.outcome.reasons.map(({ kind }) => kind),
    ["crash", "inconclusive"],
  );
  match(store.headline, /^The store failed\. n1 crashed/);
  const warned = checkSome(["app-exclusion"], CUT, { apps: recorded([A, B, down(11)]) });
  deepEqual([warned.exitCode, warned.outcome.notes[0]?.kind], [0, "warning"]);
});

test("an exit is quoted with the instance's last line, however much it has printed, or with none", () => {
  const lines = Array.from({ length: 200 }, (_, i): Step => [1, "a", `line ${i}`]);
  const steps: Step[] = [...lines, [1, "a", "panic: no disk"], [1, "a", ""], [1, "a", exit(2)]];
  match(resultOf("app-exits", steps).summary, /its last line was "panic: no disk"/);
  const flooded = resultOf("app-exits", steps, { limits: { bytesPerSecond: 1000 } });
  equal(flooded.verdict, "invalid");
  ok(!flooded.summary.includes("last line"), flooded.summary);
});
