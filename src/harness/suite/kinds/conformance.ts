/** The entry that runs `faultline conformance`, against the previous build if there is one. */

import { basename, dirname } from "node:path";
import { ROWS_WITH_GATEWAY } from "../../conformance/catalogue.ts";
import { differentialText } from "../../conformance/differential/evidence.ts";
import { countsText } from "../../conformance/matrix.ts";
import { withMissingPathsMerged } from "../../conformance/missing-paths.ts";
import { testedStoreText } from "../../model/build.ts";
import { CONFORMANCE_CHECKS, ROW_CHECK, ROW_CLASSES, shapeInRowClass } from "../../model/failure.ts";
import { headlineOf } from "../../model/outcome.ts";
import { isExternal, loadDurationMs } from "../../model/plan.ts";
import type { ValidationError } from "../../plan/text.ts";
import type { Attempt } from "../attempt.ts";
import type { ConformanceSettings, ConformanceSpec } from "../entry.ts";
import { notOneOf } from "../file/known-errors.ts";
import { withKnownDifferences } from "../result/known-differences.ts";
import type { ConformanceReport } from "../run/child.ts";
import type { KnownFailure } from "../suite.ts";
import { proxyArguments, runtimeArguments } from "./arguments.ts";
import type { EntryKind, Path } from "./kind.ts";

/** Launches, the quick rows, and waiting for leases and elections. */
const FIXED_MS = 40_000;
const ROWS_UNDER_LOAD = 11;
const DEFAULT_LOAD_MS = 3000;
/** The gateway's rows overlap the others, but compete with them for the cores. */
const GATEWAY_MS = 10_000;
/** The duration of the differential test if it finds no difference. */
const DIFFERENTIAL_MS = 65_000;
/** A `known` entry names the requests that differ, so these must be the same in every run. */
const DIFFERENTIAL_SEED = 1;

export const CONFORMANCE: EntryKind<ConformanceSpec> = {
  part: "conformance",
  label: "conformance test",
  isSelfCheck: false,
  takesThresholds: false,
  isRetried: true,
  emptyPlanName: "conformance",
  specOf: (common, { conformance }, against) => ({
    ...common,
    kind: "conformance",
    ...(conformance && { conformance: { ...conformance, differential: conformance.differential && against !== null } }),
  }),
  previousUse: () => "if-given",
  purpose: () => "run",
  // The conformance test sends its own requests in place of a plan's load, even outside the target's profile.
  injectedFaults: () => null,
  // The test needs no privileges: it cuts no link, and a suite does not give it --power-loss.
  launchedPlan: () => null,
  knownErrors: (_, known, path) => knownRowErrors(known, path),
  warnings: ({ plan, target }) =>
    isExternal(plan.target)
      ? [`the cluster-wide rows are left out on ${target}, since they disturb other clients`]
      : [],
  expectedMs: ({ conformance }) => conformanceMs(conformance),
  shortestMs: ({ plan }) => loadDurationMs(plan),
  isTimed: () => false,
  arguments: ({ conformance }, run) => [
    ...["conformance", "--target", run.target],
    ...(run.against === null ? [] : ["--against", run.against]),
    ...(run.isExternal ? ["--skip", "cluster-wide"] : []),
    ...(conformance?.gateway ? ["--gateway"] : []),
    ...(conformance?.duration === undefined ? [] : ["--duration", `${conformance.duration / 1000}s`]),
    ...(conformance?.differential ? ["--differential", "--seed", String(DIFFERENTIAL_SEED)] : []),
    ...(conformance?.differential && conformance.drawnSeed ? ["--extra-seed", String(run.seed)] : []),
    ...runtimeArguments(run),
    ...proxyArguments(run),
    // `faultline conformance` reads no plan, so it needs no --trust.
    ...run.pluginArguments.filter((word) => word !== "--trust"),
  ],
  read: (report, attempt) => ("targets" in report ? { ...attempt, ...rowsOf(report) } : attempt),
  withKnown: (attempt, known, registry) => withMissingPathsMerged(withKnownDifferences(attempt, known, registry)),
  keepsFolder: () => true,
};

/** Estimates how long the test takes on two cores, if no row hangs. */
export function conformanceMs({
  gateway,
  differential,
  drawnSeed,
  duration = DEFAULT_LOAD_MS,
}: Partial<ConformanceSettings> = {}): number {
  const seeds = drawnSeed ? 2 : 1;
  return (
    FIXED_MS + ROWS_UNDER_LOAD * duration + (gateway ? GATEWAY_MS : 0) + (differential ? seeds * DIFFERENTIAL_MS : 0)
  );
}

function rowsOf({ outcome, report, targets }: ConformanceReport): Partial<Attempt> {
  const compared = targets
    .flatMap(({ differential, extraDifferential }) => [differential ?? [], extraDifferential ?? []].flat())
    .map(differentialText);
  const [tested] = targets;
  const bothBuilds = tested?.differential?.builds;
  return {
    ...(tested && { version: testedStoreText({ name: tested.description, build: tested.build }) }),
    ...(bothBuilds && { bothBuilds }),
    headline: headlineOf(outcome, `Rows: ${[...targets.map(countsText), ...compared].join("; ")}`),
    folder: report === null ? null : basename(dirname(report)),
  };
}

export function knownRowErrors(
  { check, rules, class: classes = [] }: KnownFailure,
  path: Path,
): readonly ValidationError[] {
  if (check === null) return rules.flatMap((rule) => notOneOf([...path, "rule"], "rule of a crash", rule, []));
  if (!CONFORMANCE_CHECKS.includes(check))
    return [{ path: [...path, "check"], message: `for conformance, expected ${CONFORMANCE_CHECKS.join(" or ")}` }];
  if (rules.length === 0)
    return [{ path, message: `\`check: ${check}\` needs \`rule\`, or it would accept every failure` }];
  if (check !== ROW_CHECK) return [];
  const ids = ROWS_WITH_GATEWAY.map(({ id }) => id);
  return [
    ...rules.flatMap((rule) => notOneOf([...path, "rule"], "row", rule, ids)),
    ...classes
      .filter((name) => shapeInRowClass(name) === undefined)
      .flatMap((name) => notOneOf([...path, "class"], `class of a row (${ROW_CLASSES.join(", ")})`, name, ROW_CLASSES)),
  ];
}
