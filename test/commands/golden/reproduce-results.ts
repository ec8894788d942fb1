/** Fixed results of the commands that find and reproduce failures, for each of their outcomes. */

import { shellLine } from "../../../src/base/shell-word.ts";
import { fixedResult } from "../../../src/commands/fixed.ts";
import { seedsResult } from "../../../src/commands/sim/result.ts";
import { SimSummary } from "../../../src/commands/sim/summary.ts";
import type { StopSignal } from "../../../src/harness/model/events.ts";
import { type Failure, failureText } from "../../../src/harness/model/failure.ts";
import { ABOUT_RUN, type Evidence } from "../../../src/harness/model/outcome.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { findBug } from "../../../src/harness/policy/known-issues.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import type { ResultDocument } from "../../../src/harness/report/document/result.ts";
import type { Bisection } from "../../../src/harness/reproduce/bisect/bisect.ts";
import { bisectionDocument } from "../../../src/harness/reproduce/bisect/document.ts";
import { FailureSymptom } from "../../../src/harness/reproduce/bisect/failure.ts";
import { HuntFeedback } from "../../../src/harness/reproduce/hunt/feedback/findings.ts";
import { HuntTally } from "../../../src/harness/reproduce/hunt/hunt.ts";
import { huntDocument } from "../../../src/harness/reproduce/hunt/report/document.ts";
import { outcomeOfHunt } from "../../../src/harness/reproduce/hunt/report/outcome.ts";
import type { DiagnosedRun } from "../../../src/harness/reproduce/hunt/triage/groups.ts";
import { shrinkDocument } from "../../../src/harness/reproduce/shrink/document.ts";
import { testFix } from "../../../src/harness/reproduce/trials/fixed.ts";
import { chooseFollowed, type Followed } from "../../../src/harness/reproduce/trials/followed.ts";
import type { Revision } from "../../../src/harness/targets/revision.ts";
import type { SeedResult } from "../../../src/sim/model.ts";
import { planWith, trialWith } from "../../harness/reproduce/thresholds.ts";

const PLAN_TEXT = `
name: example
phases:
  - { name: healthy, open: { ratePerSecond: 100 }, duration: 20s, mix: { put: 1 } }
  - { name: split, open: { ratePerSecond: 100 }, duration: 5s, mix: { put: 1 } }
faults:
  - { partition: { isolate: leader }, phase: split, at: 1s, duration: 2s }
  - { kill: { member: leader }, phase: healthy, at: 1s, duration: 2s }
`;
const PLAN = parsePlan(PLAN_TEXT, "example", () => 7, BUILT_IN);
const STALE: Failure = { kind: "violation", check: "linearizable", class: "stale read" };
const MISSES: Evidence = { subject: "hit rate", kind: "warning", summary: "Most reads missed; set keys.preload" };

const PASSED: DiagnosedRun = {
  plan: PLAN,
  folder: "",
  status: "PASS",
  failures: [],
  doubts: [],
  evidence: [MISSES],
  unproven: [],
  idle: [],
};
const UNDECIDED: DiagnosedRun = {
  ...PASSED,
  status: "INCONCLUSIVE",
  evidence: [{ ...ABOUT_RUN, kind: "inconclusive", cause: "host-stall", summary: "The host stalled for 4.2 s" }],
};

function failed(failure: Failure, diagnosis: object): DiagnosedRun {
  const diagnoses = [
    { cause: failureText(failure), symptoms: [failure], text: "", counterexample: null, match: null, ...diagnosis },
  ];
  return { ...PASSED, status: "FAIL", folder: "reports/run-3", evidence: [], failures: [failure], diagnoses };
}

const UNKNOWN = failed(STALE, { text: "n3 returned revision 41 of a key, 1.2 s after revision 57 was acknowledged" });
const KNOWN = failed(
  { kind: "violation", check: "watch", rule: "Bookmarkable" },
  {
    cause: "etcd 15220",
    match: {
      bug: "15220",
      summary: findBug("15220")?.summary,
      isAffected: true,
      fixedIn: "3.4.31",
      evidence: "the watcher had requested progress",
      strength: "direct",
      plans: ["bugs/etcd-15220"],
    },
  },
);

const LIMITED = planWith(["put.run.outage < 5s"]);
const LIMIT = chooseFollowed("plan", null, LIMITED, "put.run.outage");

function withOutage(seconds: number): DiagnosedRun {
  return { ...PASSED, folder: "reports/run-3", ...trialWith(LIMITED, { "put.run.outage": seconds }) };
}

/** A hunt of twelve plans, of which all but these passed. */
function hunt(...runs: readonly DiagnosedRun[]): ResultDocument {
  const tally = new HuntTally(new HuntFeedback(BUILT_IN), () => {});
  for (let i = 0; i < 12; i++) tally.add(runs[i] ?? PASSED, 41_000);
  const result = { ...tally.result, states: ["leader changed"] };
  const command = "faultline run reports/run-3";
  const outcome = outcomeOfHunt(result, {
    interruptedBy: null,
    durationMs: 60_000,
    detailsOf: () => [`repeat   ${command}`],
  });
  const document = huntDocument(result, outcome, { target: "etcd", seed: 7, commandOf: () => command });
  return { ...document, report: "reports/hunt-7/report.html" };
}

