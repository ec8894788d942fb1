/** Simulated runs of the read-modes benchmark. */

import type { WrittenPlan } from "../../../../src/harness/bench/read-modes/plan.ts";
import { comparisonsOf } from "../../../../src/harness/metrics/comparisons.ts";
import { decideOutcome, kindOfExitCode } from "../../../../src/harness/model/outcome.ts";
import type { ClassSummary, NamedIntervalSummary, Samples } from "../../../../src/harness/model/samples.ts";
import type { Verdict } from "../../../../src/harness/model/verdict.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import type { RunResult } from "../../../../src/harness/run/options.ts";

const BUCKET_NS = 500e6;

/** A fake run in which every request succeeds, except linearizable reads through the leader while it is partitioned. */
export function runOf(written: WrittenPlan, exitCode: number): RunResult {
  const plan = parsePlan(JSON.stringify(written), "p", () => 1, BUILT_IN);
  const stretches: NamedIntervalSummary[] = [];
  const series: Samples["series"][number][] = [];
  const stretchStaleness: NonNullable<Verdict["stretchStaleness"]>[number][] = [];
  let startNs = 0;
  for (const phase of plan.phases) {
    const cut = plan.faults.find((fault) => fault.phase === phase.name && fault.fault.kind === "partition");
    const durationNs = (cut?.durationMs ?? phase.durationMs) * 1e6;
    const classes = Object.keys(phase.mix).map((name): ClassSummary => {
      const ns = name === "get-serializable" ? 1e6 : 4e6;
      const latency = { count: 1000, p50Ns: ns, p99Ns: 2 * ns, p999Ns: null, maxNs: 3 * ns };
      return { class: name as ClassSummary["class"], ok: 900, failed: 0, unknown: 100, perSecond: 1e9 / ns, latency };
    });
    const name = cut?.name ?? phase.name;
    stretches.push({
      name,
      phase: phase.name,
      loop: phase.loop.kind,
      faults: cut === undefined ? [] : [cut.name],
      startNs,
      durationNs,
      classes,
      watchDelivery: { count: 0, p50Ns: null, p99Ns: null, p999Ns: null, maxNs: null },
      serverCpuMicrosPerOperation: 50,
      clientCpuMicrosPerOperation: 10,
      outagesNs: {},
    });
    const refuses = cut !== undefined && phase.name.includes("leader, leader partitioned");
    for (let atNs = startNs; atNs < startNs + durationNs; atNs += BUCKET_NS)
      for (const one of ["get-serializable", "get-linearizable"] as const) {
        const isLost = refuses && one === "get-linearizable" && atNs < startNs + durationNs - 1e9;
        series.push({ atNs, class: one, ok: isLost ? 0 : 50, failed: 0, unknown: isLost ? 50 : 0, p50Ns: 1, p99Ns: 1 });
      }
    const worst = { reads: 10, stale: 1, worstRevisions: 1 };
    stretchStaleness.push({ window: name, member: "n1", ...worst, worstNs: cut === undefined ? 0 : 2e9 });
    startNs += durationNs;
  }
  const machine = { cpu: "c", cores: 2, filesystem: "ext4", fsyncP99Ns: 1e6, node: "20", faultlineVersion: "1" };
  const environment = { ...machine, warnings: [] };
  const startLag = { p99Ns: 1e6 };
  const capacity = stretches.filter(({ loop }) => loop === "closed");
  // The rounds through a follower vary too much to tell the modes apart.
  const comparisons = comparisonsOf(plan.phases, ({ mix, ask, slices = 0 }) =>
    Array.from({ length: slices }, (_, i) =>
      "get-serializable" in mix ? 1000 : ask === "follower" && i % 2 ? 4000 : 250,
    ),
  );
  const samples = {
    command: "faultline run x",
    capacity,
    comparisons,
    stretches,
    series,
    bucketNs: BUCKET_NS,
    environment,
    startLag,
  };
  const outcome = decideOutcome(["run"], [{ subject: "run", kind: kindOfExitCode(exitCode), summary: "ended" }]);
  const verdict = { outcome, exitCode, headline: `ended with ${exitCode}`, stretchStaleness };
  return { samples, verdict, leases: null, reportPath: "out/run/report.html" } as unknown as RunResult;
}
