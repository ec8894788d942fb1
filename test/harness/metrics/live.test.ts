/** Tests the view of a running load, and its rendering for Prometheus. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { readListenAddress } from "../../../src/commands/run/metrics-server.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { LiveMeter } from "../../../src/harness/metrics/live.ts";
import { CANCELLED_REASON, DEADLINE_REASON } from "../../../src/harness/model/history.ts";
import { OPERATIONS } from "../../../src/harness/model/operations.ts";
import { prometheusText } from "../../../src/harness/report/prometheus.ts";
import { errorsText } from "../../../src/harness/report/text/requests.ts";

function liveLoad(lateNs = 3e6) {
  const [operations, meter] = [new Operations(), new LiveMeter()];
  const put = (intendedNs: number, phase = "steady"): number =>
    operations.begin(
      0,
      operations.texts.members.code("n1"),
      operations.texts.phases.code(phase),
      0,
      intendedNs,
      intendedNs + lateNs,
      OPERATIONS.put,
    );
  const lines = (): readonly string[] =>
    prometheusText({ run: "r", plan: { name: "p", faults: [] }, meter }).split("\n");
  return { operations, meter, put, lines };
}

test("a request that was sent on time counts from its sending", () => {
  const { operations, meter, put } = liveLoad(1e6);
  operations.complete(put(0), 4e6, 2);
  meter.update(operations, 1e9);
  assert.equal(meter.recent.p50Ns, 3e6);
});

test("the progress line does not count a cancelled request as an error", () => {
  const { operations, meter, put } = liveLoad();
  for (const reason of [CANCELLED_REASON, DEADLINE_REASON]) operations.fail(put(0), 4e6, "unknown", reason);
  meter.update(operations, 1e9);
  assert.deepEqual([meter.errors, meter.timeouts], [1, 1]);
});

test("each request counts once, when it ends, and a late one from its scheduled start", () => {
  const { operations, meter, put, lines } = liveLoad();
  const [slow, quick, lost] = [put(0), put(0), put(0)];
  operations.complete(quick, 4e6, 2);
  meter.update(operations, 1e9);
  assert.deepEqual([meter.inFlight, meter.recent], [2, { p50Ns: 4e6, p99Ns: 4e6 }]);
  operations.fail(lost, 2e9, "unknown", "timeout");
  meter.update(operations, 2e9);
  assert.equal(meter.recent, null, "a second without a success has no latency");
  operations.complete(slow, 20e9, 3);
  meter.update(operations, 20e9);
  meter.update(operations, 21e9);
  const labels = 'class="put",member="n1",phase="steady"';
  for (const line of [
    `faultline_requests_total{${labels},outcome="ok"} 2`,
    `faultline_requests_total{${labels},outcome="unknown"} 1`,
    "faultline_requests_in_flight 0",
    `faultline_request_duration_seconds_bucket{${labels},le="0.002"} 0`,
    `faultline_request_duration_seconds_bucket{${labels},le="0.004"} 1`,
    `faultline_request_duration_seconds_bucket{${labels},le="16.384"} 1`,
    `faultline_request_duration_seconds_bucket{${labels},le="+Inf"} 2`,
    `faultline_request_duration_seconds_sum{${labels}} 20.004`,
  ])
    assert.ok(lines().includes(line), line);
});

test("a fault is active until it heals, and a phase's name cannot leave its label", () => {
  const { meter, lines } = liveLoad();
  meter.happened({ atNs: 0, kind: "phase-started", phase: 'a\\"} 1\nb' });
  for (const fault of ["one", "two"])
    meter.happened({ atNs: 0, kind: "fault-injected", fault, members: [], description: "" });
  meter.happened({ atNs: 1, kind: "fault-healed", fault: "one" });
  assert.deepEqual(
    lines().filter((line) => /^faultline_(phase|fault)/.test(line)),
    ['faultline_phase{phase="a\\\\\\"} 1\\nb"} 1', 'faultline_fault_active{fault="two"} 1'],
  );
});

test("the address for Prometheus is on loopback unless it names a host", () => {
  const hosts = ["9464", ":9464", "0.0.0.0:9464", "[::1]:9464"].map((text) => readListenAddress(text).host);
  assert.deepEqual(hosts, ["127.0.0.1", "127.0.0.1", "0.0.0.0", "::1"]);
  for (const text of ["", "65536", "localhost", "http://a:1", "::1"]) assert.throws(() => readListenAddress(text));
});

test("each phase has its own counters, and the checker's final reads are in none", () => {
  const { operations, meter, put, lines } = liveLoad();
  for (const phase of ["warm-up", "warm-up", "steady", "final"]) operations.complete(put(0, phase), 4e6, 2);
  meter.update(operations, 1e9);
  assert.deepEqual(
    lines().filter((line) => line.includes('outcome="ok"')),
    [
      'faultline_requests_total{class="put",member="n1",phase="warm-up",outcome="ok"} 2',
      'faultline_requests_total{class="put",member="n1",phase="steady",outcome="ok"} 1',
    ],
  );
});

test("timeouts are told from other errors, whatever their outcome", () => {
  const { operations, meter, put } = liveLoad();
  operations.fail(put(0), 2e9, "unknown", DEADLINE_REASON);
  operations.fail(put(0), 2e9, "failed", DEADLINE_REASON);
  operations.fail(put(0), 2e9, "unknown", "unavailable: the connection is closed");
  meter.update(operations, 2e9);
  assert.equal(errorsText(meter.errors, meter.timeouts), "2 timeouts, 1 other error");
});
