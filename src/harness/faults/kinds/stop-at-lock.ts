/** The faults `kill-at-lock` and `pause-at-lock`: they stop a member in mid-work, at a lock site or a file site. */
import { z } from "zod";
import { assert } from "../../../base/assert.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { SiteRule, SiteSelection, SiteStop } from "../../cluster/instruments.ts";
import { type Fault, MEMBER_ROLES, type MemberChoice } from "../../model/plan.ts";
import type { Draw } from "../../plan/ranges.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault, FaultContext, StatedFault } from "../fault.ts";
import { wordOrMember } from "../members/choose.ts";
import { keepDown } from "../members/down.ts";
import {
  armOn,
  chooseInstrumented,
  innermost,
  isFileSite,
  lockSite,
  lockSites,
  recordedSites,
  restartSetting,
  type SiteOwner,
  SPARE,
  validateOwner,
  whyNotInstrumented,
} from "../members/instrumented.ts";
import { KILL } from "./kill.ts";
import { PAUSE } from "./pause.ts";
import { POWER_LOSS, whyNoPowerLoss } from "./power-loss.ts";

const POLLING = { clock: nodeClock, intervalMs: 10 } as const;
const EXIT_TIMEOUT_MS = 10_000;
const DESCRIBED_FRAMES = 3;
/** The share of the fault's duration after which any site will do. A pause needs the rest to outlast an election. */
const SELECTIVE_SHARE: Readonly<Record<SiteStop, number>> = { process: 0.7, goroutine: 0.5 };
/** The share of that time in which only the preferred sites will do. */
const PREFERRED_SHARE = 0.6;
/** How long after its end a kill that has waited for file sites in vain waits for any other site. */
const LAST_RESORT_MS = 1000;

interface Settings extends SiteOwner {
  readonly member: MemberChoice | typeof SPARE;
  readonly site?: string | undefined;
  readonly prefer?: readonly string[] | undefined;
  readonly visit: number;
  /** Only for a kill. */
  readonly powerLoss?: boolean | undefined;
}

const settings = z.strictObject({
  member: wordOrMember([...MEMBER_ROLES, SPARE])
    .meta({ examples: [...MEMBER_ROLES] })
    .describe("The affected member: its role when the fault starts, its name, or the next `spare` that joins."),
  site: lockSite
    .describe(
      "The site at which the fault acts. Default: a random one, preferably one that the member has rarely visited.",
    )
    .optional(),
  prefer: lockSites
    .describe("Without `site`: the sites to wait for before a random one will do.")
    .optional()
    .meta({ "x-random": false }),
  visit: z
    .int()
    .min(1)
    .max(1_000_000)
    .default(1)
    .describe("The visit of the site at which the fault acts.")
    .meta({ examples: [1, 2, 5] }),
  restart: restartSetting,
});

const killSettings = settings.extend({
  powerLoss: z
    .boolean()
    .describe("The member also loses what its file system had not synced, as with `power-loss`. Default: false.")
    .optional()
    .meta({ "x-random": false }),
});

const SHARED: Omit<BuiltInFault<Settings>, "name" | "description" | "explains" | "inject"> = {
  settings,
  usesInstruments: () => true,
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  validate: validateOwner,
  refuse: (_, builds) => whyNotInstrumented("lock-sites", builds),
  pinned({ prefer: _prefer, ...fault }, events) {
    const [site] = recordedSites(events);
    // `visit` counts the visits of all sites that a given `site` stands for.
    const isExact = fault.site === undefined || fault.visit === 1;
    return site === undefined || !isExact ? null : { ...fault, site };
  },
};

export const KILL_AT_LOCK: BuiltInFault<Settings> = {
  ...SHARED,
  name: "kill-at-lock",
  description:
    "Kills a member with SIGKILL at a [lock site or file site](#clocks-and-lock-sites), and restarts it when the fault ends.",
  explains: EXPLAINS.steps,
  settings: killSettings,
  diskNeeds: ({ powerLoss }) => (powerLoss === true ? { powerLoss } : {}),
  refuse: ({ powerLoss }, builds) =>
    whyNotInstrumented("lock-sites", builds) ?? (powerLoss === true ? whyNoPowerLoss(builds) : null),
  ranges: {
    weight: 7,
    takesDown: true,
    needsRunning: "at-start",
    durationMs: [300, 3000],
    settings: drawSettings,
    sweep,
    atStart: { restart: true },
    crashes: true,
  },
  onStock: (fault) => onStock(KILL_AT_LOCK.name, fault.powerLoss === true ? POWER_LOSS.name : KILL.name, fault),
  inject: (fault, context) => stopAtLock("process", fault, context),
};

