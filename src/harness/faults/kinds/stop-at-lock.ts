/** The faults `kill-at-lock` and `pause-at-lock`: they stop a member in mid-work, where it locks or unlocks a mutex. */
import { z } from "zod";
import { assert } from "../../../base/assert.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { SiteSelection, SiteStop } from "../../cluster/instruments.ts";
import type { MemberChoice } from "../../model/plan.ts";
import type { Draw } from "../../plan/ranges.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault, FaultContext, StatedFault } from "../fault.ts";
import { oneMember, validateMember } from "../members/choose.ts";
import { keepDown } from "../members/down.ts";
import { chooseInstrumented, lockSite, lockSites, recordedSites, whyNotInstrumented } from "../members/instrumented.ts";
import { KILL } from "./kill.ts";
import { PAUSE } from "./pause.ts";

const POLLING = { clock: nodeClock, intervalMs: 10 } as const;
const EXIT_TIMEOUT_MS = 10_000;
/** The share of the fault's duration after which any site will do. A pause needs the rest to outlast an election. */
const SELECTIVE_SHARE: Readonly<Record<SiteStop, number>> = { process: 0.7, goroutine: 0.5 };
/** The share of that time in which only the preferred sites will do. */
const PREFERRED_SHARE = 0.6;

interface Settings {
  readonly member: MemberChoice;
  readonly site?: string | undefined;
  readonly prefer?: readonly string[] | undefined;
  readonly visit: number;
}

const settings: z.ZodType<Settings> = z.strictObject({
  member: oneMember,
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
});

const SHARED: Omit<BuiltInFault<Settings>, "name" | "description" | "explains" | "inject"> = {
  settings,
  usesInstruments: () => true,
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  validate: validateMember,
  refuse: (_, builds) => whyNotInstrumented("lock-sites", builds),
  pinned({ prefer: _prefer, ...fault }, events) {
    const [site] = recordedSites(events);
    return site === undefined ? null : { ...fault, site };
  },
};

export const KILL_AT_LOCK: BuiltInFault<Settings> = {
  ...SHARED,
  name: "kill-at-lock",
  description:
    "Kills a member with SIGKILL at a [lock site](#clocks-and-lock-sites), and restarts it when the fault ends.",
  explains: EXPLAINS.steps,
  ranges: {
    weight: 7,
    takesDown: true,
    needsRunning: "at-start",
    durationMs: [300, 3000],
    settings: drawSettings,
    sweep,
  },
  onStock: ({ member }) => ({ kind: KILL.name, member }),
  inject: (fault, context) => stopAtLock("process", fault, context),
};

export const PAUSE_AT_LOCK: BuiltInFault<Settings> = {
  ...SHARED,
  name: "pause-at-lock",
  description: "Makes one goroutine sleep at a [lock site](#clocks-and-lock-sites) until the fault ends.",
  explains: EXPLAINS.impairment,
  pauses: true,
  ranges: { weight: 10, needsRunning: "at-start", durationMs: [1500, 5000], settings: drawSettings, sweep },
  onStock: ({ member }) => ({ kind: PAUSE.name, member }),
  inject: (fault, context) => stopAtLock("goroutine", fault, context),
};

function drawSettings(draw: Draw): object {
  return { member: draw.pick(["leader", "follower"]), visit: draw.integer(1, 8) };
}

/** A rare site may be visited only once. */
function sweep(untried: readonly string[]): Partial<Settings> {
  return { prefer: untried, visit: 1 };
}

async function stopAtLock(stop: SiteStop, fault: Settings, context: FaultContext): Promise<StatedFault> {
  const { member: choice, site, prefer, visit } = fault;
  const { cluster, prng, durationMs, undo, recordSites } = context;
  const { members, who, files } = await chooseInstrumented(choice, context);
  const [file] = files.values();
  assert(file !== undefined, "a role or a name stands for one member");
  const rule = file.arm({ stop, visit, sites: site === undefined ? prefer : [site] });
  undo(async () => rule.disarm());
  const seed = prng.uint32();
  const startMs = nodeClock.monotonicMs();
  const where = `visit ${visit} of ${site ?? "a random lock site"}`;
  const selectUntilStopped = (): boolean => {
    const progress = (nodeClock.monotonicMs() - startMs) / (SELECTIVE_SHARE[stop] * durationMs);
    const selection = randomSelection(fault, progress, seed);
    rule.select(selection ?? { seed, chance: 1 });
    if (selection !== null) rule.allowAllSites();
    return rule.hasFired();
  };
  return {
    members,
    consequence: stop === "process" ? { demands: "floor", members } : { demands: "floor", impaired: members },
    description: stop === "process" ? `${who} is killed at ${where}` : `a goroutine of ${who} is paused at ${where}`,
    async sustain(ended) {
      await pollUntil(selectUntilStopped, { ...POLLING, signal: ended });
      rule.select({ seed, chance: 0 });
      if (!rule.hasFired()) throw new Error(`${who} did not reach ${where}`);
      // An exit that is seen after the fault has ended would pass for a kill from outside.
      const reached = await pollUntil(rule.stoppedAt, { ...POLLING, timeoutMs: EXIT_TIMEOUT_MS });
      if (reached === null) throw new Error(`${who} did not exit at ${where}`);
      recordSites([reached]);
      if (stop === "process") undo(await keepDown(cluster, members));
    },
  };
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
