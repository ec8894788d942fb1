/**
 * What a new build's target gives up that the old one's declares. Each such change excuses a failure or leaves a test
 * out, so a comparison of two builds of the user's store must not pass. Any other comparison warns.
 */
import { dirname, isAbsolute, join } from "node:path";
import { PACKAGE_FOLDER } from "../host/package.ts";
import { namesOfRows } from "../model/api-rows.ts";
import { type Failure, HEALTH_ENDPOINT, isLogged } from "../model/failure.ts";
import { type FileTarget, isFileTarget, RECOVERY_ELECTIONS, type Target } from "../model/plan.ts";
import { type Loss, lossOf, promisedLoss, type Role } from "../model/roles.ts";
import { type Deviation, traitsOf } from "../model/store-traits.ts";
import { effectiveSettings } from "./effective-settings.ts";
import { logPatternsOf } from "./log-patterns.ts";

/** The sizes at which promises are compared for a role that has as many processes as the plan has members. */
const USUAL_SIZES = [3, 5];

const SHIPPED_FOLDER = join(PACKAGE_FOLDER, "workloads", "targets");

interface Concession {
  /** A noun without its article, such as "rule against revision-gaps". */
  readonly text: string;
  /** Whether a build that still has the failure might pass because of it. True in case of doubt. */
  readonly mayHide: (failure: Failure) => boolean;
  /** True if no file states it. It then counts only for a failure that it may hide. */
  readonly isImplied?: boolean;
}

/** For a concession that changes which requests or faults a run has, and so what it can provoke. */
const anyFailure = (): boolean => true;

/**
 * Whether `changed` is held to what `old` declares: both are the user's own files for one store. Another store may
 * differ, and what faultline ships gains promises with its releases, which must not fail a user's unchanged file.
 */
export function mustKeepPromises(old: Target, changed: Target): boolean {
  return isOwnFile(old) && isOwnFile(changed) && old.name === changed.name;
}

function isOwnFile(target: Target): target is FileTarget {
  return isFileTarget(target) && isAbsolute(target.source) && dirname(target.source) !== SHIPPED_FOLDER;
}

/** One sentence that names all that `changed` gives up, or null. The names are those of the two sides. */
export function whyPromisesLess(
  old: Target,
  changed: Target,
  [oldName, newName]: readonly [string, string],
): string | null {
  const all = concessionsOf(old, changed);
  return all.length === 0 ? null : `${newName} promises less than ${oldName}: it gives up the ${all.join(", the ")}`;
}

/** The texts of all that `changed` gives up, or only of what may hide `failure`. */
export function concessionsOf(old: Target, changed: Target, failure?: Failure): readonly string[] {
  const all = [
    ...lostTraits(old, changed),
    ...lostTolerance(old, changed),
    ...lostRecoveryTime(old, changed),
    ...lostPatterns(old, changed),
    ...lostHealthChecks(old, changed),
  ];
  const counts = ({ mayHide, isImplied }: Concession): boolean =>
    failure === undefined ? !isImplied : mayHide(failure);
  return all.filter(counts).map(({ text }) => text);
}

function lostPatterns(old: Target, changed: Target): readonly Concession[] {
  const kept = logPatternsOf({ target: changed });
  const lost = logPatternsOf({ target: old }).filter((pattern) => !kept.includes(pattern));
  return lost.map((pattern) => ({ text: `pattern ${pattern} of failOnLog`, mayHide: isLogged }));
}

function lostHealthChecks(old: Target, changed: Target): readonly Concession[] {
  // A built-in target is checked without saying so.
  if (!isFileTarget(changed)) return [];
  const before = promisesOf(old);
  const after = promisesOf(changed);
  const isLost = (role: Promised): boolean =>
    role.hasHealthEndpoint === true && successorsOf(role, before, after).some((other) => !other.hasHealthEndpoint);
  const mayHide = (failure: Failure): boolean =>
    failure.kind === "liveness" && (failure.stuck === undefined || failure.stuck === HEALTH_ENDPOINT);
  return before
    .filter(isLost)
    .map(({ name }) => ({ text: `check of ${name}'s health endpoint`, mayHide, isImplied: !isFileTarget(old) }));
}

