/** What the differential test makes of a member's metrics and log. */
import { deepEqual, notDeepEqual } from "node:assert/strict";
import { test } from "node:test";
import { compare, type Transcript } from "../../../../src/harness/conformance/differential/compare.ts";
import {
  isFixedDisclosure,
  logReply,
  PRIVATE_PASSWORD,
  PRIVATE_VALUE,
} from "../../../../src/harness/conformance/differential/log.ts";
import { isToleratedMetric, MetricReadings } from "../../../../src/harness/conformance/differential/metrics.ts";
import { get } from "../../../../src/harness/conformance/differential/step.ts";

/** The fields that differ between two builds, given each one's successive values of the metric. */
function changed(metric: string, previous: readonly number[], actual: readonly number[]): readonly string[] {
  const transcript = (values: readonly number[]): Transcript => {
    const readings = new MetricReadings();
    const entries = values.map((value) => ({ reply: readings.read(`${metric} ${value}\n`, false), revision: 1 }));
    return { entries, metrics: readings.seen };
  };
  const steps = previous.map(() => get("/metrics"));
  const { changes } = compare(steps, transcript(previous), transcript(actual), { ignores: isToleratedMetric });
  return changes.map(({ field }) => field);
}

test("a new leak is a difference, but not an old one, a fixed one, or a higher level from the start", () => {
  const watchers = "etcd_debugging_mvcc_watcher_total";
  deepEqual(changed(watchers, [0], [1]), [`leaked.${watchers}`]);
  deepEqual(changed(watchers, [3, 3], [5, 0]), []);
  deepEqual(changed("go_goroutines", [90, 95], [90, 190]), ["leaked.go_goroutines"]);
  deepEqual(changed("go_goroutines", [90, 95], [300, 340]), []);
});

test("a state that is wrongly zero is a difference, and a counter that has stopped is left to the warning", () => {
  deepEqual(changed("etcd_server_has_leader", [1], [0]), ["values.etcd_server_has_leader"]);
  deepEqual(changed("etcd_mvcc_put_total", [5], [0]), []);
});

test("a log differs if it reveals a password or a value, or writes times differently, and not for its messages", () => {
  const logged = (msg: string, ts: string | number = "2024-01-02T03:04:05.678Z") =>
    logReply(JSON.stringify({ ts, msg }));
  deepEqual(logged("ready"), logged("serving", "2025-11-12T13:14:15.1Z"));
  for (const other of [logged(PRIVATE_PASSWORD), logged(btoa(PRIVATE_VALUE)), logged("ready", 1704164645.678)])
    notDeepEqual(other, logged("ready"));
});

test("a build may stop logging values, but not start logging passwords", () => {
  const logged = (log: string): Transcript => ({
    entries: [{ reply: logReply(log), revision: 1 }],
    metrics: new Map(),
  });
  const [previous, actual] = [logged(PRIVATE_VALUE), logged(PRIVATE_PASSWORD)];
  const { changes } = compare([{ kind: "log" }], previous, actual, { ignores: isFixedDisclosure });
  deepEqual(
    changes.map(({ field }) => field),
    ["hasPassword"],
  );
});
