/** What the runs of a hunt exercised, out of everything that the registered kinds declare. */
import type { RunEvent } from "../../model/events.ts";
import { OPERATION_CLASSES } from "../../model/operations.ts";
import type { Plan, PlannedFault } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { settingsOf } from "../../plan/workloads.ts";
import type { Registry } from "../../registry.ts";

export type CoverageArea = "fault" | "workload" | "operation" | "check";

/** How many runs exercised one kind. */
export interface Coverage {
  readonly area: CoverageArea;
  readonly name: string;
  /** The runs whose plans had it. */
  readonly planned: number;
  /** The runs in which a fault took effect, a request succeeded, or a check reached a verdict. */
  readonly verified: number;
  /** The rules, features and situations of a check that none of the verified runs exercised. */
  readonly missing: readonly string[];
}

interface RunRecords {
  readonly plan: Plan;
  readonly events: readonly RunEvent[];
  readonly verdict: Pick<Verdict, "checks">;
  readonly samples: Pick<Samples, "account" | "total">;
}

/** The coverage of one run, whose counts are 0 or 1. */
export function coverageOfRun({ plan, events, verdict, samples }: RunRecords, registry: Registry): readonly Coverage[] {
  const row = (area: CoverageArea, name: string, isVerified: boolean, missing: readonly string[] = []): Coverage => ({
    area,
    name,
    planned: 1,
    verified: Number(isVerified),
    missing: isVerified ? missing : [],
  });
  const effective = effectiveFaults(events);
  const served = (samples.account ?? []).filter(({ outcomes }) => outcomes.ok > 0).map(({ workload }) => workload);
  const succeeded = (samples.total?.classes ?? []).filter(({ ok }) => ok > 0).map((summary) => summary.class);
  const faults = [...Map.groupBy(disturbances(plan, registry), ({ fault }) => fault.kind)];
  const workloads = registry.workloads.filter((kind) => settingsOf(plan, kind) !== null);
  const operations = OPERATION_CLASSES.filter((name) => plan.phases.some(({ mix }) => (mix[name] ?? 0) > 0));
  return [
    ...faults.map(([kind, injections]) =>
      row(
        "fault",
        kind,
        injections.some(({ name }) => effective.has(name)),
      ),
    ),
    ...workloads.map(({ name }) => row("workload", name, served.includes(name))),
    ...operations.map((name) => row("operation", name, succeeded.includes(name))),
    ...verdict.checks.map(({ check, verdict: result, notExercised = [], situations = [] }) => {
      const absent = situations.filter(({ arose }) => !arose).map(({ app, tests }) => `${tests} in ${app}`);
      return row("check", check, result !== "unknown", [...notExercised, ...absent]);
    }),
  ];
}

/** The plan's faults, without those that only observe. */
export function disturbances({ faults }: Plan, { faults: kinds }: Pick<Registry, "faults">): readonly PlannedFault[] {
  return faults.filter(({ fault }) => kinds.find(({ name }) => name === fault.kind)?.onlyObserves?.(fault) !== true);
}

function effectiveFaults(events: readonly RunEvent[]): ReadonlySet<string> {
  const names = new Set(events.flatMap((event) => (event.kind === "fault-injected" ? [event.fault] : [])));
  for (const event of events) if (event.kind === "fault-unproven") names.delete(event.fault);
  return names;
}

/** Adds up the rows of each kind, so that the result does not grow with the number of runs. */
export function mergeCoverage(rows: readonly Coverage[]): readonly Coverage[] {
  return [...Map.groupBy(rows, ({ area, name }) => `${area} ${name}`).values()].map((ofKind) =>
    ofKind.reduce(addCoverage),
  );
}

function addCoverage(a: Coverage, b: Coverage): Coverage {
  const lacks = ({ verified, missing }: Coverage, feature: string): boolean =>
    verified === 0 || missing.includes(feature);
  const missing = [...new Set([...a.missing, ...b.missing])].filter(
    (feature) => lacks(a, feature) && lacks(b, feature),
  );
  return { ...a, planned: a.planned + b.planned, verified: a.verified + b.verified, missing };
}

/** A kind that no run verified, or a part of a check that none exercised. */
export interface Unreached {
  readonly area: CoverageArea;
  readonly name: string;
  readonly reason:
    | "unverified"
    | "not-exercised"
    | "not-drawn"
    | "needs-application"
    | "needs-load"
    | "needs-build"
    | "never-drawn";
}

export function unreachedIn(
  coverage: readonly Coverage[],
  { faults, workloads, checks }: Registry,
): readonly Unreached[] {
  const declared: readonly Unreached[] = [
    ...faults.map((kind): Unreached => ({ area: "fault", name: kind.name, reason: whyUnplanned(kind) })),
    ...workloads.map((kind): Unreached => ({ area: "workload", name: kind.name, reason: whyUnplanned(kind) })),
    ...OPERATION_CLASSES.map((name): Unreached => ({ area: "operation", name, reason: "not-drawn" })),
    ...checks.map(
      ({ name, subject }): Unreached => ({
        area: "check",
        name,
        reason: subject === "application" ? "needs-application" : "needs-load",
      }),
    ),
  ];
  return declared.flatMap((kind): Unreached[] => {
    const row = coverage.find(({ area, name }) => area === kind.area && name === kind.name);
    if (row === undefined) return [kind];
    if (row.verified === 0) return [{ ...kind, reason: "unverified" }];
    return row.missing.map((feature) => ({ ...kind, name: `${kind.name} (${feature})`, reason: "not-exercised" }));
  });
}

function whyUnplanned(
  kind: Pick<Registry["faults"][number], "name" | "ranges" | "needsApp" | "programs">,
): Unreached["reason"] {
  if (kind.needsApp) return "needs-application";
  if (kind.ranges?.weight === 0) return "never-drawn";
  return kind.programs === undefined ? "not-drawn" : "needs-build";
}