export const PAUSE_AT_LOCK: BuiltInFault<Settings> = {
  ...SHARED,
  name: "pause-at-lock",
  description: "Makes one goroutine sleep at a [lock site or file site](#clocks-and-lock-sites) until the fault ends.",
  explains: EXPLAINS.impairment,
  pauses: true,
  ranges: {
    weight: 10,
    needsRunning: "at-start",
    durationMs: [1500, 5000],
    settings: drawSettings,
    sweep,
    atStart: { restart: true },
    hold: { settings: (_, member) => ({ member }) },
  },
  onStock: (fault) => onStock(PAUSE_AT_LOCK.name, fault.restart === true ? KILL.name : PAUSE.name, fault),
  inject: (fault, context) => stopAtLock("goroutine", fault, context),
};

/** No other kind can wait for a spare, so such a fault stays as it is, and is then left out. */
function onStock(own: string, nearest: string, fault: Settings): Fault {
  return fault.member === SPARE ? { ...fault, kind: own } : { kind: nearest, member: fault.member };
}

function drawSettings(draw: Draw): object {
  return { member: draw.pick(["leader", "follower"]), visit: draw.integer(1, 8) };
}

/** A rare site may be visited only once. */
function sweep(untried: readonly string[]): Partial<Settings> {
  return { prefer: untried, visit: 1 };
}

async function stopAtLock(stop: SiteStop, fault: Settings, context: FaultContext): Promise<StatedFault> {
  const { member: choice, site, prefer, visit, restart = false, powerLoss = false } = fault;
  const { cluster, prng, durationMs, interrupted, undo, metric, recordSites } = context;
  const { members, who, files } = await chooseInstrumented(choice, context);
  const [file] = files.values();
  assert(file !== undefined, "a role or a name stands for one member");
  const seed = prng.uint32();
  const select = (rule: SiteRule, progress: number): void => {
    const selection = randomSelection(fault, progress, seed);
    rule.select(selection ?? { seed, chance: 1 });
    if (selection !== null) rule.allowAllSites();
  };
  const rule = await armOn(members, fault, context, () => {
    const armed = file.arm({ stop, visit, sites: site === undefined ? prefer : [site] });
    undo(async () => armed.disarm());
    select(armed, 0);
    return armed;
  });
  // The duration does not include the restart.
  const startMs = nodeClock.monotonicMs();
  // A crash at a lock tests little of what one at a file site would, so it only saves the fault from being unverified.
  const waitsToEnd = stop === "process" && site === undefined && prefer?.every(isFileSite) === true;
  const selectUntilStopped = (): boolean => {
    if (!waitsToEnd) select(rule, (nodeClock.monotonicMs() - startMs) / (SELECTIVE_SHARE[stop] * durationMs));
    return rule.hasFired();
  };
  const where = `visit ${visit} of ${site === undefined ? "a random site" : abridged(site)}`;
  const killed = `${who} ${powerLoss ? "lost power at" : "is killed at"}`;
  const what = stop === "process" ? killed : `a goroutine of ${who} is paused at`;
  return {
    members,
    consequence: {
      demands: "floor",
      ...((stop === "process" || restart) && { members }),
      ...(stop === "goroutine" && { impaired: members }),
    },
    powerLoss: stop === "process" && powerLoss ? "at-site" : "never",
    description: `${what} ${where}${restart ? ", after a restart" : ""}`,
    async sustain(ended) {
      await pollUntil(selectUntilStopped, { ...POLLING, signal: ended });
      if (waitsToEnd && !rule.hasFired()) {
        select(rule, 1);
        await pollUntil(rule.hasFired, { ...POLLING, timeoutMs: LAST_RESORT_MS, signal: interrupted });
      }
      rule.select({ seed, chance: 0 });
      if (!rule.hasFired()) throw new Error(`${who} did not reach ${where}`);
      // An exit that is seen after the fault has ended would pass for a kill from outside.
      const reached = await pollUntil(rule.stoppedAt, { ...POLLING, timeoutMs: EXIT_TIMEOUT_MS });
      if (reached === null) throw new Error(`${who} did not exit at ${where}`);
      if (stop === "process") undo(await keepDown(cluster, members));
      // What the kernel has written back since the kill, it could also have written before.
      const lostBytes = powerLoss ? await cluster.disks.cutPower(members) : null;
      if (lostBytes !== null) metric({ name: "lost", value: lostBytes, unit: "bytes" });
      recordSites([reached]);
    },
  };
}

/** A file site's name without its outer callers. The fault's event has all of it. */
function abridged(site: string): string {
  const start = innermost(site, DESCRIBED_FRAMES);
  return start === site ? site : `${start} < ...`;
}

/**
 * The random sites to stop at as `progress` goes from 0 to 1, or null while only the named ones will do. Most visits go
 * to the write path, so only rare sites, such as those of a snapshot, are selected at first, and then ever hotter ones.
 */
export function randomSelection(
  { site, prefer, visit }: Settings,
  progress: number,
  seed: number,
): SiteSelection | null {
  const start = prefer === undefined ? 0 : PREFERRED_SHARE;
  if (site !== undefined || progress < start) return null;
  const heat = (progress - start) / (1 - start);
  return heat >= 1 ? { seed, chance: 1 } : { seed, chance: 1 / 8, visitsMax: visit * Math.ceil(4096 ** heat) };
}
