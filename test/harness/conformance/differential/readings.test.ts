/** What the differential test makes of a member's metrics and log. */
import { deepEqual, notDeepEqual } from "node:assert/strict";
import { test } from "node:test";
import { Exposition } from "../../../../src/base/exposition.ts";
import { compare, isFixedDefect, type Transcript } from "../../../../src/harness/conformance/differential/compare.ts";
import { idleReply } from "../../../../src/harness/conformance/differential/idle.ts";
import { logReply, PRIVATE_PASSWORD, PRIVATE_VALUE } from "../../../../src/harness/conformance/differential/log.ts";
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
  const { changes } = compare([{ kind: "log" }], previous, actual, { ignores: isFixedDefect });
  deepEqual(
    changes.map(({ field }) => field),
    ["hasPassword"],
  );
});

test("an idle member may finish its work, but a build may not start to work without end", async () => {
  const idled = async (metric: string, values: number[]): Promise<Transcript> => {
    const reply = await idleReply(
      async () => new Exposition(`${metric} ${values.shift()}\n`),
      async () => {},
    );
    deepEqual(values, [], "it takes readings until the member has rested");
    return { entries: [{ reply, revision: 1 }], metrics: new Map() };
  };
  const fields = async (metric: string, previous: number[], actual: number[]) => {
    const transcripts = [await idled(metric, previous), await idled(metric, actual)];
    return compare([{ kind: "idle" }], ...transcripts, { ignores: isFixedDefect }).changes.map(({ field }) => field);
  };
  const proposals = "etcd_server_proposals_committed_total";
  deepEqual(await fields(proposals, [5, 5], [5, 6, 7, 8]), ["keepsProposing"]);
  deepEqual(await fields(proposals, [5, 5], [5, 6, 7, 7]), []);
  deepEqual(await fields(proposals, [5, 6, 7, 8], [5, 5]), []);
  deepEqual(await fields("process_cpu_seconds_total", [1, 1.1], [1, 2, 3, 4]), ["keepsUsingCpu"]);
  deepEqual(await fields("process_cpu_seconds_total", [1, 1.1], [1, 4, 4.5]), []);
});
