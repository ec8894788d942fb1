import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { Prng } from "../../../base/prng.ts";
import { type ClusterBuilds, initialMemberNames } from "../../cluster/cluster.ts";
import type { Fault } from "../../model/plan.ts";
import { duration, moment } from "../../plan/duration.ts";
import type { FaultKind } from "../fault.ts";
import { mergeDiskNeeds, mergeFlags } from "../members/requirements.ts";
import { randomSettings } from "../random-settings.ts";

export const NEMESIS = "nemesis";
const TRIES = 100;
const DEFAULT_WEIGHTS =
  "By default all kinds are equally likely, except those that change how members are started (`quota`, `disk`, `power-loss`, `corrupt`, `fall-behind`, `grow`): these are drawn only when named.";

interface Nemesis {
  /** Relative weights by the kind's name; absent: all alike. */
  readonly kinds?: Readonly<Record<string, number>> | undefined;
  readonly eachMs: number;
  readonly restMs: number;
}

/** Draws faults of these kinds from the run's seed. Those that start members with other programs need a plan's own words. */
export function nemesisOf(all: readonly FaultKind[], builtIn: readonly FaultKind[]): FaultKind<Nemesis> {
  const drawn = all.filter(({ programs }) => programs === undefined);
  // Loading a plugin must not change which faults a seed gives.
  const among = (kinds: Nemesis["kinds"]): readonly FaultKind[] =>
    drawn.filter((kind) => kinds !== undefined || builtIn.includes(kind));
  const settings: z.ZodType<Nemesis> = z
    .strictObject({
      kinds: z
        .partialRecord(z.enum(drawn.map(({ name }) => name)), z.number().nonnegative())
        .refine(
          (weights) => Object.values(weights).some((weight) => (weight ?? 0) > 0),
          "at least one weight is above 0",
        )
        .meta({ title: "weights by kind", examples: [{ kill: 2, partition: 1 }], description: DEFAULT_WEIGHTS })
        .optional(),
      each: duration.prefault("1s").describe("So long each of them lasts."),
      rest: moment.prefault("1s").describe("So long the cluster is left alone after each."),
    })
    .transform(({ kinds, each, rest }) => ({
      ...(kinds === undefined ? {} : { kinds: kinds as Record<string, number> }),
      eachMs: each,
      restMs: rest,
    }));
  return {
    name: NEMESIS,
    description:
      "Draws one fault after the other from the seed, with its settings, among the kinds that the cluster is large enough for.",
    settings,
    compacts: true,
    minMembers: () => 1,
    memberFlags: ({ kinds }) =>
      mergeFlags(drawn.filter((kind) => weightOf(kind, kinds) > 0).map(({ memberFlags }) => memberFlags?.({}) ?? {})),
    diskNeeds: ({ kinds }) =>
      mergeDiskNeeds(drawn.filter((kind) => weightOf(kind, kinds) > 0).map(({ diskNeeds }) => diskNeeds?.({}) ?? {})),
    spares: ({ kinds }) =>
      Math.max(0, ...drawn.filter((kind) => weightOf(kind, kinds) > 0).map(({ spares }) => spares?.({}) ?? 0)),
    refuse({ kinds }, builds) {
      const fault = draw(among(kinds), kinds, { members: Number.POSITIVE_INFINITY, builds }, new Prng(1));
      return typeof fault === "string" ? fault : null;
    },
    async inject({ kinds, eachMs, restMs }, { cluster, prng: chance, name, injectNested: also }) {
      const members = initialMemberNames(cluster);
      return {
        members,
        description: `faults drawn from the seed, ${eachMs} ms each`,
        async sustain(ended) {
          for (let number = 1; !ended.aborted; number++) {
            const fault = draw(among(kinds), kinds, { members: members.length, builds: cluster.builds }, chance);
            if (typeof fault === "string") throw new Error(fault);
            await also({ name: `${name}-${number}-${fault.kind}`, fault, durationMs: eachMs }, ended);
            await delay(restMs, undefined, { signal: ended }).catch(() => undefined);
          }
        },
      };
    },
  };
}

/** A fault that this cluster can have, or why none could be drawn. */
function draw(
  all: readonly FaultKind[],
  weights: Nemesis["kinds"],
  { members, builds }: { readonly members: number; readonly builds: ClusterBuilds },
  chance: Prng,
): Fault | string {
  let reason: string | null = null;
  for (let tries = 0; tries < TRIES; tries++) {
    const kind = pick(all, weights, chance);
    const settings = kind.settings.parse(randomSettings(chance, kind)) as object;
    reason = kind.refuse?.(settings, builds) ?? null;
    if (reason === null && (kind.minMembers?.(settings) ?? 1) <= members) return { kind: kind.name, ...settings };
  }
  return reason ?? `none of these kinds can be had here, with ${members} members`;
}

function pick(kinds: readonly FaultKind[], weights: Nemesis["kinds"], chance: Prng): FaultKind {
  let left = chance.float() * kinds.reduce((sum, kind) => sum + weightOf(kind, weights), 0);
  const found = kinds.find((kind) => {
    left -= weightOf(kind, weights);
    return left < 0;
  });
  return found ?? (kinds.findLast((kind) => weightOf(kind, weights) > 0) as FaultKind);
}

function weightOf({ name, memberFlags, diskNeeds, spares }: FaultKind, weights: Nemesis["kinds"]): number {
  const isReady = memberFlags === undefined && diskNeeds === undefined && spares === undefined;
  return weights === undefined ? Number(isReady) : (weights[name] ?? 0);
}
