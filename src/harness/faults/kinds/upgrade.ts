import { z } from "zod";
import { initialMemberNames, type ServerBuild } from "../../cluster/cluster.ts";
import { MemberProbe } from "../../cluster/probe.ts";
import { parseTarget } from "../../plan/target.ts";
import type { FaultContext, FaultKind } from "../fault.ts";
import { inAnyOrder } from "../members/choose.ts";
import { announceDowngrade } from "../members/downgrade.ts";
import { restartInTurn, type Turn } from "../members/rolling.ts";
import { announcedDowngrade, upgradeRefusal } from "../members/upgrades.ts";

interface Upgrade {
  /** A target, as the plan writes it. */
  readonly to: string;
  readonly back: boolean;
}

const settings: z.ZodType<Upgrade> = z.strictObject({
  to: z
    .string()
    .refine((text) => {
      const target = parseTarget(text);
      return target !== null && target.kind !== "endpoints";
    }, "is a target that faultline can start: ts, ts=DIR, etcd, etcd=BINARY or etcd@3.7.3")
    .meta({
      title: "a target",
      examples: ["ts"],
      description: "The other program, as `target` names one: `etcd@3.7.3`.",
    }),
  back: z.boolean().default(false).describe("In the second half of its time the members go back, one by one."),
});

/** Members of both builds work together from the first restart to the last; older ones also lead newer ones. */
export const UPGRADE: FaultKind<Upgrade> = {
  name: "upgrade",
  description: "Restarts the members one by one on their data with another program, evenly over its time.",
  settings,
  minMembers: () => 1,
  programs: ({ to }) => [to],
  refuse: ({ to, back }, { initial: own, others }) => upgradeRefusal(own, others.get(to) as ServerBuild, back),
  async inject({ to, back }, context) {
    const { cluster, prng: chance, metric: figure } = context;
    // Spares come first, also those that are not there: none may join with a build that all others have left behind.
    const members = [...cluster.spares.map(({ name }) => name), ...inAnyOrder(initialMemberNames(cluster), chance)];
    const { initial: own, others } = cluster.builds;
    const other = others.get(to) as ServerBuild;
    return {
      members,
      description: `members restarted one by one with ${to}${back ? ", and back" : ""}: ${members.join(", ")}`,
      async sustain(ended) {
        const durationMs = back ? context.durationMs / 2 : context.durationMs;
        const startMs = performance.now();
        let downNs = await goOver(members, own, other, to, { ...context, durationMs }, ended);
        if (back) downNs = Math.max(downNs, await goOver(members, other, own, null, { ...context, durationMs }, ended));
        figure({ name: "longest restart", value: downNs, unit: "ns" });
        figure({ name: "both builds together", value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
      },
    };
  },
};

/** Resolves with the longest restart, in nanoseconds. Rejects when a member does not come back as what it should be. */
async function goOver(
  members: readonly string[],
  from: ServerBuild,
  into: ServerBuild,
  target: string | null,
  context: FaultContext,
  ended: AbortSignal,
): Promise<number> {
  const { cluster, log: say } = context;
  let late = 0;
  const older = announcedDowngrade(from, into);
  if (older !== null) await announceDowngrade(older, context);
  const turns = members.map((member): Turn => {
    let label = "";
    return {
      member,
      between: async () => {
        label = await cluster.setTarget(member, target);
      },
      after: async () => {
        const version = await versionOf(member, context);
        if (version === null || (into.version !== undefined && version !== into.version))
          throw new Error(`${member} was started with ${label} and says that it is ${version ?? "nothing"}`);
        say(`${member} goes on with ${label} and says that it is version ${version}`);
        if (ended.aborted) late++;
      },
    };
  });
  const longestNs = await restartInTurn(turns, context, ended);
  // Go etcd takes up to 7 s to end while clients watch.
  if (late > 0) say(`its time was over before ${late} of ${members.length} restarts: a longer one has them under load`);
  return longestNs;
}

/** By its own word, past the proxies. */
async function versionOf(member: string, { cluster, prng: chance }: FaultContext): Promise<string | null> {
  const { directClientEndpoint = "" } = cluster.members.find(({ name }) => name === member) ?? {};
  const probe = new MemberProbe(directClientEndpoint, chance.fork(), { login: cluster.logins?.operator });
  const status = await probe.status().finally(() => probe.close());
  return status?.version ?? null;
}
