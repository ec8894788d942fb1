/**
 * Decides which parts of an entry a target loses. Each loss is a `PlanChange`, or the reason why the entry is skipped.
 * In order, a target may lose:
 *
 * 1. the entry's own settings that a build rules out, if the suite has `fitSettings`;
 * 2. the parts of the plan that a target file lacks, or the entry if it would then test nothing, and with `fitSettings`
 *    the upgrade of a target file in containers;
 * 3. the entry, if it has `skipIfUnsupported` and the build cannot take one of its faults;
 * 4. its `optionalSettings` instead, if it then need not be skipped;
 * 5. the thresholds, limits and metrics that the remaining plan cannot measure.
 *
 * A bug plan loses nothing, or is left out. Whatever else a target cannot do is an error. If the user asked to have a
 * lost part judged, and has not agreed to its loss, the entry records that, and cannot pass.
 */
import { assert } from "../../../base/assert.ts";
import { knownMetrics } from "../../metrics/known.ts";
import type { PlanChange } from "../../model/fit.ts";
import { splitMetricName } from "../../model/metric.ts";
import { isFileTarget } from "../../model/plan.ts";
import { PlanError } from "../../plan/error.ts";
import { readTarget } from "../../plan/target.ts";
import { isDecidable, isMeasurable, namesOwnMember, withSubstitutes } from "../../run/fit/fit.ts";
import { isShippedPlan, loadFitted, orRefusal, REFERENCE } from "../../run/fit/load.ts";
import { lostRequests } from "../../run/fit/requests.ts";
import { engineImages } from "../../run/launch/given-image.ts";
import { FILES_UPGRADE_AS_PROCESSES, whyImpossible, whyOutsideProfile } from "../../run/launch/possible.ts";
import type { LoadedPlan } from "../../run/plan-file.ts";
import { requireAccess } from "../access.ts";
import { type Entry, isBugPlan, limitsOf, skipsIfUnsupported, type TargetFit } from "../entry.ts";
import { limitErrors } from "../file/limits.ts";
import { entryKind, isSelfCheck } from "../kinds/catalogue.ts";
import { gatesMetrics } from "../result/requests.ts";
import { parseOnBaseline } from "../result/tracked.ts";
import type { Suite } from "../suite.ts";
import { type EntryOptions, loadEntryPlan, type PlanRequest, planOptions, sidesOf } from "./entry-plan.ts";
import { acceptedSettings, canStartPlan, type Prospect, type Side, settingName } from "./fit-settings.ts";

/** A fit, and the registry that its plans were parsed with. */
type LoadedFit = TargetFit & Pick<LoadedPlan, "registry">;

/** Adapts the entry's plan to what `target` supports. Rejects with a usage error if the target cannot run it. */
export async function fitToTarget(target: string, request: PlanRequest, options: EntryOptions): Promise<LoadedFit> {
  if (isBugPlan(request)) return await wholePlan(target, request, options);
  const fit = await withoutRuledOutSettings(target, request, options);
  return fit.whyUnfit === undefined ? fit : await withoutOptionalSettings(fit, target, request, options);
}

/** Resolves with `skipped` unless the entry runs without those settings. */
async function withoutOptionalSettings(
  skipped: LoadedFit,
  target: string,
  request: PlanRequest,
  options: EntryOptions,
): Promise<LoadedFit> {
  const paths = request.kind === "plans" ? (request.optionalSettings ?? []) : [];
  if (paths.length === 0) return skipped;
  const set = [...request.set, ...paths.map((path) => `${path}=null`)];
  const fit = await withoutRuledOutSettings(target, { ...request, set }, options);
  if (fit.whyUnfit !== undefined) return skipped;
  return { ...fit, written: skipped.written, changes: [...leftOut("setting", paths, []), ...fit.changes] };
}

