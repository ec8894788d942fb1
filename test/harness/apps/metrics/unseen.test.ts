/** The outages of calls that need a leader, and the times in which calls wait or fail inside a client. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import type { ConnectionObserver } from "../../../../src/harness/apps/model/calls.ts";
import { type CallScript, ns } from "./script.ts";
import { run } from "./scripted-run.ts";

type Write = (script: CallScript) => unknown;

const LOCAL = { role: "local" };
const runTest = (write: Write, options = {}) => run(write, { isOfTest: true, ...options });
const verdicts = ({ decide }: ReturnType<typeof run>, ...texts: string[]): string =>
  texts.map((text) => decide(text).verdict).join(" ");

/** The longest outage that the unseen time allows, in seconds. Null without unseen time, or without a bound. */
function worstOutage({ samples }: ReturnType<typeof run>): number | null {
  const [{ atWorst }] = samples.applications[0].intervals.find(({ name }) => name === "run").instances;
  return atWorst === undefined ? null : Number((atWorst.outageNs / 1e9).toFixed(1));
}

function reading(script: CallScript): CallScript {
  return script.every(0.1, 0.02, 60, (at) => script.call(at, 0.005, "answered", LOCAL));
}

/** The notices of a call that is held back from `from` until `to`, when it is sent or else fails. */
function hold(script: CallScript, from: number, to: number, end: "sent" | "failed" | "silent"): CallScript {
  const notice = (at: number, hasFailed: boolean) =>
    script.at(at, (_, connection) => connection.holdsCalls(Math.round((at - from) * 1000), hasFailed));
  script.every(0.25, from + 0.25, to, (at) => notice(at, false));
  if (end === "failed") notice(to, true);
  return end === "sent" ? script.call(to, 0.01) : script;
}

const lose = (script: CallScript, at: number) => script.at(at, (_, connection) => connection.ended("other"));
const refuse = (script: CallScript, at: number) => script.at(at, (meter) => meter.connect("n2").ended("other"));

test("a serializable read ends no outage while a call that needs a leader is unanswered or being retried", () => {
  const outage = (write: Write) => run((script) => write(reading(script))).seconds("run.call-outage");
  deepEqual(
    {
      unanswered: outage((script) => script.call(11, 8)),
      retried: outage((script) => script.every(2, 11, 25, (at) => script.call(at, 0.01, "unserved")).call(23.1, 0.01)),
      givenUp: outage((script) => script.call(11, 2, "timeout").call(40, 0.01)),
      failingRarely: outage((script) => script.call(11, 1, "timeout").call(23, 1, "timeout")),
      besideWrites: outage((script) => script.call(11, 8).every(1, 11.5, 20, (at) => script.call(at, 0.01))),
      besideReads: outage((script) => script.call(11, 8, "timeout", LOCAL)),
    },
    { unanswered: 8, retried: 12.11, givenUp: 2, failingRarely: 1, besideWrites: 1, besideReads: 0.1 },
  );
});

test("an outage of writes is one period, however many reads succeed in it", () => {
  const { samples } = run((script) =>
    script.call(11, 8).every(2, 12, 19, (at) => script.call(at, 0.01, "answered", LOCAL)),
  );
  deepEqual(samples.applications[0].periods[0].outages, [{ startNs: ns(11), endNs: ns(19) }]);
});

test("held-back calls are unseen time, which decides an outage or a longest call only in the worst case", () => {
  for (const evaluate of [run, runTest]) {
    const result = evaluate((script) => hold(reading(script).call(1, 0.01), 12, 20, "sent"));
    match(
      result.threshold("cut.call-outage < 7s"),
      /^inconclusive: .*w-n1 could not be seen for 8.0+ s, since it held them back .*the outage may have lasted 8/,
    );
    match(result.threshold("cut.call-max < 7s"), /^inconclusive: .*so a call may have waited 8/);
    equal(verdicts(result, "cut.call-outage < 9s", "cut.call-max < 9s", "steady.call-outage < 1s"), "met met met");
    equal(verdicts(result, "cut.call-outage < 1ms", "cut.call-p50 < 1s"), "missed inconclusive");
    match(result.lines().join(), /^calls: w-n1 held calls back for 8.00 s during cut/);
  }
});

