/**
 * The plans of Go etcd's bugs, with which a suite's search looks for old bugs that have come back. Versions are taken
 * from the finished runs, so that no program is run to find them, and a resumed suite run or a pod decides alike.
 */
import { namedPrng } from "../../../base/named-prng.ts";
import { failureKey } from "../../model/failure.ts";
import { NEWEST_ETCD } from "../../model/newest-etcd.ts";
import { type Evidence, withSuffix } from "../../model/outcome.ts";
import type { PlanFlags } from "../../model/plan.ts";
import type { Shard } from "../../model/suite-run.ts";
import { parseTarget } from "../../plan/target.ts";
import { affects, BUGS, findBug } from "../../policy/known-issues.ts";
import { matchesAny } from "../../policy/match.ts";
import { waive } from "../../policy/waivers.ts";
import { GO_ETCD } from "../../targets/go-etcd.ts";
import { argumentsInRelease } from "../../targets/go-etcd-flags.ts";
import type { Attempt } from "../attempt.ts";
import { type Entry, isBugPlan, type PlainSpec } from "../entry.ts";
import { afterKnownCrashes } from "../result/known.ts";
import type { LeftOutPlan, Suite } from "../suite.ts";
import type { BuildFacts, EntryKind } from "./kind.ts";
import { PLAN_RUN, SEARCH } from "./plans.ts";
import { readRun } from "./run-report.ts";

export const LEFT_OUT_BUGS_SUBJECT = "bug plans";

type BugPlan = Entry<PlainSpec<"bugs">>;

export const BUG_PLANS: EntryKind<PlainSpec<"bugs">> = {
  ...PLAN_RUN,
  part: "search",
  label: "search",
  // Bug plans have extreme settings, such as an election timeout of 100 ms, which the suite's thresholds do not suit.
  takesThresholds: false,
  specOf: (common) => ({ ...common, kind: "bugs", isOptional: true }),
  forBuilds,
  read(report, attempt, run) {
    if (!("samples" in report)) return attempt;
    const knownBugs = (report.verdict.knownBugs ?? []).map(({ bug, symptoms }) => ({ bug, symptoms }));
    return { ...readRun(report, attempt, run), knownBugs };
  },
  withCatalogued: withPreviousBugs,
  keepsFolder: SEARCH.keepsFolder,
};

/** The name of a plan of the catalogue, as `faultline run` takes it. */
export function bugPlanName(plan: string): string {
  return `bugs/${plan}`;
}

/** The suite with its bug plans in the order of the seed. Each shard starts at another point of that order. */
export function withBugPlansShuffled(suite: Suite, seed: number, { index, of }: Shard): Suite {
  const rankOf = (name: string): number => namedPrng(seed, `order of ${name}`).float();
  const shuffled = [...Map.groupBy(suite.entries.filter(isBugPlan), ({ name }) => name)]
    .sort(([a], [b]) => rankOf(a) - rankOf(b))
    .map(([, onTargets]) => onTargets);
  const start = Math.floor((shuffled.length * (index - 1)) / of);
  const others = suite.entries.filter((entry) => !isBugPlan(entry));
  return { ...suite, entries: [others, ...shuffled.slice(start), ...shuffled.slice(0, start)].flat() };
}

/** The bug plans that are known not to run, because a target cannot take them or the previous build has their bugs. */
export function leftOutBugPlans(suite: Suite): readonly LeftOutPlan[] {
  const ofKnownBugs = suite.entries.flatMap((entry) => {
    const { name, target } = entry;
    const reason =
      entry.kind === "bugs" ? forBuilds(entry, { against: suite.against, attempts: [] }).whyUnfit : undefined;
    return reason === undefined ? [] : [{ name, target, reason }];
  });
  return [...suite.leftOutBugPlans, ...ofKnownBugs];
}

/** One warning for each target, with the reasons as its details. */
export function leftOutBugEvidence(plans: readonly LeftOutPlan[]): readonly Evidence[] {
  return [...Map.groupBy(plans, ({ target }) => target)].map(([target, own]) => ({
    subject: LEFT_OUT_BUGS_SUBJECT,
    kind: "warning",
    summary: `these plans of old bugs are left out on ${target}: ${own.map(({ name }) => name).join(", ")}`,
    details: own.map(({ name, reason }) => `${name}: ${reason}`),
  }));
}