/** A plan that was changed to fit would no longer provoke its bug, so the target must take all of it. */
async function wholePlan(target: string, request: PlanRequest, options: EntryOptions): Promise<LoadedFit> {
  const loaded = await loadEntryPlan(target, request, options, whyImpossible);
  const { plan } = loaded;
  requireAccess(loaded, request, target, options);
  // A target kind with `flagSupport` translates the plan's flags for its build, so they need no check here.
  const hasKnownFlags = options.registry.targets.some((kind) => kind.name === plan.target.kind && kind.flagSupport);
  if (!hasKnownFlags && !canStartPlan({ target: plan.target, acceptsFlag: null }, plan))
    throw new PlanError(`${target} may lack the flags or users of ${request.argument}`);
  return unchanged(loaded, request);
}

async function withoutRuledOutSettings(
  target: string,
  request: PlanRequest,
  options: EntryOptions,
): Promise<LoadedFit> {
  const onReference = async (set: readonly string[]): Promise<LoadedPlan | null> => {
    const anywhere = { ...options, runtime: undefined, proxy: undefined };
    const alone = { ...request, set, against: REFERENCE };
    const loaded = await orRefusal(loadEntryPlan(REFERENCE, alone, anywhere, whyImpossible));
    return loaded instanceof Error ? null : loaded;
  };
  const mayLose = request.fitSettings && request.set.length > 0 && !isSelfCheck(request);
  const written = mayLose ? await onReference(request.set) : null;
  if (written === null) return await withoutLackingParts(target, request, options);
  const against = options.isAgainstUnknown === true ? null : request.against;
  const names = [...new Set(sidesOf(target, request, options))];
  const set = await acceptedSettings({
    set: request.set,
    plan: written.plan,
    sides: await Promise.all(names.map((name) => sideOf(name, request, options))),
    previous: against === null ? null : await sideOf(against, request, options),
    planWith: async (some) => (await onReference(some))?.plan ?? null,
  });
  const fit = await withoutLackingParts(target, { ...request, set }, options);
  const lost = leftOut("setting", request.set, set).map((change) => ({ ...change, name: settingName(change.name) }));
  return lost.length === 0 ? fit : { ...fit, written: written.plan, changes: [...lost, ...fit.changes] };
}

/** Describes what one build supports. To test it in isolation, it also plays the previous build's role. */
async function sideOf(name: string, request: PlanRequest, options: EntryOptions): Promise<Side> {
  const kinds = options.registry.targets;
  const target = readTarget(name, kinds, "suite");
  const readImage = engineImages(process.env);
  const context = { environment: process.env, log: () => undefined, signal: new AbortController().signal, readImage };
  // Without `--trust`, loading a suite runs only the programs that the command line names.
  const mayRun = options.trust === true || [...(options.target ?? []), options.against].includes(name);
  const acceptsFlag = await kinds.find((kind) => kind.name === target.kind)?.flagSupport?.(target, context, mayRun);
  const prospectWith = async (set: readonly string[]): Promise<Prospect> => {
    const alone = { ...request, set, targets: [name], against: name };
    const fit = await orRefusal(withoutLackingParts(name, alone, { ...options, refusesImpossible: true }));
    if (fit instanceof Error) return "refused";
    return fit.whyUnfit === undefined ? "runs" : "skipped";
  };
  return { name, target, acceptsFlag: acceptsFlag ?? null, prospectWith };
}