test("held-back calls void a limit on errors only if one failed, none was sent, or they outlast a failover", () => {
  const errors = (write: Write) =>
    verdicts(
      run((script) => write(reading(script))),
      "cut.call-errors < 1%",
      "cut.call-timeouts < 1%",
    );
  equal(
    errors((script) => hold(script, 11, 15.9, "sent")),
    "met met",
  );
  const overtaking = (script: CallScript) => hold(script, 11, 12.1, "silent").call(11.999, 0.01);
  equal(errors(overtaking), "met met");
  for (const write of [
    (script) => hold(script, 11, 16.1, "sent"),
    (script) => hold(script, 11, 12, "silent"),
    (script) => hold(script, 11, 12, "silent").call(14, 0.01),
    (script) => hold(hold(script, 11, 11.2, "failed"), 11.2, 12, "sent"),
  ])
    equal(errors(write), "inconclusive inconclusive", String(write));
});

test("the worst case joins unseen times to each other and to seen waits, but not across a success or idle time", () => {
  const worst = (write: Write) => worstOutage(runTest((script) => write(script.call(1, 0.01))));
  const failing = (script: CallScript, ...times: number[]): CallScript =>
    times.reduce((all, at) => hold(all, at, at + 1, "failed"), script);
  deepEqual(
    {
      afterTimeout: worst((script) => hold(script.call(11, 2, "timeout"), 13, 15, "sent")),
      beforeSlowCall: worst((script) => hold(script, 11, 13, "silent").call(13, 3)),
      sparseFailures: worst((script) => failing(script, 11, 15, 19)),
      amongReads: worst((script) => failing(reading(script), 11, 15, 19)),
      farApart: worst((script) => failing(script, 11, 23)),
      withSuccess: worst((script) => failing(script, 11, 15).call(13.5, 0.01)),
      idleThenSent: worst((script) => hold(failing(script, 11), 17, 19, "sent")),
      manyFailovers: worst((script) => script.every(3, 11, 50, (at) => hold(script, at, at + 1.5, "sent"))),
    },
    {
      afterTimeout: 4,
      beforeSlowCall: 5,
      sparseFailures: 9,
      amongReads: 9,
      farApart: 1,
      withSuccess: 1,
      idleThenSent: 2,
      manyFailovers: 1.5,
    },
  );
});

test("a run of a release that stored no worst case meets no limit in its unseen time", () => {
  const result = run((script) => hold(script, 11, 12, "sent"));
  for (const { instances } of result.samples.applications[0].intervals) for (const one of instances) delete one.atWorst;
  equal(verdicts(result, "cut.call-outage < 5m", "cut.call-max < 5m"), "inconclusive inconclusive");
});

test("an interval whose calls were all held back has a worst case too", () => {
  const result = runTest((script) => hold(script.call(1, 0.01), 11, 15, "failed"));
  equal(
    verdicts(result, "cut.call-outage < 3s", "cut.call-outage < 5s", "cut.call-errors < 1%"),
    "inconclusive met inconclusive",
  );
});

test("an application that fails at the end has not recovered, whereas a test has made its last call", () => {
  const atEnd: Write[] = [
    (script) => hold(script, 55, 61.9, "failed"),
    (script) => script.every(1, 55.9, 62, (at) => script.call(at, 0.01, "unserved")),
  ];
  for (const write of atEnd) {
    equal(verdicts(run(write), "run.call-outage < 20s"), "inconclusive");
    equal(verdicts(runTest(write), "run.call-outage < 20s"), "met");
  }
  match(runTest((script) => script.call(55, 0, null)).threshold("run.call-outage < 20s"), /had not recovered/);
});

test("a test that stops calling, and loses a connection without dialing again, is idle", () => {
  const write = (script: CallScript) =>
    lose(script, 10.1)
      .every(0.02, 1, 10, (at) => script.call(at, 0.005))
      .dial(20, "grpc")
      .call(20.01, 0.01);
  const limits = ["run.call-outage < 1s", "run.call-errors < 1%"];
  equal(verdicts(runTest(write), ...limits), "met met");
  equal(verdicts(run(write), ...limits), "inconclusive inconclusive");
});

