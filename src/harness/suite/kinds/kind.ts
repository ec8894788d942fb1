/** The interface that each kind of suite entry implements. schedule.ts decides when and how often an entry runs. */
import type { Evidence } from "../../model/outcome.ts";
import type { Plan, PlannedFault } from "../../model/plan.ts";
import type { ValidationError } from "../../plan/text.ts";
import type { Registry } from "../../registry.ts";
import type { Purpose } from "../../run/fit/purpose.ts";
import type { LoadedPlan } from "../../run/plan-file.ts";
import type { ResolveContext } from "../../targets/target.ts";
import type { Attempt } from "../attempt.ts";
import type { CommonSpec, Entry, EntrySpec, ListedEntry, Part, PortableEntry } from "../entry.ts";
import type { EntrySettings } from "../file/schema.ts";
import type { ChildReport } from "../run/child.ts";
import type { KnownFailure, Suite } from "../suite.ts";

export interface EntryKind<Spec extends EntrySpec = EntrySpec> {
  readonly part: Part;
  /** What `--list` calls it. */
  readonly label: string;
  /** Whether it checks the host or the harness rather than a target. */
  readonly isSelfCheck: boolean;
  /** Whether it runs its plan as written, so that the suite's thresholds and the plan's warnings apply. */
  readonly takesThresholds: boolean;
  /** Whether a run is repeated if only a stall of the host keeps it from passing. */
  readonly isRetried: boolean;
  /** Whether its cluster starts on the previous build, and is upgraded to the target. Default: false. */
  readonly startsOnPrevious?: true;
  /** The name of the empty plan that stands in if an entry has none. Default: it needs one. */
  readonly emptyPlanName?: string;
  /** Set if the kind must launch its own cluster. It names the kind in the error message, such as "a hunt". */
  readonly launchesAs?: string;

  /** Adds the kind and its own settings to those that all entries have. */
  specOf(common: CommonSpec, written: EntrySettings, against: string | null): Spec;
  /** Whether it runs the previous build: `always`, and then requires one, `if-given`, or `never`. */
  previousUse(spec: Spec): "always" | "if-given" | "never";
  /** What the entry tests. This decides which parts of its plan a target may lack before the entry is skipped. */
  purpose(spec: Spec): Purpose;
  /** The plan's faults that it injects. Null if it does not run the plan's load either. */
  injectedFaults(spec: Spec, loaded: LoadedPlan): readonly PlannedFault[] | null;
  /** The plan as far as it decides which privileges the cluster needs. Null if it needs none. */
  launchedPlan(loaded: LoadedPlan): Plan | null;

  /** The errors in its own settings. `path` is the entry's place in the file. Default: none. */
  errors?(entry: ListedEntry<Spec>, path: Path): readonly ValidationError[];
  /** Why an entry of `known`, at `path`, can never match a failure of this entry. */
  knownErrors(entry: ListedEntry<Spec>, known: KnownFailure, path: Path): readonly ValidationError[];
  /** What is known to keep it from passing, beside the warnings of its plan. Default: nothing. */
  warnings?(entry: Entry<Spec>): readonly string[];

  /** The estimated duration of a run, until there has been one. It is generous. */
  expectedMs(entry: PortableEntry<Spec>): number;
  /** The least that a run takes, if launching and checking take no time. */
  shortestMs(entry: PortableEntry<Spec>): number;
  /** Whether measurements that need a quiet node can fail the suite or enter its baselines. */
  isTimed(entry: PortableEntry<Spec>): boolean;

  /** The entry as it runs, given what the finished runs have shown of the builds. Default: as it was loaded. */
  forBuilds?(entry: Entry<Spec>, builds: BuildFacts): Entry<Spec>;
  /** The command-line arguments of a run, without the program itself and `--out`. */
  arguments(spec: Spec, run: PlannedRun): readonly string[];
  /** The arguments that say where a run writes. Default: `--out` with the suite run's folder. */
  outArguments?(entry: PortableEntry<Spec>, folder: string): readonly string[];
  /** Adds what the child has printed to the attempt, which so far has its exit code and its evidence. */
  read(report: ChildReport, attempt: Attempt, run: EndedRun<Spec>): Attempt | Promise<Attempt>;
  /** The run's evidence, with the failures waived that the builds are catalogued to have. Default: none is. */
  withCatalogued?(attempt: Attempt, entry: Entry<Spec>, builds: BuildFacts): readonly Evidence[];
  /** The run's evidence, with each failure waived that its entries of `known` cover in full. */
  withKnown(attempt: Attempt, known: readonly KnownFailure[], registry: Registry): readonly Evidence[];
  /** Whether a run's folder is worth its space. Its seed is recorded in any case. */
  keepsFolder(attempt: Attempt): boolean;
  /** The page of a run, whose `folder` is relative to `reportsDir`. Null if it is gone. Default: its report. */
  pageOf?(reportsDir: string, folder: string): string | null;
}

export type Path = ValidationError["path"];

/** The previous build, and the suite run's finished runs, which tell the builds' versions. */
export interface BuildFacts {
  readonly against: string | null;
  readonly attempts: readonly Attempt[];
}

/** What a suite passes on to its runs. */
export type RunOptions = Pick<Suite, "against" | "label" | "runtime" | "proxy" | "pluginArguments">;

export interface PlannedRun extends RunOptions {
  /** The entry's target or, with `isPrevious`, the previous build. */
  readonly target: string;
  readonly isPrevious: boolean;
  /** Whether the entry's target is a running cluster. */
  readonly isExternal: boolean;
  readonly seed: number;
}

export interface EndedRun<Spec extends EntrySpec = EntrySpec> {
  readonly entry: PortableEntry<Spec>;
  /** The suite run's folder. */
  readonly folder: string;
  readonly context: ResolveContext;
}
