/** Whether the processes of one target file can be restarted with the commands of another. */
import { isDeepStrictEqual } from "node:util";
import type { FileTarget } from "../../model/plan.ts";
import { descriptionOf } from "./kind.ts";
import { uses } from "./parse.ts";

/** Names the first difference that an upgrade cannot bridge, or returns null. Throws as `descriptionOf` does. */
export function whyRolesDiffer(from: FileTarget, to: FileTarget): string | null {
  const before = from.roles.map(({ name }) => name);
  const after = to.roles.map(({ name }) => name);
  if (!isDeepStrictEqual(before, after))
    return `both files must have the same roles, not ${before.join(", ")} and ${after.join(", ")}`;
  const fixedAfter = fixedAtLaunch(to);
  for (const [index, fixed] of fixedAtLaunch(from).entries()) {
    const key = Object.keys(fixed).find((each) => !isDeepStrictEqual(fixed[each], fixedAfter[index]?.[each]));
    if (key !== undefined) return `the role ${before[index]} must have the same ${key} in both files`;
  }
  return null;
}

/** For each role, what its ports, proxies, folders and supervision are set up for, under its name in the file. */
function fixedAtLaunch(target: FileTarget): readonly Readonly<Record<string, unknown>>[] {
  return descriptionOf(target).roles.map((described, index) => {
    const role = target.roles[index];
    return {
      "`count`": role?.count,
      "`ready`": [role?.hasApi, role?.hasLeader],
      "`user`": described.user,
      "`stopSignal`": described.stopSignal,
      "`peerDialing`": described.peerDialing,
      "`metrics`": [described.metrics, uses(described, "metrics")],
      "use of `{peers}`": role?.hasPeers,
      "use of `{link.NAME}`": role?.links,
    };
  });
}
