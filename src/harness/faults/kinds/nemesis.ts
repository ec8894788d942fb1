/** The fault `nemesis`: injects a seeded random sequence of other faults, as Jepsen's nemesis does. */

import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { Prng } from "../../../base/prng.ts";
import { type ClusterBuilds, lastingMemberNames } from "../../cluster/cluster.ts";
import type { Fault, Plan, ProxyChoice } from "../../model/plan.ts";
import { duration, durationOrZero } from "../../plan/duration.ts";
import { fewestMembers } from "../../plan/faults.ts";
import { whyNotOnRole } from "../../plan/roles.ts";
import type { BuiltInFault, FaultKind } from "../fault.ts";
import { mergeDiskNeeds, mergeFlags } from "../members/requirements.ts";
import { byName, randomSettings } from "../random-settings.ts";

export const NEMESIS = "nemesis";
const TRIES = 100;

interface Nemesis {
  /** Relative weights by kind. Default: see `describeWeights`. */
  readonly kinds?: Readonly<Record<string, number>> | undefined;
  readonly faultDurationMs: number;
  readonly quietPeriodMs: number;
}

/** A nemesis that chooses among `all`, except for kinds that need another build, which a plan must name itself. */
export function nemesisOf(all: readonly FaultKind[], builtIn: readonly FaultKind[]): BuiltInFault<Nemesis> {
  const eligible = all.filter(
    ({ programs, addsMembers, restoresFrom, needsApp }) =>
      programs === undefined && addsMembers === undefined && restoresFrom === undefined && needsApp !== true,
  );
  // Plugins' faults are chosen only if `kinds` names them, so that loading a plugin does not change the faults of a
  // seed.
  const among = (kinds: Nemesis["kinds"]): readonly FaultKind[] =>
    eligible.filter((kind) => kinds !== undefined || builtIn.includes(kind));
  const defaults = among(undefined).filter((kind) => weightOf(kind, undefined) > 0);
  const settings: z.ZodType<Nemesis> = z
    .strictObject({
      kinds: z
        .partialRecord(z.enum(eligible.map(({ name }) => name)), z.number().nonnegative())
        .refine(
          (weights) => Object.values(weights).some((weight) => (weight ?? 0) > 0),
          "at least one weight must be above 0",
        )
        .meta({
          title: "weights by kind",
          examples: [{ kill: 2, partition: 1 }],
          description: describeWeights(eligible, defaults),
        })
        .optional(),
      faultDuration: duration.prefault("1s").describe("How long each fault lasts."),
      quietPeriod: durationOrZero.prefault("1s").describe("Pause between one fault's healing and the next fault."),
    })
    .transform(({ kinds, faultDuration, quietPeriod }) => ({
      ...(kinds === undefined ? {} : { kinds: kinds as Record<string, number> }),
      faultDurationMs: faultDuration,
      quietPeriodMs: quietPeriod,
    }));
  return {
    name: NEMESIS,
    description:
      "Injects random faults with random settings, one at a time, among the kinds that the cluster is large enough for. The seed determines the sequence.",
    explains: "Only what the faults that it injects explain.",
    settings,
    targetCommands: [],
    // A hunt repeats and overlaps faults itself.
    ranges: { weight: 0 },
    compacts: true,
    minMembers: () => 1,
    memberFlags: ({ kinds }) =>
      mergeFlags(
        eligible.filter((kind) => weightOf(kind, kinds) > 0).map(({ memberFlags }) => memberFlags?.({}) ?? {}),
      ),
    diskNeeds: ({ kinds }) =>
      mergeDiskNeeds(
        eligible.filter((kind) => weightOf(kind, kinds) > 0).map(({ diskNeeds }) => diskNeeds?.({}) ?? {}),
      ),
    spares: ({ kinds }) =>
      Math.max(0, ...eligible.filter((kind) => weightOf(kind, kinds) > 0).map(({ spares }) => spares?.({}) ?? 0)),
    usesFailpoints: ({ kinds }) => eligible.some((kind) => weightOf(kind, kinds) > 0 && kind.usesFailpoints?.({})),
    usesInstruments: ({ kinds }) => eligible.some((kind) => weightOf(kind, kinds) > 0 && kind.usesInstruments?.({})),
    usesEmbeddedProxy: ({ kinds }) =>
      among(kinds).every((kind) => weightOf(kind, kinds) === 0 || kind.usesEmbeddedProxy?.({})),
    refuse({ kinds }, builds) {
      const fault = randomFault(among(kinds), kinds, { members: Number.POSITIVE_INFINITY, builds }, new Prng(1));
      return typeof fault === "string" ? fault : null;
    },
    async inject({ kinds, faultDurationMs, quietPeriodMs }, { cluster, prng, name, proxy, metric, injectNested }) {
      const omitted = omittedKinds(among(kinds), kinds, proxy);
      if (omitted.length > 0)
        metric({ name: "kinds left out", value: omitted.length, unit: "count", warning: omissionText(omitted) });
      const possible = among(kinds).filter((kind) => !omitted.includes(kind));
      const members = lastingMemberNames(cluster);
      return {
        members,
        description: `random faults, ${faultDurationMs} ms each`,
        // The faults that it injects state their own.
        consequence: {},
        async sustain(ended) {
          for (let number = 1; !ended.aborted; number++) {
            const fault = randomFault(possible, kinds, { members: members.length, builds: cluster.builds }, prng);
            if (typeof fault === "string") throw new Error(fault);
            await injectNested({ name: `${name}-${number}-${fault.kind}`, fault, durationMs: faultDurationMs }, ended);
            await delay(quietPeriodMs, undefined, { signal: ended }).catch(() => undefined);
          }
        },
      };
    },
  };
}