/** The entry with the target's spelling of its flags, or left out if the previous build has its bug. */
function forBuilds(entry: BugPlan, builds: BuildFacts): BugPlan {
  const { target } = entry;
  const { attempts } = builds;
  const previous = previousVersion(entry, builds);
  const own = BUGS.filter(({ plans }) => plans.map(bugPlanName).includes(entry.name));
  const bug = own.find((one) => previous !== null && affects(one, previous));
  // A plan that has already run keeps its result, even if a version that became known later would exclude it.
  const hasRun = attempts.some((one) => one.plan === entry.name && one.target === target);
  if (bug !== undefined && !hasRun) return { ...entry, whyUnfit: `etcd ${previous} is known to have bug ${bug.id}` };
  if (parseTarget(target, [GO_ETCD]) === null) return entry;
  return { ...entry, set: flagSettings(entry.plan.flags ?? {}, etcdVersion(target, attempts) ?? NEWEST_ETCD) };
}

/** The run's evidence, with each failure waived that its diagnosis traced in full to bugs that both builds have. */
function withPreviousBugs(attempt: Attempt, entry: BugPlan, builds: BuildFacts): readonly Evidence[] {
  const versions = [previousVersion(entry, builds), etcdVersion(entry.target, [attempt])];
  const bugOfFailure = new Map<string, string>();
  for (const { bug: id, symptoms } of attempt.knownBugs ?? []) {
    const bug = findBug(id);
    if (bug === undefined || !versions.every((version) => version !== null && affects(bug, version))) continue;
    const listed = [...bug.symptoms, ...(bug.consequences ?? [])];
    for (const failure of symptoms) if (matchesAny(failure, listed)) bugOfFailure.set(failureKey(failure), id);
  }
  const evidence = attempt.evidence.map((found) => {
    const bugs = (found.failures ?? []).map((failure) => bugOfFailure.get(failureKey(failure)));
    // `failures` omits a crash without a signature if another crash has a signature, so check `crashes` too.
    const hasUnknownCrash = found.kind === "crash" && attempt.crashes.includes(null);
    if (bugs.length === 0 || hasUnknownCrash || !bugs.every((id) => id !== undefined)) return found;
    const issues = [...new Set(bugs)];
    const named = withSuffix(found, ` (known, issue ${issues.join(", ")})`);
    return waive("known-bug", { ...named, issues });
  });
  const hasOnlyKnownCrashes =
    attempt.crashes.length > 0 && bugOfFailure.size > 0 && !evidence.some(({ kind }) => kind === "crash");
  return hasOnlyKnownCrashes ? evidence.map((one) => afterKnownCrashes(one, attempt)) : evidence;
}

/**
 * The version of Go etcd whose bugs the previous build has; null if it is known to be another store. A target file may
 * wrap Go etcd. The target stands in if the suite has no previous build, or this shard does not run it.
 */
function previousVersion({ target, registry }: BugPlan, { against, attempts }: BuildFacts): string | null {
  const previous = against ?? target;
  const otherStores = registry.targets.filter(({ implementation }) => implementation === "other");
  if (otherStores.some((kind) => kind.name === previous.split(/[=@:+]/, 1)[0])) return null;
  return etcdVersion(previous, attempts) ?? etcdVersion(target, attempts) ?? NEWEST_ETCD;
}

/** The version of etcd that a target has reported, or else the one in its name. */
function etcdVersion(target: string, attempts: readonly Attempt[]): string | null {
  const reported = attempts.find((one) => one.target === target && one.build !== null)?.build?.version;
  if (reported?.startsWith("3.")) return reported;
  const source = parseTarget(target, [GO_ETCD]) === null ? undefined : GO_ETCD.parse?.(target)?.source;
  return source?.kind === "version" ? source.version : null;
}

/** A plan has the flags of a release with its bug. These values of `--set` rename or remove those that have changed. */
function flagSettings(flags: PlanFlags, version: string): readonly string[] {
  return Object.entries(flags).flatMap(([name, value]) => {
    const spelled = argumentsInRelease(version, `--${name.replace(/^experimental-/, "")}=${value}`) ?? [];
    if (spelled.includes(`--${name}=${value}`)) return [];
    return [`flags.${name}=null`, ...spelled.map((argument) => argument.replace(/^--/, "flags."))];
  });
}
