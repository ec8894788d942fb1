/** What the faults that need an instrumented build share. */
import { z } from "zod";
import { SITE, SITES_MAX } from "../../../base/control-file.ts";
import { allMemberNames, type ClusterBuilds } from "../../cluster/cluster.ts";
import type { ControlFile } from "../../cluster/instruments.ts";
import type { RunEvent } from "../../model/events.ts";
import { NEWEST_ETCD } from "../../model/newest-etcd.ts";
import type { FaultContext } from "../fault.ts";
import { chooseMembers, type MembersChoice, membersText } from "./choose.ts";

const BUILDS: Readonly<Record<"clock" | "lock-sites", string>> = {
  clock: `a clock that faultline controls, such as ts or etcd@${NEWEST_ETCD}+instrumented`,
  "lock-sites": `lock sites, such as etcd@${NEWEST_ETCD}+instrumented`,
};

/** Returns why a fault that needs this capability is impossible, or null if it is possible. */
export function whyNotInstrumented(capability: keyof typeof BUILDS, { initial, others }: ClusterBuilds): string | null {
  const allHave = [initial, ...others.values()].every(({ capabilities }) => capabilities.includes(capability));
  return allHave ? null : `every build in the run must have ${BUILDS[capability]}`;
}

interface Chosen {
  readonly members: readonly string[];
  /** Names them in the fault's description. */
  readonly who: string;
  /** Their control files by name. For `all`, those of the spares too, which may join during the fault. */
  readonly files: ReadonlyMap<string, ControlFile>;
}

/** Resolves a `member` setting. Rejects as `chooseMember` does. */
export async function chooseInstrumented(choice: MembersChoice, context: FaultContext): Promise<Chosen> {
  const { cluster } = context;
  const { instruments } = cluster;
  if (instruments === undefined) throw new Error("the cluster was launched without instruments");
  const members = await chooseMembers(choice, context);
  const names = choice === "all" ? allMemberNames(cluster) : members;
  return {
    members,
    who: membersText(choice, members),
    files: new Map(names.map((name) => [name, instruments.of(name)])),
  };
}

/** The sites at which a fault acted, from its events. */
export function recordedSites(events: readonly RunEvent[]): readonly string[] {
  return events.flatMap((event) => (event.kind === "lock-sites" ? event.sites : []));
}

const SITE_EXAMPLE = "mvcc.(*store).Read:42";

export const lockSite: z.ZodType<string> = z
  .string()
  .max(SITE.bytes - SITE.name)
  .regex(/^[!-~]+:\d+$/, `expected a function and a line, such as ${SITE_EXAMPLE}`)
  .meta({ title: "a lock site", examples: [SITE_EXAMPLE] });

export const lockSites: z.ZodType<readonly string[]> = z
  .array(lockSite)
  .min(1)
  .max(SITES_MAX)
  .meta({ title: "a list of lock sites", examples: [[SITE_EXAMPLE]] });
