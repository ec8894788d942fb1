/**
 * Raises the load of a comparison if a limit would otherwise have too few samples to be decided. Longer runs are no
 * alternative: beyond a minute each, too few pairs would fit into the budget.
 */
import type { KubernetesPlan } from "../../load/kinds/kubernetes/api-server.ts";
import { LIST_MIN_MS } from "../../load/kinds/kubernetes/kind.ts";
import { percentileOf, splitMetricName } from "../../model/metric.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import { isWorkloadSubject } from "../../model/timings.ts";
import type { ComparedPlan } from "./compared-plan.ts";
import type { Limit } from "./comparison.ts";
import { atRate, fixedRate, MEASURED_MAX_MS, SAMPLES_MARGIN, samplingMs } from "./load.ts";

/**
 * The most that the load is multiplied by. In 0.6.0, the plan `paired` sent this many times as many requests, and
 * limits that were written for it must still get their samples.
 */
const FACTOR_MAX = 6;

interface Shortage {
  readonly limit: Limit;
  readonly subject: string;
  /** The multiple of the plan's load that gives the limit its samples. */
  readonly factor: number;
}

/** `limits` are the user's, and `longestMs` is the most that a run may measure. Each change adds a warning. */
export function withRaisedLoad(
  compared: ComparedPlan,
  limits: readonly Limit[],
  longestMs: number = MEASURED_MAX_MS,
): ComparedPlan {
  const shortages = limits.flatMap((limit) => shortageOf(limit, compared, longestMs) ?? []);
  shortages.sort((a, b) => b.factor - a.factor);
  const ofRequests = shortages.find(({ subject }) => !isWorkloadSubject(subject));
  const ofLists = shortages.find(({ subject }) => subject === "list" || subject === "list-unpaged");
  const raised = ofRequests === undefined ? compared : withMoreRequests(compared, ofRequests);
  return ofLists === undefined ? raised : withMoreLists(raised, ofLists);
}

/** Null if the limit has its samples, or would lack them even under the highest load. */
function shortageOf(limit: Limit, { plan, phase }: ComparedPlan, longestMs: number): Shortage | null {
  const { what = "", measure = "" } = splitMetricName(limit.figure) ?? {};
  const needed = samplingMs(plan, phase, fixedRate(phase, []), limit.figure) / longestMs;
  if (percentileOf(measure) === null || needed < 1 || needed > FACTOR_MAX) return null;
  return { limit, subject: what, factor: Math.min(FACTOR_MAX, needed * SAMPLES_MARGIN) };
}

function withMoreRequests({ plan, phase, dropped }: ComparedPlan, { limit, factor }: Shortage): ComparedPlan {
  const planned = fixedRate(phase, []);
  const rate = Math.ceil(planned * factor);
  const raised = atRate(phase, rate);
  const change = `Raised the plan's rate from ${planned} to ${rate} requests per second`;
  return { plan: { ...plan, phases: [raised] }, phase: raised, dropped: [...dropped, warningOf(change, limit)] };
}

/** Sends lists more often, but only with `paceLists`. Unpaced lists would add more work to the faster build. */
function withMoreLists(compared: ComparedPlan, { limit, factor }: Shortage): ComparedPlan {
  const { kubernetes } = compared.plan as Plan & { readonly kubernetes?: KubernetesPlan | null };
  if (kubernetes?.paceLists !== true || kubernetes.listEveryMs === undefined) return compared;
  const listEveryMs = Math.floor(kubernetes.listEveryMs / factor);
  if (listEveryMs < LIST_MIN_MS) return compared;
  const plan = { ...compared.plan, kubernetes: { ...kubernetes, listEveryMs } };
  const change = `Shortened kubernetes.listEvery from ${kubernetes.listEveryMs} to ${listEveryMs} ms`;
  return { ...compared, plan, dropped: [...compared.dropped, warningOf(change, limit)] };
}

function warningOf(change: string, { figure }: Limit): Evidence {
  return { subject: `load for ${figure}`, kind: "warning", summary: `${change}, so that ${figure} has enough samples` };
}