function shrink(interruptedBy: StopSignal | null): ResultDocument {
  const faults = PLAN.faults.filter(({ phase }) => phase === "split");
  const file = "reports/run-3/shrunk.yaml";
  const shrunk = {
    plan: { ...PLAN, faults, phases: PLAN.phases.filter(({ name }) => name === faults[0]?.phase) },
    failure: "linearizable",
    runs: 31,
    before: { failed: 1, runs: 2 },
    after: interruptedBy === null ? { failed: 5, runs: 6 } : null,
    without: faults.map(({ name }) => ({ fault: name, rate: { failed: 0, runs: 4 } })),
    stoppedBy: interruptedBy && "the search was stopped early",
    text: "",
    file,
  };
  return shrinkDocument(PLAN, shrunk, `faultline run ${file}`, interruptedBy);
}

async function fixed(
  before: DiagnosedRun,
  after: DiagnosedRun,
  failure: Followed | null = null,
): Promise<ResultDocument> {
  const result = await testFix({
    old: async () => before,
    new: async () => after,
    failure,
    oldRate: null,
    log: () => {},
  });
  const report = after.status === "FAIL" ? { report: `${after.folder}/report.html` } : {};
  const command = "faultline fixed shrunk.yaml --old ts=old --new ts";
  return fixedResult({ ...result, ...report }, command, (check) => `${command} --check ${check}`);
}

function bisect(kind: "found" | "unfinished" | "good-is-bad"): ResultDocument {
  const line = ["1a2b3c4 Add a metric", "5d6e7f8 Cache the read index", "9a0b1c2 Fix a typo"].map((title) => ({
    id: title.slice(0, 7),
    title,
  }));
  const [good, first, bad] = line;
  const builds = line.map(({ id, title }, i) => {
    const observation = { kind: i === 0 && kind !== "good-is-bad" ? "clean" : "failed" };
    return [id, { title, observations: Array(i === 1 && kind !== "found" ? 0 : 4).fill(observation) }];
  });
  const locations = {
    found: { good, bad: first, confidence: 0.995, candidates: [first], merges: [] },
    unfinished: { good, bad, confidence: 0.99, candidates: [first, bad], merges: [] },
    "good-is-bad": {},
  };
  const series = { fullDisk: null, context: { interruption: { by: null } } };
  const targetOf = ({ id }: Revision) => ({ kind: "ts", source: { kind: "git", repository: ".", revision: id } });
  const { countShown, summarize } = FailureSymptom.prototype;
  const bisection = {
    session: {
      folder: "reports/bisect-1",
      series,
      registry: BUILT_IN,
      record: { builds: Object.fromEntries(builds) },
      good,
      bad,
    },
    lineage: { unit: "commit", line, isFix: false, targetOf },
    symptom: { kind: "failure", name: failureText(STALE), countShown, summarize },
    result: { kind, ...locations[kind] },
  } as unknown as Bisection;
  const document = bisectionDocument(bisection, (options) =>
    shellLine("faultline bisect shrunk.yaml", [
      "--good",
      options.good,
      "--bad",
      options.bad,
      ...options.resume.flatMap((folder) => ["--resume", folder]),
    ]),
  );
  return { ...document, report: "reports/bisect-1/bisect.html" };
}

const SEED: SeedResult = {
  seed: 17,
  failure: null,
  undecided: [],
  causes: [],
  simulatedMs: 90_000,
  events: 120_000,
  operations: { ok: 4000, failed: 30, unknown: 12 },
  faults: { blackout: 2 },
  coverage: { restarts: 4 },
  digest: 0,
};

/** Fifty seeds, of which one ends in this way. */
function sim(end: Partial<SeedResult>): ResultDocument {
  const summary = new SimSummary();
  for (let seed = 1; seed <= 50; seed++) summary.add({ ...SEED, seed, ...(seed === SEED.seed && end) });
  const failures = summary.failures.map((result) => ({ ...result, repeat: `faultline sim --seed ${result.seed}` }));
  return seedsResult({
    base: 1,
    seeds: 50,
    plannedSeeds: 50,
    mutant: null,
    ...summary.totals(),
    wallSeconds: 30,
    seedsPerMinute: 100,
    failures,
  });
}

/** Neither `shrink` nor `bisect` can FAIL: the failure is what they are given. */
export const REPRODUCE_RESULTS: Readonly<
  Record<string, Readonly<Record<string, () => ResultDocument | Promise<ResultDocument>>>>
> = {
  hunt: {
    "nothing found": () => hunt(),
    "only a known bug": () => hunt(KNOWN),
    "an unknown finding and a known bug": () => hunt(KNOWN, UNKNOWN, UNKNOWN),
    "a stalling host": () => hunt(...Array(9).fill(UNDECIDED)),
  },
  shrink: { "a smaller plan": () => shrink(null), "an interrupted search": () => shrink("SIGINT") },
  fixed: {
    "a fix": () => fixed(UNKNOWN, { ...PASSED, evidence: [] }),
    "no fix": () => fixed(UNKNOWN, UNKNOWN),
    "an old build that passes": () => fixed(PASSED, PASSED),
    "an old build with another failure": () => fixed(KNOWN, PASSED, STALE),
    "a threshold that is met": () => fixed(withOutage(25), withOutage(2), LIMIT),
    "a threshold that is still missed": () => fixed(withOutage(25), withOutage(12), LIMIT),
    "a threshold that is not followed": () => fixed(withOutage(25), withOutage(2)),
  },
  bisect: {
    "the first bad commit": () => bisect("found"),
    "an unfinished search": () => bisect("unfinished"),
    "a good end that fails": () => bisect("good-is-bad"),
  },
  sim: {
    "no failure": () => sim({}),
    "a stale read": () =>
      sim({ failure: { kind: "stale read", atUs: 12e6, text: "n2 returned revision 41 after 57" } }),
    "an undecided check": () => sim({ undecided: ["linearizable: 1 key is undecided"], causes: ["checker-budget"] }),
  },
};
