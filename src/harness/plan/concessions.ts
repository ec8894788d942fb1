/**
 * What a new build's target gives up that the old one's declares. Each such change excuses a failure or leaves a test
 * out, so a comparison of the two builds must not pass.
 */
import { namesOfRows } from "../model/api-rows.ts";
import { isFileTarget, RECOVERY_ELECTIONS, type Target } from "../model/plan.ts";
import { type Loss, lossOf, promisedLoss, type Role } from "../model/roles.ts";
import { traitsOf } from "../model/store-traits.ts";
import { effectiveSettings } from "./effective-settings.ts";
import { logPatternsOf } from "./log-patterns.ts";

/** The sizes at which promises are compared for a role that has as many processes as the plan has members. */
const USUAL_SIZES = [3, 5];

/** One sentence that names all that `changed` gives up, or null. The names are those of the two sides. */
export function whyPromisesLess(
  old: Target,
  changed: Target,
  [oldName, newName]: readonly [string, string],
): string | null {
  const all = concessionsOf(old, changed);
  return all.length === 0 ? null : `${newName} promises less than ${oldName}: it gives up the ${all.join(", the ")}`;
}

/** Each is a noun without its article, such as "rule against revision-gaps". */
export function concessionsOf(old: Target, changed: Target): readonly string[] {
  return [
    ...lostTraits(old, changed),
    ...lostTolerance(old, changed),
    ...lostRecoveryTime(old, changed),
    ...lostPatterns(old, changed),
    ...lostHealthChecks(old, changed),
  ];
}

function lostPatterns(old: Target, changed: Target): readonly string[] {
  const kept = logPatternsOf({ target: changed });
  const lost = logPatternsOf({ target: old }).filter((pattern) => !kept.includes(pattern));
  return lost.map((pattern) => `pattern ${pattern} of failOnLog`);
}

function lostHealthChecks(old: Target, changed: Target): readonly string[] {
  // A built-in target is checked without saying so.
  if (!isFileTarget(changed)) return [];
  const before = promisesOf(old);
  const after = promisesOf(changed);
  const isLost = (role: Promised): boolean =>
    role.hasHealthEndpoint === true && successorsOf(role, before, after).some((other) => !other.hasHealthEndpoint);
  return before.filter(isLost).map(({ name }) => `check of ${name}'s health endpoint`);
}

function lostTraits(old: Target, changed: Target): readonly string[] {
  const before = traitsOf(old);
  const after = traitsOf(changed);
  // A store that outgrows the profile kubernetes has to list what the profile excluded anyway.
  const isWidened = before.profile === "kubernetes" && after.profile === "etcd";
  const lacked = isWidened ? [] : (after.lacks ?? []).filter((row) => !before.lacks?.includes(row));
  return [
    ...(before.profile === after.profile || isWidened ? [] : [`profile ${before.profile}`]),
    ...(lacked.length === 0 ? [] : [`support for ${new Intl.ListFormat("en-GB").format(namesOfRows(lacked))}`]),
    ...after.deviations.filter((name) => !before.deviations.includes(name)).map((name) => `rule against ${name}`),
  ];
}

/** A role as far as its promise goes. */
interface Promised extends Pick<Role, "name" | "count" | "isManaged" | "hasHealthEndpoint"> {
  readonly loss: Loss;
}

function promisesOf(target: Target): readonly Promised[] {
  if (!isFileTarget(target)) return [{ name: "members", count: null, loss: "minority" }];
  return target.roles.map((role) => ({ ...role, loss: promisedLoss(role, target.roles) ?? 0 }));
}

function lostTolerance(old: Target, changed: Target): readonly string[] {
  const isStated = [old, changed].some((target) => isFileTarget(target) && target.roles[0]?.mayLose !== undefined);
  const before = promisesOf(old);
  const after = promisesOf(changed);
  return before.flatMap((role) => {
    const successors = successorsOf(role, before, after);
    const isLess = successors.some((other) =>
      USUAL_SIZES.some((size) => lossOf(other.loss, other.count ?? size) < lossOf(role.loss, role.count ?? size)),
    );
    const isSpared = role.isManaged !== true && successors.some(({ isManaged }) => isManaged === true);
    return [
      ...(isStated && isLess ? [`promise that ${role.name} may lose ${role.loss}`] : []),
      ...(isSpared ? [`faults on ${role.name}`] : []),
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

function lostRecoveryTime(old: Target, changed: Target): readonly string[] {
  const recoveryMsOf = (target: Target): number => RECOVERY_ELECTIONS * effectiveSettings({ target }).electionTimeoutMs;
  const isStated = [old, changed].some((target) => isFileTarget(target) && target.availability !== undefined);
  return isStated && recoveryMsOf(changed) > recoveryMsOf(old)
    ? [`recovery time of ${recoveryMsOf(old) / 1000} s`]
    : [];
}