async function withoutLackingParts(target: string, request: PlanRequest, options: EntryOptions): Promise<LoadedFit> {
  const { argument } = request;
  const kind = entryKind(request);
  const sides = sidesOf(target, request, options);
  const targets = sides.map((text) => readTarget(text, options.registry.targets, "suite"));
  if (argument === "" || kind.isSelfCheck || !targets.some(isFileTarget))
    return await unlessUnsupported(target, request, options, null);
  if (kind.startsOnPrevious && request.fitSettings && options.runtime === "docker")
    return await withoutUpgrade(request, options);
  const loadOnAll = async (set: readonly string[]): Promise<LoadedPlan> => {
    // An upgrade's plan already includes both builds, so it is loaded only once.
    const others = kind.startsOnPrevious ? [] : sides.filter((side) => side !== target);
    for (const side of others) await loadEntryPlan(side, { ...request, set }, options, whyImpossible);
    return await loadEntryPlan(target, { ...request, set }, options, whyImpossible);
  };
  const wanted = { argument, options: planOptions(target, request, options), targets, purpose: kind.purpose(request) };
  const fitted = await orRefusal(loadFitted(wanted, loadOnAll));
  if (fitted instanceof Error) return await unlessUnsupported(target, request, options, fitted);
  const { loaded, original, settings, changes, whyPointless } = fitted;
  const written = original ?? loaded;
  assert(written !== null, "a plan that does not run has an original");
  const lostFaults = changes.filter((one) => one.kind === "fault" && one.becomes === undefined);
  const mayLoseFaults = skipsIfUnsupported(request) && lostFaults.length > 0;
  if (whyPointless !== null) {
    const isLost = request.isOwnEntry === true && !mayLoseFaults;
    return { ...unchanged(written, request), whyUnfit: whyPointless, ...(isLost && { isLost }) };
  }
  requireAccess(loaded, request, target, options);
  const lost = unconsentedLosses(changes, lostFaults, written, request);
  return {
    ...unchanged(written, request),
    plan: loaded.plan,
    set: [...request.set, ...settings],
    changes,
    ...(lost.length > 0 && { lostRequests: lost }),
  };
}

/** What the user has written in the plan or in the entry's `set`, and no key of the suite allows to be left out. */
function unconsentedLosses(
  changes: readonly PlanChange[],
  lostFaults: readonly PlanChange[],
  written: LoadedPlan,
  request: PlanRequest,
): readonly PlanChange[] {
  const isOwnPlan = !isShippedPlan(request.argument);
  const set = request.isOwnEntry === true && !request.fitSettings ? request.set : [];
  const lost = lostRequests(changes, written, { isOwnPlan, set });
  if (skipsIfUnsupported(request)) return lost.filter((one) => !isOnLostFault(one, changes));
  const hasOwnFaults = isOwnPlan || set.some((text) => ["faults", "faults.+"].includes(settingName(text)));
  return hasOwnFaults && entryKind(request).purpose(request) === "run" ? [...lostFaults, ...lost] : lost;
}

/** Whether a threshold or a metric names the interval of a fault that `changes` leave out. */
function isOnLostFault({ name }: PlanChange, changes: readonly PlanChange[]): boolean {
  const [metric = ""] = name.trim().split(/[\s<>]/, 1);
  const faults = splitMetricName(metric)?.where.split("+") ?? [];
  return changes.some((one) => one.kind === "fault" && one.becomes === undefined && faults.includes(one.name));
}

/** The plan is loaded for the reference store, so that a typo in it is still reported. */
async function withoutUpgrade(request: PlanRequest, options: EntryOptions): Promise<LoadedFit> {
  const written = await loadEntryPlan(REFERENCE, { ...request, against: REFERENCE }, options, () => null);
  return { ...unchanged(written, request), whyUnfit: FILES_UPGRADE_AS_PROCESSES };
}

/**
 * Loads the plan as written, and applies `skipIfUnsupported`. If loading fails, it rejects with `refusal`, the error
 * from fitting the plan, which is more specific.
 */
async function unlessUnsupported(
  target: string,
  request: PlanRequest,
  options: EntryOptions,
  refusal: Error | null,
): Promise<LoadedFit> {
  const { runtime, proxy, refusesImpossible = false } = options;
  const whyRefused = refusesImpossible || (runtime ?? proxy) !== undefined ? whyImpossible : whyOutsideProfile;
  const maySkip = skipsIfUnsupported(request);
  const whyInvalid = (loaded: LoadedPlan): string | null => whyRefused(maySkip ? withoutFaults(loaded) : loaded);
  const loaded = await loadEntryPlan(target, request, options, whyInvalid).catch((error: Error) => {
    throw refusal ?? error;
  });
  requireAccess(loaded, request, target, options);
  // The baseline of a comparison needs an image too.
  if (runtime !== undefined && request.kind === "compare" && request.against !== null)
    requireAccess(
      await loadEntryPlan(request.against, request, options, whyRefused),
      request,
      request.against,
      options,
    );
  const whyUnfit = maySkip && whyImpossible(withoutFaults(loaded)) === null ? whyImpossible(loaded) : null;
  return { ...unchanged(loaded, request), ...(whyUnfit !== null && { whyUnfit }) };
}

