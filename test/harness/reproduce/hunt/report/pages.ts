/** Constructs hunts, and writes their pages into a temporary folder. */
import { join } from "node:path";
import type { StopSignal } from "../../../../../src/harness/model/events.ts";
import type { Failure } from "../../../../../src/harness/model/failure.ts";
import { parsePlan } from "../../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../../src/harness/registry.ts";
import { HuntFeedback } from "../../../../../src/harness/reproduce/hunt/feedback/findings.ts";
import { EMPTY_PLAN } from "../../../../../src/harness/reproduce/hunt/generate/search-space.ts";
import { HuntTally } from "../../../../../src/harness/reproduce/hunt/hunt.ts";
import type { TargetHuntResult } from "../../../../../src/harness/reproduce/hunt/hunt-target.ts";
import { huntDocument } from "../../../../../src/harness/reproduce/hunt/report/document.ts";
import { outcomeOfHunt } from "../../../../../src/harness/reproduce/hunt/report/outcome.ts";
import { HuntPage } from "../../../../../src/harness/reproduce/hunt/report/page.ts";
import type { DiagnosedRun } from "../../../../../src/harness/reproduce/hunt/triage/groups.ts";
import { temporaryFolder } from "../../../../support/resources.ts";

export const root = temporaryFolder();

export const PLAN = parsePlan(EMPTY_PLAN, "hunt", () => 1, BUILT_IN);
export const PASSED: DiagnosedRun = {
  plan: PLAN,
  folder: "",
  status: "PASS",
  failures: [],
  doubts: [],
  evidence: [],
  unproven: [],
  idle: [],
  coverage: [{ area: "fault", name: "kill", planned: 1, verified: 1, missing: [] }],
};
export const CRASH: Failure = { kind: "crash", site: "no room" };
export const LISTED: Failure = { kind: "violation", check: "watch", rule: "Bookmarkable" };
export const MATCH = {
  bug: "15220",
  summary: "",
  isAffected: true,
  fixedIn: "3.4.31",
  evidence: "it asked",
  plans: [],
};

export function failed(cause: string, symptoms: readonly Failure[], diagnosis: object = {}): DiagnosedRun {
  const diagnoses = [{ cause, symptoms, text: "", counterexample: null, match: null, ...diagnosis }];
  return { ...PASSED, status: "FAIL", folder: "out/run #1", failures: symptoms, diagnoses };
}

export function resultOf(...runs: readonly DiagnosedRun[]): TargetHuntResult {
  const tally = new HuntTally(new HuntFeedback(BUILT_IN), () => {});
  for (const run of runs) tally.add(run, 1000);
  return { ...tally.result, states: [] };
}

export function documentOf(result: TargetHuntResult, interruptedBy: StopSignal | null = null) {
  return huntDocument(result, outcomeOfHunt(result, { interruptedBy, durationMs: 0, detailsOf: () => [] }), {
    target: "etcd",
    seed: 7,
    commandOf: () => "faultline run it",
  });
}

export function pageIn(out: string): HuntPage {
  const commandsOf = () => [["repeat", "faultline run it"] as const];
  return new HuntPage({
    registry: BUILT_IN,
    reportsDir: join(root, out),
    target: "etcd",
    seed: 7,
    command: "",
    commandsOf,
  });
}
