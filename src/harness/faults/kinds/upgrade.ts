/** The fault `upgrade`: a rolling upgrade or downgrade to another build. */

import { z } from "zod";
import { lastingMemberNames, memberOf } from "../../cluster/cluster.ts";
import { MemberProbe } from "../../cluster/probe.ts";
import { FLOOR } from "../../model/consequence.ts";
import { NEWEST_ETCD } from "../../model/newest-etcd.ts";
import { withKeyAliases } from "../../plan/aliases.ts";
import { UPGRADE_KIND } from "../../plan/faults.ts";
import type { ServerBuild } from "../../targets/target.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault, FaultContext } from "../fault.ts";
import { shuffled } from "../members/choose.ts";
import { enableDowngrade } from "../members/downgrade.ts";
import { type Restart, rollingRestart } from "../members/rolling.ts";
import { downgradeVersion, whyNoUpgrade } from "../members/upgrades.ts";

interface Upgrade {
  /** The target to upgrade to, in plan syntax. */
  readonly to: string;
  readonly back: boolean;
}

const settings: z.ZodType<Upgrade> = withKeyAliases(
  z.strictObject({
    to: z.string().meta({
      title: "a target",
      examples: ["ts"],
      description: `The build to upgrade to, written like \`target\`: \`etcd@${NEWEST_ETCD}\`. From a target file, another one with the same roles.`,
    }),
    rollback: z
      .boolean()
      .default(false)
      .describe("Roll the members back, one by one, in the second half of the fault's duration."),
  }),
  { rollback: "back" },
);

/** The cluster runs mixed versions from the first restart to the last, and an older member may lead newer ones. */
export const UPGRADE: BuiltInFault<Upgrade> = {
  name: UPGRADE_KIND,
  description:
    "Rolling upgrade: restarts the members one by one with another build, spread evenly over the fault's duration.",
  explains: EXPLAINS.steps,
  settings,
  minMembers: () => 1,
  programs: ({ to }) => [to],
  refuse: ({ to, back }, { initial, others }) => whyNoUpgrade(initial, others.get(to) as ServerBuild, back),
  async inject({ to, back }, context) {
    const { cluster, prng, metric } = context;
    // Spares go first, even those that have not joined: none may join later with a build that all others have left.
    const members = [...cluster.spares.map(({ name }) => name), ...shuffled(lastingMemberNames(cluster), prng)];
    const { initial, others } = cluster.builds;
    const other = others.get(to) as ServerBuild;
    return {
      members,
      consequence: FLOOR,
      description: `members restarted one by one with ${to}${back ? ", then rolled back" : ""}: ${members.join(", ")}`,
      async sustain(ended) {
        const durationMs = back ? context.durationMs / 2 : context.durationMs;
        const startMs = performance.now();
        let downNs = await switchBuild(members, initial, other, to, { ...context, durationMs }, ended);
        if (back)
          downNs = Math.max(
            downNs,
            await switchBuild(members, other, initial, null, { ...context, durationMs }, ended),
          );
        metric({ name: "longest restart", value: downNs, unit: "ns" });
        metric({ name: "both builds together", value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
      },
    };
  },
};

/**
 * Restarts the members with `into`. Resolves with the longest restart in nanoseconds. Rejects if a member does not
 * return, or reports another version.
 */
async function switchBuild(
  members: readonly string[],
  from: ServerBuild,
  into: ServerBuild,
  target: string | null,
  context: FaultContext,
  ended: AbortSignal,
): Promise<number> {
  const { cluster, log } = context;
  let late = 0;
  const older = downgradeVersion(from, into);
  if (older !== null) await enableDowngrade(older, context);
  const turns = members.map((member): Restart => {
    let label = "";
    return {
      member,
      between: async () => {
        label = await cluster.setTarget(member, target);
      },
      after: async () => {
        // A target file's store may have no Status, or report the version of etcd that it imitates.
        const isEtcd = cluster.builds.initial.role === undefined;
        const version = isEtcd ? await versionOf(member, context) : null;
        if (isEtcd && (version === null || (into.version !== undefined && version !== into.version)))
          throw new Error(`${member} was started with ${label} but reports version ${version ?? "(none)"}`);
        log(`${member} now runs ${label}${isEtcd ? ` and reports version ${version}` : ""}`);
        if (ended.aborted) late++;
      },
    };
  });
  const longestNs = await rollingRestart(turns, context, ended);
  // Go etcd takes up to 7 s to shut down while clients are watching.
  if (late > 0)
    log(
      `${late} of ${members.length} restarts finished after the fault's duration; lengthen it to keep them under load`,
    );
  return longestNs;
}

/** The version that the member reports, bypassing its proxy. */
async function versionOf(member: string, { cluster, prng }: FaultContext): Promise<string | null> {
  const { directClientEndpoint = "" } = memberOf(cluster, member) ?? {};
  const probe = new MemberProbe(directClientEndpoint, prng.fork(), {
    login: cluster.logins?.operator,
    tls: cluster.tls,
  });
  const status = await probe.status().finally(() => probe.close());
  return status?.version ?? null;
}
