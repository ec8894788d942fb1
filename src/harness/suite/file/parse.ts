/** Parses a suite file into a validated `Suite`, with its plans loaded and its self-checks added. */

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { SUITE_POSITION, standardSetting } from "../../model/old-spellings.ts";
import { withoutOfficial } from "../../model/plan.ts";
import { refuseOtherKind } from "../../plan/file-kind.ts";
import { settingTexts } from "../../plan/settings.ts";
import { parseTarget, type TargetSpecs, whyNotTarget } from "../../plan/target.ts";
import { readPlanText, standardized, type ValidationError } from "../../plan/text.ts";
import type { Registry } from "../../registry.ts";
import { secretsIn } from "../../secrets/find.ts";
import { addSecrets } from "../../secrets/known.ts";
import { hasSimulator } from "../../targets/etcd-ts-simulator.ts";
import { locatedTarget, refuseUntrusted } from "../../targets/file/consent.ts";
import { isSameTarget, referredTarget } from "../../targets/same-target.ts";
import { type EntrySpec, type FitOnTarget, type ListedEntry, plansOf } from "../entry.ts";
import type { PlanRequest } from "../fit/entry-plan.ts";
import { bugPlanName } from "../kinds/bug-plans.ts";
import { ENTRY_KINDS, isSelfCheck } from "../kinds/catalogue.ts";
import { ANY_GO_ETCD } from "../result/known.ts";
import type { KnownFailure, LeftOutPlan, ListedSuite, SuiteOverrides } from "../suite.ts";
import { withSuiteMetrics } from "./metrics.ts";
import { ofPreviousStore } from "./previous-store.ts";
import { type EntrySettings, knownFailuresOf, LISTS, readSettings, type SuiteSettings } from "./schema.ts";
import { withThresholds } from "./thresholds.ts";
import { validateSuite } from "./validate.ts";

/** An entry's plan on one target, with the argument that `faultline run` needs for it. */
export interface FoundPlan {
  readonly argument: string;
  readonly registry: Registry;
  readonly fit: FitOnTarget;
}

/** Loads an entry's plan for one of its targets, or resolves with the reason why that target cannot run it. */
export type PlanFinder = (target: string, request: PlanRequest) => Promise<FoundPlan | string>;

/** The folder that a suite's paths are relative to, and whether the user allows its target files to run. */
interface SuiteSource {
  readonly folder: string;
  readonly trust: boolean;
  /** Whether the suite comes with faultline. Default: false. */
  readonly isShipped?: boolean;
}

/**
 * The reference run tracks CPU per request, which depends on the build and the host but not on time spent waiting. It
 * keeps the proxies that it had in earlier releases, or the host would seem to have changed its speed.
 */
const REFERENCE = {
  plan: "steady",
  duration: "4s",
  set: { proxy: "embedded" },
  metrics: ["request.steady.cpu"],
} as const;

/**
 * Parses a suite's YAML. `file` is used only in messages. Rejects with `PlanError`, with one line for each validation
 * error: "file:line:column path: message".
 */
