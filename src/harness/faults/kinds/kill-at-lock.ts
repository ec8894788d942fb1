/** The fault `kill-at-lock`: kills a member in the middle of its work, where it locks or unlocks a mutex. */
import { z } from "zod";
import { assert } from "../../../base/assert.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { SiteSelection } from "../../cluster/instruments.ts";
import type { MemberChoice } from "../../model/plan.ts";
import type { FaultKind } from "../fault.ts";
import { oneMember, validateMember } from "../members/choose.ts";
import { keepDown } from "../members/down.ts";
import { chooseInstrumented, lockSite, recordedSites, whyNotInstrumented } from "../members/instrumented.ts";

const POLL_INTERVAL_MS = 10;
/** The share of the fault's duration after which any site will do. */
const SELECTIVE_SHARE = 0.7;

interface Settings {
  readonly member: MemberChoice;
  readonly site?: string | undefined;
  readonly visit: number;
}

const settings: z.ZodType<Settings> = z.strictObject({
  member: oneMember,
  site: lockSite.describe("Default: a random site, preferably one that the member has rarely visited.").optional(),
  visit: z
    .int()
    .min(1)
    .max(1_000_000)
    .default(1)
    .describe("Which visit of the site is fatal.")
    .meta({ examples: [1, 2, 5] }),
});

export const KILL_AT_LOCK: FaultKind<Settings> = {
  name: "kill-at-lock",
  description:
    "Kills a member with SIGKILL at a [lock site](#clocks-and-lock-sites), and restarts it when the fault ends.",
  settings,
  ranges: {
    weight: 5,
    durationMs: [300, 3000],
    settings: (draw) => ({ member: draw.pick(["leader", "follower"]), visit: draw.integer(1, 8) }),
  },
  usesInstruments: () => true,
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  validate: validateMember,
  refuse: (_, builds) => whyNotInstrumented("lock-sites", builds),
  pinned(fault, events) {
    const [site] = recordedSites(events);
    return site === undefined ? null : { ...fault, site };
  },
  async inject({ member: choice, site, visit }, context) {
    const { cluster, prng, durationMs, undo, recordSites } = context;
    const { members, who, files } = await chooseInstrumented(choice, context);
    const [file] = files.values();
    assert(file !== undefined, "a role or a name stands for one member");
    const rule = file.arm({ killAtVisit: visit, sites: site === undefined ? undefined : [site] });
    undo(async () => rule.disarm());
    const [seed, startMs] = [prng.uint32(), nodeClock.monotonicMs()];
    const where = site ?? "a random lock site";
    const selectUntilKilled = (): boolean => {
      const progress = (nodeClock.monotonicMs() - startMs) / (SELECTIVE_SHARE * durationMs);
      rule.select(selectionAt(site === undefined ? progress : 1, seed, visit));
      return rule.killedAt() !== null;
    };
    return {
      members,
      description: `${who} is killed at visit ${visit} of ${where}`,
      async sustain(ended) {
        await pollUntil(selectUntilKilled, { clock: nodeClock, intervalMs: POLL_INTERVAL_MS, signal: ended });
        const fatal = rule.killedAt();
        if (fatal === null) throw new Error(`${who} did not reach visit ${visit} of ${where}`);
        recordSites([fatal]);
        undo(await keepDown(cluster, members));
      },
    };
  },
};

/**
 * Most visits go to the few sites of the write path. To reach the others, such as those of a snapshot or a compaction,
 * only rare sites are selected at first, and ever hotter ones as `progress` goes from 0 to 1.
 */
function selectionAt(progress: number, seed: number, visit: number): SiteSelection {
  return progress >= 1 ? { seed, chance: 1 } : { seed, chance: 1 / 8, visitsMax: visit * Math.ceil(4096 ** progress) };
}