function lostTraits(old: Target, changed: Target): readonly Concession[] {
  const before = traitsOf(old);
  const after = traitsOf(changed);
  // A store that outgrows the profile kubernetes has to list what the profile excluded anyway.
  const isWidened = before.profile === "kubernetes" && after.profile === "etcd";
  const lacked = isWidened ? [] : (after.lacks ?? []).filter((row) => !before.lacks?.includes(row));
  const ofApi = [
    ...(before.profile === after.profile || isWidened ? [] : [`profile ${before.profile}`]),
    ...(lacked.length === 0 ? [] : [`support for ${new Intl.ListFormat("en-GB").format(namesOfRows(lacked))}`]),
  ];
  return [
    ...ofApi.map((text) => ({ text, mayHide: anyFailure })),
    ...after.deviations.filter((name) => !before.deviations.includes(name)).map(lostRule),
  ];
}

/** The deviations that concern one check. Others change the history or the model, so any check may miss its finding. */
const ONLY_CHECKS: Readonly<Partial<Record<Deviation, string>>> = {
  "cached-serializable-reads": "serializable",
  "shared-watches": "watch",
};

function lostRule(deviation: Deviation): Concession {
  const text = `rule against ${deviation}`;
  // It relaxes no check, but spares the store the requests that would time out.
  if (deviation === "paced-keepalives") return { text, mayHide: ({ kind }) => kind === "liveness" };
  const only = ONLY_CHECKS[deviation];
  return { text, mayHide: (failure) => failure.kind === "violation" && (only === undefined || failure.check === only) };
}

/** A role as far as its promise goes. */
interface Promised extends Pick<Role, "name" | "count" | "isManaged" | "hasHealthEndpoint"> {
  readonly loss: Loss;
}

function promisesOf(target: Target): readonly Promised[] {
  if (!isFileTarget(target)) return [{ name: "members", count: null, loss: "minority", hasHealthEndpoint: true }];
  return target.roles.map((role) => ({ ...role, loss: promisedLoss(role, target.roles) ?? 0 }));
}

function lostTolerance(old: Target, changed: Target): readonly Concession[] {
  const isStated = [old, changed].some((target) => isFileTarget(target) && target.roles[0]?.mayLose !== undefined);
  const before = promisesOf(old);
  const after = promisesOf(changed);
  const isOutage = ({ kind }: Failure): boolean => kind === "liveness";
  return before.flatMap((role) => {
    const successors = successorsOf(role, before, after);
    const isLess = successors.some((other) =>
      USUAL_SIZES.some((size) => lossOf(other.loss, other.count ?? size) < lossOf(role.loss, role.count ?? size)),
    );
    const isSpared = role.isManaged !== true && successors.some(({ isManaged }) => isManaged === true);
    return [
      ...(isLess
        ? [{ text: `promise that ${role.name} may lose ${role.loss}`, mayHide: isOutage, isImplied: !isStated }]
        : []),
      ...(isSpared ? [{ text: `faults on ${role.name}`, mayHide: anyFailure }] : []),
    ];
  });
}

/** The roles of the new file that must keep the promise of `role`. None if the store now does without it. */
function successorsOf(role: Promised, before: readonly Promised[], after: readonly Promised[]): readonly Promised[] {
  // The roles that serve the clients correspond whatever their names.
  if (role === before.at(-1)) return after.slice(-1);
  const oldHelpers = before.slice(0, -1);
  const newHelpers = after.slice(0, -1);
  const namesakes = newHelpers.filter(({ name }) => name === role.name);
  if (namesakes.length > 0) return namesakes;
  const gone = oldHelpers.filter(({ name }) => !newHelpers.some((other) => other.name === name));
  const added = newHelpers.filter(({ name }) => !oldHelpers.some((other) => other.name === name));
  // Renamed roles correspond in their order. If their number has changed, any new one may have taken this one's place.
  return gone.length === added.length ? added.filter((_, index) => gone[index] === role) : added;
}

function lostRecoveryTime(old: Target, changed: Target): readonly Concession[] {
  const recoveryMsOf = (target: Target): number => RECOVERY_ELECTIONS * effectiveSettings({ target }).electionTimeoutMs;
  const isStated = [old, changed].some((target) => isFileTarget(target) && target.availability !== undefined);
  // The checks also wait longer, for example for the members to converge. A longer election timeout alone may be the
  // very fix for a violation, so it counts only for an outage.
  const mayHide = ({ kind }: Failure): boolean => (isStated ? kind !== "crash" : kind === "liveness");
  return recoveryMsOf(changed) > recoveryMsOf(old)
    ? [{ text: `recovery time of ${recoveryMsOf(old) / 1000} s`, mayHide, isImplied: !isStated }]
    : [];
}