export async function parseSuite(
  text: string,
  file: string,
  find: PlanFinder,
  overrides: SuiteOverrides,
  targetKinds: Registry["targets"],
  { folder, trust, isShipped = false }: SuiteSource = { folder: ".", trust: false },
): Promise<ListedSuite> {
  const written = standardized(readPlanText(text, file, "suite"), SUITE_POSITION);
  addSecrets(secretsIn(written.value));
  refuseOtherKind(written.value, file, "suite");
  const data = withTargetsIn(folder, readSettings(written));
  if (!trust) refuseTargetFiles(data, overrides, file);
  const invalid = targetErrors(data, targetKinds);
  if (invalid.length > 0) throw written.toError(invalid);
  const against = overrides.against ?? data.against ?? null;
  const { fitSettings } = data;
  const missing: ValidationError[] = [];
  const listed: ListedEntry[] = [];
  for (const { kind, path, entry, targets } of entriesOf(data, overrides.targets)) {
    // `--against` asks for the comparisons that run only with it. Nothing else in a gate detects a slower build.
    const mayOverrun = overrides.against !== null && entry.skipWithoutAgainst === true && entry.optional === true;
    const spec = { ...specOf(kind, entry, against), ...(mayOverrun && { mayOverrun }) };
    const chosen = entry.skipWithoutAgainst ? ofPreviousStore(targets, against, targetKinds) : targets;
    // An entry without targets is loaded for etcd-ts, which runs any plan, so that a typo in it is still reported.
    const request =
      chosen.length === 0
        ? { ...spec, targets: ["ts"], against: null, fitSettings: false }
        : { ...spec, targets: chosen, against, fitSettings, isOwnEntry: !isShipped && !isSelfCheck(spec) };
    const found = await Promise.all(request.targets.map((target) => find(target, request)));
    const refusal = found.find((one) => typeof one === "string");
    if (refusal !== undefined) missing.push({ path, message: refusal });
    else listed.push(...listedEntry(spec, found).map((one) => ({ ...one, targets: chosen })));
  }
  const bugPlans = await bugPlansOf(data.bugs, overrides.targets ?? data.targets, find);
  listed.push(...bugPlans.entries);
  // Further validation would only repeat that a plan is missing.
  if (missing.length > 0) throw written.toError(missing);
  const entries = withSuiteMetrics(listed, data.metrics ?? []);
  // Each run of a search has other faults, so its metrics are not compared with the history.
  const tracksMetrics = entries.some(({ part, metrics }) => part !== "search" && metrics.length > 0);
  const failsOnRegression = data.regressions === undefined ? tracksMetrics : data.regressions === "fail";
  const requests = [
    ...data.thresholds.map((name) => ({ kind: "threshold", name }) as const),
    // With `regressions: warn`, the user asks for no judgement of the metrics.
    ...(failsOnRegression ? (data.metrics ?? []) : []).map((name) => ({ kind: "metric", name }) as const),
  ];
  const suite: ListedSuite = {
    name: data.name,
    description: data.description,
    ...(isShipped && { isShipped }),
    requests: isShipped ? [] : requests,
    budgetMs: data.budget,
    against,
    ...(data.fitSettings && { fitsSettings: true }),
    entries,
    leftOut: [],
    leftOutBugPlans: bugPlans.leftOut,
    known: knownFailuresOf(data.known, written),
    failsOnRegression,
    accepted: data.accepted.map(({ since, plan, target, metric }) => ({ since, plan, target, metric })),
    label: null,
    pluginArguments: [],
    pluginHashes: hashPlugins(entries),
    keep: data.keep,
  };
  const extended = withThresholds(suite, data.thresholds);
  const errors = [
    ...validateSuite(data, suite, overrides),
    ...extended.errors.map(({ index, message }) => ({ path: ["thresholds", index], message })),
  ];
  if (errors.length > 0) throw written.toError(errors);
  return {
    ...extended.suite,
    entries: withCoreFirst(extended.suite.entries, data.core).filter(({ targets }) => targets.length > 0),
    leftOut: entries.filter(({ targets }) => targets.length === 0),
    known: suite.known.flatMap((known) => forEachTarget(known, entries, targetKinds)),
    accepted: suite.accepted.flatMap((one) =>
      one.target === undefined ? one : spellingsOf(one.target, entries).map((target) => ({ ...one, target })),
    ),
  };
}

function withCoreFirst(entries: readonly ListedEntry[], core: readonly string[]): readonly ListedEntry[] {
  const first = entries.filter(({ part }) => part === "before" || part === "mustFail");
  const rest = entries.filter((entry) => !first.includes(entry));
  const isCore = ({ part, name }: ListedEntry): boolean => part !== "after" && core.includes(name);
  return [
    ...first,
    ...rest.filter(isCore).map((entry) => ({ ...entry, isCore: true as const })),
    ...rest.filter((entry) => !isCore(entry)),
  ];
}

