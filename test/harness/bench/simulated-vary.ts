/** Simulated runs for `run --vary`. */
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { conclude, type VaryResult } from "../../../src/harness/bench/vary/conclude.ts";
import { varyDocument } from "../../../src/harness/bench/vary/document.ts";
import { runRounds, scheduleOf } from "../../../src/harness/bench/vary/rounds.ts";
import { combine } from "../../../src/harness/checks/verdict.ts";
import { evaluateRunThresholds, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import type { ResultDocument } from "../../../src/harness/report/document/result.ts";
import { gate } from "../../../src/harness/run/evaluate/gate.ts";
import type { RunResult } from "../../../src/harness/run/options.ts";
import { FakeContext } from "../run/series/series-context.ts";

const PLAN =
  "{ name: p, seed: 7, phases: [{ name: steady, open: { ratePerSecond: 9 }, duration: 7s, mix: { put: 1 } }] }";
export const METRIC = "put.run.mean";
export const planWith = (...set: string[]): Plan => parsePlan(PLAN, "p", () => 0, BUILT_IN, { set });

/** A run's mean latency in milliseconds, or what else becomes of it. */
type End = number | "violation" | "undecided" | "timeouts" | "no-puts" | "cold" | "SIGINT" | Error;

/** Each key of `ends` is a combination, with the end of its run in each round. A run takes 10 s. */
export async function vary(
  ends: Record<string, readonly End[]>,
  more: { limit?: string; rounds?: number; budgetMs?: number },
): Promise<VaryResult & ResultDocument & { order: string[]; text: string; document: ResultDocument; tookMs: number }> {
  const plan = planWith(...(more.limit === undefined ? [] : [`thresholds=${METRIC} < ${more.limit}`]));
  const variants = Object.keys(ends).map((description) => ({ cell: { description }, plan }));
  const context = new FakeContext();
  const order: string[] = [];
  const options = { ...scheduleOf(variants, more.rounds, more.budgetMs), metrics: [METRIC] };
  const run = async ({ cell: { description } }: (typeof variants)[number], seed: number): Promise<RunResult> => {
    order.push(`${description}${seed}`);
    context.clockMs += 10_000;
    const end = ends[description]?.[seed - 7] ?? 1;
    if (end instanceof Error) throw end;
    if (end === "SIGINT") context.interruption.by = end;
    const ns = typeof end === "number" ? end * 1e6 : 1e6;
    const timeouts = end === "timeouts" ? 100 : 0;
    const latency = { count: 100, meanNs: ns, maxNs: ns, p50Ns: null, p99Ns: null, p999Ns: null };
    const put = { class: "put", ok: 100, failed: 0, unknown: timeouts, timeouts, perSecond: 9, latency };
    const total = {
      classes: end === "no-puts" ? [] : [put],
      outagesNs: {},
      watchDelivery: { ...latency, count: 0 },
      serverCpuMicrosPerOperation: null,
    };
    const stretches = end === "cold" ? [{ ...total, name: "steady", loop: "open", warmingRatio: 2 }] : [];
    const environment = { target: "etcd-ts", build: { version: "0.1.0", commit: "f09421d0123", dirty: false } };
    const samples = { run: "r", command: "again", environment, total, stretches } as unknown as Samples;
    const kind = end === "violation" ? "invalid" : end === "undecided" ? "unknown" : "valid";
    const checked = combine({
      run: "r",
      planned: [],
      checks: [
        {
          check: "lease",
          verdict: kind,
          summary: kind === "unknown" ? "1 of 8 leases could not be checked" : "s",
          findings: [],
          findingsTotal: 0,
          tookMs: 0,
        },
      ],
      interruptedBy: context.interruption.by,
      crashed: [],
      doubts: [],
      silentPhases: [],
      staleness: [],
      serializableAsLinearizable: "unknown",
    });
    const verdict = gate(checked, evaluateRunThresholds(readThresholds(plan).thresholds, samples, checked));
    return { samples, server: {} as RunResult["server"], verdict, leases: null, reportPath: "" };
  };
  const result = conclude(variants, await runRounds(variants, options, run, context), options, context.interruption.by);
  const document = varyDocument(
    "p",
    result,
    "again",
    variants.map(() => "ts"),
  );
  return {
    ...result,
    ...document,
    order,
    text: terminalText(document, { verbose: true }),
    document,
    tookMs: context.clockMs,
  };
}
