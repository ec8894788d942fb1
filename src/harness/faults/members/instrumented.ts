/** What the faults that need an instrumented build share. */
import { z } from "zod";
import { FILE_CALLS, FILE_MOMENTS, SITE, SITES_MAX } from "../../../base/control-file.ts";
import { allMemberNames, type ClusterBuilds, isMember } from "../../cluster/cluster.ts";
import type { ControlFile } from "../../cluster/instruments.ts";
import type { RunEvent } from "../../model/events.ts";
import { NEWEST_ETCD } from "../../model/newest-etcd.ts";
import type { Plan } from "../../model/plan.ts";
import type { ValidationError } from "../../plan/text.ts";
import type { FaultContext } from "../fault.ts";
import { chooseMembers, type MembersChoice, membersText, validateMember } from "./choose.ts";
import { keepDown } from "./down.ts";

/** As a `member`: the next one that another fault adds to the cluster. */
export const SPARE = "spare";

/** Whose sites a fault acts at, and from when. */
export interface SiteOwner {
  readonly member: MembersChoice | typeof SPARE;
  readonly restart?: boolean | undefined;
}

export const restartSetting: z.ZodType<boolean | undefined> = z
  .boolean()
  .describe("Kills the member first and starts it again, so that the sites of its start are reached. Default: false.")
  .optional()
  .meta({ "x-random": false });

export function validateOwner(owner: SiteOwner, plan: Plan): readonly ValidationError[] {
  if (owner.member !== SPARE || owner.restart !== true) return validateMember(owner, plan);
  return [{ path: ["restart"], message: "a spare has not started yet, so it needs no restart" }];
}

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
export async function chooseInstrumented(choice: SiteOwner["member"], context: FaultContext): Promise<Chosen> {
  const { cluster } = context;
  const { instruments } = cluster;
  if (instruments === undefined) throw new Error("the cluster was launched without instruments");
  const members = choice === SPARE ? [nextSpare(context)] : await chooseMembers(choice, context);
  const names = choice === "all" ? allMemberNames(cluster) : members;
  return {
    members,
    who: membersText(choice, members),
    files: new Map(names.map((name) => [name, instruments.of(name)])),
  };
}

export function nextSpare({ cluster }: FaultContext): string {
  const spare = cluster.spares.find(({ name }) => !isMember(cluster, name));
  if (spare === undefined)
    throw new Error("no spare is left to join: it needs a fault that adds a member, such as grow");
  return spare.name;
}

/** Calls `arm`. With `restart`, the members are killed before, and start again unless another fault holds them down. */
export async function armOn<Armed>(
  members: readonly string[],
  { restart = false }: SiteOwner,
  { cluster, undo }: FaultContext,
  arm: () => Armed,
): Promise<Armed> {
  if (!restart) return arm();
  const start = await keepDown(cluster, members);
  undo(start);
  await Promise.all(members.map((member) => cluster.kill(member)));
  const armed = arm();
  await start();
  return armed;
}

/** The sites at which a fault acted, from its events. */
export function recordedSites(events: readonly RunEvent[]): readonly string[] {
  return events.flatMap((event) => (event.kind === "lock-sites" ? event.sites : []));
}

/** As a list of sites, this stands for all file sites. */
export const FILE_SITES: readonly string[] = FILE_MOMENTS;

/** Whether the name, or the part of one, stands for file sites only. */
export function isFileSite(name: string): boolean {
  const [word] = name.split(" ", 1);
  return FILE_MOMENTS.some((moment) => moment === word) || FILE_CALLS.some((call) => call === word);
}

/** The start of a site's name, with at most `max` functions. It stands for the sites of all further callers. */
export function innermost(name: string, max: number): string {
  return name.split(" < ", max).join(" < ");
}

const SITE_EXAMPLE = "mvcc.(*store).Read:42";
const MOMENT = `(${FILE_MOMENTS.join("|")})`;
const CALL = `(${FILE_CALLS.join("|")})`;
/** Functions with their lines, each called by the next. The last may lack its line. */
const CALLERS = String.raw`([!-~]+:\d+ < )*([!-~]+:\d+|[\w-]+\.[!-9;-~]+)`;

/** The name of a lock site or a file site, or some consecutive words of it. */
export const lockSite: z.ZodType<string> = z
  .string()
  .max(SITE.bytes - SITE.name)
  .regex(
    new RegExp(`^(${MOMENT}|(${MOMENT} )?${CALL}( ${CALLERS})?|${CALLERS})$`),
    `expected a site or a part of its name, such as "${SITE_EXAMPLE}" or "after rename wal.(*WAL).cut"`,
  )
  .meta({ title: "a site", examples: [SITE_EXAMPLE] });

export const lockSites: z.ZodType<readonly string[]> = z
  .array(lockSite)
  .min(1)
  .max(SITES_MAX)
  .meta({ title: "a list of sites", examples: [[SITE_EXAMPLE]] });