/** An entry for each of the plans, with those of the targets that can run it. */
async function bugPlansOf(
  plans: readonly string[],
  targets: readonly string[],
  find: PlanFinder,
): Promise<{ readonly entries: readonly ListedEntry[]; readonly leftOut: readonly LeftOutPlan[] }> {
  const entries: ListedEntry[] = [];
  const leftOut: LeftOutPlan[] = [];
  for (const plan of plans.map(bugPlanName)) {
    const spec = specOf("bugs", { plan }, null);
    const request = { ...spec, targets, against: null, fitSettings: false };
    const found = await Promise.all(targets.map((target) => find(target, request)));
    entries.push(...listedEntry(spec, found));
    for (const [i, reason] of found.entries())
      if (typeof reason === "string") leftOut.push({ name: plan, target: targets[i] as string, reason });
  }
  return { entries, leftOut };
}

/** The entry with the targets for which its plan was found. Empty if there are none. */
function listedEntry(spec: EntrySpec, results: readonly (FoundPlan | string)[]): readonly ListedEntry[] {
  const found = results.filter((one) => typeof one !== "string");
  const fits = found.map(({ fit }) => fit);
  const targets = fits.map(({ target }) => target);
  return found.slice(0, 1).map(({ argument, registry }) => ({ ...spec, argument, registry, targets, fits }));
}

/** An entry for each target of the suite that `known` means, as the suite spells it. */
export function forEachTarget(
  known: KnownFailure,
  entries: readonly ListedEntry[],
  kinds: Registry["targets"],
): readonly KnownFailure[] {
  if (known.target !== ANY_GO_ETCD) return spellingsOf(known.target, entries).map((target) => ({ ...known, target }));
  const goKinds = kinds.filter(({ implementation }) => implementation === "go-etcd");
  return [...new Set(entries.flatMap(({ targets }) => targets).map(withoutOfficial))]
    .filter((target) => parseTarget(target, goKinds) !== null)
    .map((target) => ({ ...known, target }));
}

/** The texts under which the entries run `target`, since results are matched by text. Itself if none runs it. */
function spellingsOf(target: string, entries: readonly ListedEntry[]): readonly string[] {
  const all = new Set(entries.flatMap(({ targets }) => targets));
  // `+official` is no spelling of a path: it has a history of its own, and `knownOf` disregards it.
  const same = [...all].filter((one) => withoutOfficial(one) !== withoutOfficial(target) && isSameTarget(one, target));
  return all.has(target) || same.length === 0 ? [target, ...same] : same;
}

/** Rewrites the paths of target files, which are relative to the suite, for the working directory. */
function withTargetsIn(folder: string, data: SuiteSettings): SuiteSettings {
  const locate = (text: string): string => locatedTarget(text, folder);
  const one = <T extends { readonly target?: string | undefined }>(item: T): T =>
    item.target === undefined ? item : { ...item, target: locate(item.target) };
  const referring = <T extends { readonly target?: string | undefined }>(item: T): T =>
    item.target === undefined ? item : { ...item, target: referredTarget(locate(item.target), folder) };
  const list = (part: (typeof LISTS)[number]): readonly EntrySettings[] =>
    data[part].map((entry) => (entry.targets === undefined ? entry : { ...entry, targets: entry.targets.map(locate) }));
  return {
    ...data,
    ...Object.fromEntries(LISTS.map((part) => [part, list(part)])),
    targets: data.targets.map(locate),
    against: data.against && locate(data.against),
    reference: data.reference && locate(data.reference),
    mustFail: data.mustFail && one(data.mustFail),
    known: data.known.map(referring),
    accepted: data.accepted.map(referring),
  };
}

/** Throws `PlanError` if the suite would run a target file that the command line does not name. */
function refuseTargetFiles(data: SuiteSettings, { targets, against }: SuiteOverrides, file: string): void {
  const allowed = [...(targets ?? []), against];
  const used = [...entriesOf(data, targets).flatMap((entry) => entry.targets), against ?? data.against ?? ""];
  for (const text of used) if (!allowed.includes(text)) refuseUntrusted(text, file, "--trust");
}