/** One warning for each nemesis that lists a kind of fault which the plan's proxy cannot inject. */
export function nemesisWarnings({ faults, proxy }: Plan, all: readonly FaultKind[]): readonly string[] {
  return faults.flatMap(({ name, fault }) => {
    const omitted = fault.kind === NEMESIS ? omittedKinds(all, (fault as Partial<Nemesis>).kinds ?? {}, proxy) : [];
    return omitted.length === 0 ? [] : [`fault ${name}: ${omissionText(omitted)}`];
  });
}

function omittedKinds(all: readonly FaultKind[], weights: Nemesis["kinds"], proxy?: ProxyChoice): readonly FaultKind[] {
  return proxy === "toxiproxy" ? all.filter((kind) => weightOf(kind, weights) > 0 && kind.usesEmbeddedProxy?.({})) : [];
}

function omissionText(omitted: readonly FaultKind[]): string {
  const names = omitted.map(({ name }) => name).join(", ");
  return `it leaves out ${names}, which Shopify's Toxiproxy cannot inject; use --proxy embedded`;
}

/** The documentation of the setting `kinds`, for the plan's schema and the manual. */
function describeWeights(eligible: readonly FaultKind[], defaults: readonly FaultKind[]): string {
  const namesOf = (kinds: readonly FaultKind[]): string => kinds.map(({ name }) => `\`${name}\``).join(", ");
  const optional = eligible.filter((kind) => !defaults.includes(kind));
  return `How often each kind is chosen, relative to the others. By default these are equally likely: ${namesOf(defaults)}. These are chosen only if they are listed: ${namesOf(optional)}.`;
}

/** Returns a random fault that this cluster supports, or the reason why there is none. */
function randomFault(
  all: readonly FaultKind[],
  weights: Nemesis["kinds"],
  { members, builds }: { readonly members: number; readonly builds: ClusterBuilds },
  prng: Prng,
): Fault | string {
  let reason: string | null = null;
  for (let tries = 0; tries < TRIES; tries++) {
    const kind = pick(all, weights, prng);
    const { role } = builds.initial;
    const written = randomSettings(prng, kind);
    const settings = kind.settings.parse(
      role?.hasLeader === false ? byName(written, members, prng) : written,
    ) as object;
    const fault = { kind: kind.name, ...settings };
    reason = (role === undefined ? null : whyNotOnRole(fault, role, all)) ?? kind.refuse?.(settings, builds) ?? null;
    // A single member has no minority to isolate.
    const isEmpty = members < 3 && Object.values(settings).includes("minority");
    if (reason === null && !isEmpty && fewestMembers(kind, settings, role) <= members) return fault;
  }
  return reason ?? `none of these kinds of fault is possible with ${members} members`;
}

function pick(kinds: readonly FaultKind[], weights: Nemesis["kinds"], prng: Prng): FaultKind {
  let left = prng.float() * kinds.reduce((sum, kind) => sum + weightOf(kind, weights), 0);
  const found = kinds.find((kind) => {
    left -= weightOf(kind, weights);
    return left < 0;
  });
  return found ?? (kinds.findLast((kind) => weightOf(kind, weights) > 0) as FaultKind);
}

function weightOf({ name, memberFlags, diskNeeds, spares }: FaultKind, weights: Nemesis["kinds"]): number {
  const needsNoSetup = memberFlags === undefined && diskNeeds === undefined && spares === undefined;
  return weights === undefined ? Number(needsNoSetup) : (weights[name] ?? 0);
}