test("a test's client is unseen from a refused dial until the next is due, unless it has another connection", () => {
  const refused = (times: number[], dialAt: number) =>
    runTest((script) => {
      for (const at of times) refuse(script, at);
      lose(script.call(1, 0.01), 10)
        .dial(dialAt, "grpc")
        .call(dialAt + 0.01, 0.01);
    });
  deepEqual(
    {
      once: worstOutage(refused([12], 40)),
      backingOff: worstOutage(refused([12, 13, 15, 19], 25)),
      givenUp: worstOutage(refused([12, 13, 15, 19], 40)),
      twice: worstOutage(refused([12, 40], 55)),
      movedOn: worstOutage(refused([12], 12.1)),
      withAnother: worstOutage(runTest((script) => refuse(script, 12).call(20, 0.01))),
    },
    { once: 3, backingOff: 13, givenUp: 13.4, twice: 3, movedOn: null, withAnother: null },
  );
  equal(verdicts(refused([12], 12.5), "run.call-errors < 1%"), "inconclusive");
  // Three members are dialed close together, so the pause since the last refusal says little about the backoff.
  const rounds = [12, 12.5, 13.5, 16.5, 19.5, 22.5].flatMap((at) => [at, at + 0.1, at + 0.2]);
  equal(verdicts(refused(rounds, 50), "run.call-max < 13.5s", "run.call-max < 15s"), "inconclusive met");
});

test("a test's call may wait for a dial that a member leaves unanswered, even beside another connection", () => {
  const dialing = (until: number, write: Write = () => undefined, timeoutMs: number | null = null) =>
    runTest((script) => {
      let second: ConnectionObserver;
      script.at(12, (meter) => {
        second = meter.connect("n2");
        second.reached("handshake");
      });
      write(script.call(1, 0.01).at(until, () => second.reached("grpc")));
      script.at(until + 0.01, () => second.beginCall(timeoutMs)("answered"));
    });
  const limits = ["run.call-outage < 7s", "run.call-max < 7s", "run.call-errors < 1%"];
  equal(verdicts(dialing(20), ...limits), "inconclusive inconclusive inconclusive");
  equal(verdicts(dialing(13, undefined, 5000), ...limits), "met met met");
  equal(verdicts(dialing(13, undefined, 500), ...limits), "met met inconclusive");
  const others = (script: CallScript) => script.every(1, 12.1, 20, (at) => script.call(at, 0.01));
  equal(verdicts(dialing(20, others), ...limits), "met inconclusive inconclusive");
  const probing = (script: CallScript) => script.call(2, 0.01, "answered", { role: "leader-probe" });
  equal(verdicts(dialing(20, probing), ...limits), "met met met");
  const inBackground = runTest((script) =>
    script.at(12, (meter) => meter.connect("n2").reached("handshake")).call(12.01, 0.01),
  );
  equal(verdicts(inBackground, ...limits), "met met met");
});

test("a client that announces its held calls hides no errors in a first dial that a frozen member leaves open", () => {
  const connecting = (role: string) =>
    runTest((script) => {
      let frozen: ConnectionObserver;
      lose(script, 10).at(12, (meter) => {
        frozen = meter.connect("n2");
        frozen.reached("handshake");
      });
      script.dial(12.01, "grpc").call(12.02, 0.01, "answered", { role }).call(12.3, 0.01);
      script.at(16, () => frozen.reached("grpc")).at(16.1, () => frozen.beginCall(null)("answered"));
    });
  const limits = ["run.call-errors < 1%", "run.call-outage < 200ms", "run.call-outage < 1s"];
  equal(verdicts(connecting("leader-probe"), ...limits), "met inconclusive met");
  equal(verdicts(connecting("probe"), "run.call-errors < 1%"), "inconclusive");
});

test("a test's client that only watches has no unseen calls, but one that never connected has no worst case", () => {
  const records = [{ app: "w", instance: "w-n1", kind: "watch-opened", atNs: 0, watch: 1, key: "k", rangeEnd: "" }];
  const write = (script: CallScript) =>
    lose(script, 10)
      .every(1, 11, 30, (at) => refuse(script, at))
      .call(20, 0.01, "answered", { instance: 1 });
  const limits = ["run.call-outage < 1s", "run.call-errors < 1%"];
  equal(verdicts(runTest(write, { records }), ...limits), "met met");
  equal(verdicts(runTest(write), ...limits), "inconclusive inconclusive");
  const calling = runTest((script) => write(script.call(1, 0.01)), { records });
  equal(verdicts(calling, ...limits), "inconclusive inconclusive");
  const unconnected = runTest((script) => script.call(1, 0.01).at(2, (meter) => (meter.hasConnected = false), 1));
  match(unconnected.threshold("run.call-outage < 5m"), /^inconclusive: .*w-n2 .*never connected/);
});