function targetErrors(data: SuiteSettings, kinds: TargetSpecs): readonly ValidationError[] {
  const check = (text: string | undefined, ...path: ValidationError["path"]): readonly ValidationError[] =>
    text === undefined || parseTarget(text, kinds) !== null ? [] : [{ path, message: whyNotTarget(text, kinds) }];
  const checkAll = (texts: readonly string[] | undefined, ...path: ValidationError["path"]) =>
    (texts ?? []).flatMap((text, i) => check(text, ...path, "targets", i));
  return [
    ...checkAll(data.targets),
    ...check(data.against, "against"),
    ...check(data.reference, "reference"),
    ...check(data.mustFail?.target, "mustFail", "target"),
    ...LISTS.flatMap((part) => data[part].flatMap(({ targets }, i) => checkAll(targets, part, i))),
    ...knownTargetErrors(data.known, kinds),
    ...data.accepted.flatMap(({ target }, i) => check(target, "accepted", i, "target")),
  ];
}

export function knownTargetErrors(
  known: readonly Pick<KnownFailure, "target">[],
  kinds: TargetSpecs,
): readonly ValidationError[] {
  return known.flatMap(({ target }, i) =>
    target === ANY_GO_ETCD || parseTarget(target, kinds) !== null
      ? []
      : [{ path: ["known", i, "target"], message: whyNotTarget(target, kinds) }],
  );
}

function hashPlugins(entries: readonly ListedEntry[]): ListedSuite["pluginHashes"] {
  const files = new Set(entries.flatMap(plansOf).flatMap(({ plugins = [] }) => plugins));
  return new Map([...files].map((file) => [file, createHash("sha256").update(readFileSync(file)).digest("hex")]));
}

interface LocatedEntry {
  readonly kind: EntrySpec["kind"];
  readonly path: ValidationError["path"];
  readonly entry: EntrySettings;
  readonly targets: readonly string[];
}

function simulationEntries({ simulation }: SuiteSettings, targets: readonly string[]): readonly LocatedEntry[] {
  if (simulation === undefined) return [];
  const entry = { plan: "", name: "simulation", simulation };
  return [{ kind: "simulation", path: ["simulation"], entry, targets: targets.filter(hasSimulator) }];
}

function conformanceEntries({ conformance }: SuiteSettings, targets: readonly string[]): readonly LocatedEntry[] {
  if (conformance === false) return [];
  const entry = { plan: "", name: "conformance", ...(conformance !== true && { conformance }) };
  return [{ kind: "conformance", path: ["conformance"], entry, targets }];
}

/** All entries, including the self-checks, in the order of `PARTS`. */
function entriesOf(data: SuiteSettings, targets: readonly string[] | null): readonly LocatedEntry[] {
  const { reference, mustFail } = data;
  const selfCheck = (kind: LocatedEntry["kind"], path: string, entry: EntrySettings, target: string): LocatedEntry => ({
    kind,
    path: [path],
    entry,
    targets: [target],
  });
  const check = (kind: "before" | "after"): readonly LocatedEntry[] =>
    reference === undefined ? [] : [selfCheck(kind, "reference", REFERENCE, reference)];
  return [
    ...check("before"),
    ...(mustFail === null ? [] : [selfCheck("mustFail", "mustFail", { plan: mustFail.plan }, mustFail.target)]),
    ...simulationEntries(data, targets ?? data.targets),
    ...conformanceEntries(data, targets ?? data.targets),
    ...LISTS.flatMap((part) =>
      data[part].map((entry, i) => ({
        kind: part,
        path: [part, i],
        entry,
        targets: targets ?? entry.targets ?? data.targets,
      })),
    ),
    ...check("after"),
  ];
}

function specOf(name: EntrySpec["kind"], entry: EntrySettings, against: string | null): EntrySpec {
  const { plan: argument, rate, duration, members, budget, set = {}, thresholds = [] } = entry;
  const kind = ENTRY_KINDS[name];
  const common = {
    part: kind.part,
    name: entry.name ?? argument,
    argument,
    scale: {
      ...(rate === undefined ? {} : { rate }),
      ...(duration === undefined ? {} : { duration }),
      ...(members === undefined ? {} : { members }),
      ...(budget === undefined ? {} : { budget }),
    },
    set: Object.entries(set).flatMap(([path, value]) => settingTexts({ [standardSetting(path).path]: value })),
    thresholds,
    metrics: entry.metrics ?? [],
    ...(entry.optional === true && { isOptional: true as const }),
  };
  return kind.specOf(common, entry, against);
}