/** `skipIfUnsupported` covers only the faults of a plan. Nothing else in it may be impossible. */
function withoutFaults(loaded: LoadedPlan): LoadedPlan {
  return { ...loaded, plan: { ...loaded.plan, faults: [] } };
}

function unchanged({ plan, registry }: LoadedPlan, { set }: PlanRequest): LoadedFit {
  return { written: plan, plan, registry, set, changes: [] };
}

/**
 * The entry without the thresholds, limits and metrics that its plan cannot measure. A skipped one has none. Those that
 * the user wrote move with their operations.
 */
export function withoutUnmeasurable(
  entry: Entry,
  suite: Pick<Suite, "isShipped" | "requests" | "failsOnRegression">,
): Entry {
  const { plan, changes = [], inherited = [] } = entry;
  const isRun = entry.whyUnfit === undefined;
  const hasMetric = (name: string): boolean => knownMetrics(plan).has(name) && isMeasurable(name, plan);
  // An external cluster may have a member of any name, so a site that was left out would be taken for one.
  const hasLostSites = changes.some(({ kind, name }) => kind === "setting" && name.split(".")[0] === "topology");
  const canDecide = (text: string): boolean => {
    const metric = parseOnBaseline(text)?.metric;
    if (metric !== undefined) return hasMetric(metric);
    return isDecidable(text, plan) && !(hasLostSites && namesOwnMember(text, plan));
  };
  const isUsers = (text: string): boolean => !suite.isShipped || suite.requests.some(({ name }) => name === text);
  const moved = (text: string): string => (isUsers(text) ? withSubstitutes(text, changes) : text);

  const own: PlanChange[] = [];
  const fit = (
    kind: PlanChange["kind"],
    texts: readonly string[],
    isPossible: (text: string, kept: readonly string[]) => boolean,
  ): readonly string[] => {
    const kept: string[] = [];
    for (const name of texts) {
      const becomes = moved(name);
      const isKept = isRun && (kept.includes(becomes) || isPossible(becomes, kept));
      if (isKept && !kept.includes(becomes)) kept.push(becomes);
      if (!isKept || becomes !== name) own.push({ kind, name, ...(isKept && { becomes }) });
    }
    return kept;
  };
  const thresholds = fit("threshold", entry.thresholds, canDecide);
  const limits = fit("limit", limitsOf(entry), (text, kept) => limitErrors([...kept, text], plan)?.length === 0);
  const metrics = fit("metric", entry.metrics, hasMetric);

  const isLostRequest = (change: PlanChange): boolean =>
    change.becomes === undefined &&
    !inherited.includes(change.name) &&
    (change.kind !== "metric" || gatesMetrics(entry, suite)) &&
    !(skipsIfUnsupported(entry) && isOnLostFault(change, changes));
  const lost = [...(entry.lostRequests ?? []), ...(isRun && !suite.isShipped ? own.filter(isLostRequest) : [])];
  const all = [...changes, ...own];
  return {
    ...(entry.kind === "compare" ? { ...entry, limits } : entry),
    thresholds,
    metrics,
    ...(inherited.length > 0 && { inherited: inherited.map(moved) }),
    ...(all.length > 0 && { changes: all }),
    ...(lost.length > 0 && { lostRequests: lost }),
  };
}

function leftOut(kind: PlanChange["kind"], before: readonly string[], kept: readonly string[]): readonly PlanChange[] {
  return before.filter((name) => !kept.includes(name)).map((name) => ({ kind, name }));
}
