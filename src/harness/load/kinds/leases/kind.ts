/** The workload `leases`: settings, validation and setup. */

import { z } from "zod";
import type { Capability } from "../../../model/capabilities.ts";
import { offers } from "../../../model/store-traits.ts";
import { duration, durationOrZero } from "../../../plan/duration.ts";
import type { Draw } from "../../../plan/ranges.ts";
import type { WorkloadKind } from "../../kind.ts";
import { countedBetween, type LeaseCounters, readLeaseCounters } from "./counters.ts";
import { type LeasePlan, Leases } from "./workload.ts";

const LEASES_MAX = 100_000;
const ABANDONED_MAX = 100;
/** A run may wait this long for the first expiry. */
const ABANDONED_TTL_MAX_MINUTES = 10;
const KEEPALIVE_MIN_MS = 10;
/** A revocation, the queries before and after it, a last keepalive, and the new grant. */
const RECORDS_PER_REPLACEMENT = 5;
/** What the recorder counts for the put of a lease's key and for its read. */
const KEY_CALL_BYTES = 1000;
const KEY_REQUESTS: readonly Capability[] = ["put.create", "put.overwrite"];

const settings: z.ZodType<LeasePlan> = z
  .strictObject({
    count: z.int().min(1).max(LEASES_MAX).describe("Number of leases."),
    ttl: durationOrZero.describe("TTL of each lease, in whole seconds."),
    keepAliveEvery: durationOrZero.describe("Interval between a lease's keepalives."),
    via: z
      .enum(["any", "followers", "every"])
      .default("any")
      .describe(
        "Where a lease's keepalives go: to one member (`any`), to one of the initial followers (`followers`), or to every member (`every`).",
      ),
    replaceEvery: duration
      .describe("Revoke each lease after this long and grant a new one. Default: never.")
      .optional(),
    abandon: z
      .union([z.boolean(), z.int().min(1).max(ABANDONED_MAX)])
      .describe(
        "Also grant leases that get no keepalives and must expire: one at a time (`true`), or this many. Default: true.",
      )
      .optional(),
    abandonedTtl: durationOrZero
      .describe(
        `TTL of those leases, in whole seconds, up to ${ABANDONED_TTL_MAX_MINUTES}m. If none has expired when the load ends, the run waits for one. Default: the store's minimum.`,
      )
      .optional(),
    attachKeys: z
      .boolean()
      .describe(
        "Give each lease a key, which must disappear on every member when the lease expires or is revoked. The keys are under `keys.prefix`, but outside the phases' keys. All leases are then revoked after the load. Default: false.",
      )
      .optional(),
  })
  .transform((written, context): LeasePlan => {
    const { count, ttl, keepAliveEvery, via, replaceEvery, abandon, abandonedTtl, attachKeys } = written;
    if (ttl < 1000 || ttl % 1000 !== 0)
      context.addIssue({ code: "custom", path: ["ttl"], message: "must be whole seconds, at least 1s" });
    if (keepAliveEvery >= ttl || keepAliveEvery < KEEPALIVE_MIN_MS)
      context.addIssue({
        code: "custom",
        path: ["keepAliveEvery"],
        message: `must be at least ${KEEPALIVE_MIN_MS}ms and less than the ttl`,
      });
    const refusal = abandonedTtl === undefined ? null : whyNotAbandonedTtl(abandonedTtl, abandon);
    if (refusal !== null) context.addIssue({ code: "custom", path: ["abandonedTtl"], message: refusal });
    const replaced = replaceEvery === undefined ? {} : { replaceEveryMs: replaceEvery };
    return {
      count,
      ttlSeconds: ttl / 1000,
      keepAliveEveryMs: keepAliveEvery,
      via,
      ...replaced,
      ...(abandon === undefined ? {} : { abandon }),
      ...(abandonedTtl === undefined ? {} : { abandonedTtlSeconds: abandonedTtl / 1000 }),
      ...(attachKeys === true && { attachKeys }),
    };
  });

function whyNotAbandonedTtl(ttlMs: number, abandon: LeasePlan["abandon"]): string | null {
  if (abandon === false) return "has no effect with `abandon: false`";
  const isValid = ttlMs > 0 && ttlMs % 1000 === 0 && ttlMs <= ABANDONED_TTL_MAX_MINUTES * 60_000;
  return isValid ? null : `must be whole seconds, from 1s to ${ABANDONED_TTL_MAX_MINUTES}m`;
}

function drawSettings(draw: Draw, needsKeys = false): object {
  const count = draw.integer(2, 50);
  // About four plans in five have keys. The count decides, because another random choice would shift all later ones.
  const attachKeys = (needsKeys || count % 4 !== 0) && offers(draw.plan.target, KEY_REQUESTS);
  return {
    count,
    ttl: draw.leaseTtl(),
    keepAliveEvery: draw.duration(100, 500),
    via: draw.pick(["any", "followers", "every", "every"]),
    abandon: draw.chance(0.5) && draw.count(1, 1, ABANDONED_MAX),
    ...draw.sometimes({ replaceEvery: draw.duration(200, 3000) }, 0.25),
    ...(attachKeys && { attachKeys }),
  };
}

/** The most leases that are granted in a second after the first ones. An abandoned lease lasts for at least that. */
function grantsPerSecond({ count, replaceEveryMs = Number.POSITIVE_INFINITY, abandon = true }: LeasePlan): number {
  return (count * 1000) / replaceEveryMs + Number(abandon);
}

/**
 * Leases are granted before the first phase and kept alive until the last one ends, unless they are replaced on the
 * way.
 */
export const LEASES: WorkloadKind<LeasePlan> = {
  name: "leases",
  description: "Leases that clients hold and keep alive while the phases run.",
  settings,
  ranges: {
    weight: 2.5,
    settings: (draw) => drawSettings(draw),
    activities: [
      {
        name: "lease expiry",
        settings: (draw) => ({ ...drawSettings(draw, true), abandon: draw.integer(10, ABANDONED_MAX) }),
        isIn: ({ abandon }) => abandon !== false,
        changesData: true,
      },
    ],
  },
  requires: ["etcd-api", "lease.grant", "lease.attach", "lease.keep-alive", "lease.time-to-live", "lease.revoke"],
  requiresWith: ({ attachKeys }) => (attachKeys ? KEY_REQUESTS : []),
  narrowedTo: () => ({ attachKeys: false }),
  recordsAllWrites: true,
  isScheduled: true,
  recordsPerSecond(plan, { members }) {
    const { count, keepAliveEveryMs, via, replaceEveryMs = Number.POSITIVE_INFINITY, attachKeys } = plan;
    const keepalives = (count * (via === "every" ? members : 1) * 1000) / keepAliveEveryMs;
    const replacements = (count * 1000) / replaceEveryMs;
    const leaseRecords = keepalives + replacements * RECORDS_PER_REPLACEMENT;
    return { leaseRecords, ...(attachKeys && { callBytes: grantsPerSecond(plan) * KEY_CALL_BYTES }) };
  },
  // The key of each lease is put and deleted.
  mostWrites: (plan, seconds) => (plan.attachKeys ? 2 * (plan.count + grantsPerSecond(plan) * seconds) : 0),
  mostLeases: ({ count, abandon = true }) => count + Number(abandon),
  exercises: ({ attachKeys }) => (attachKeys ? ["linearizable"] : []),
  validate: ({ via }, { members }) =>
    via === "followers" && members === 1
      ? [{ path: ["leases", "via"], message: "a single member has no followers" }]
      : [],
  async open(plan, context) {
    const { currentMembers, nowNs, onEvent, tls } = context;
    const readCounters = (): Promise<LeaseCounters> =>
      readLeaseCounters(new Map(currentMembers().map(({ name, metricsUrl = null }) => [name, metricsUrl])), tls);
    const revokedBefore = await readCounters();
    const leases = await Leases.open({ ...context, plan, leader: await context.leader() });
    return {
      async finish() {
        await leases.end((text) => onEvent({ atNs: nowNs(), kind: "note", text }));
        const counts = countedBetween(revokedBefore, await readCounters());
        onEvent({ atNs: nowNs(), kind: "leases-revoked", counts });
      },
      async cleanUp() {
        const left = await leases.revoke();
        const text =
          left === 0
            ? "revoked the run's leases"
            : `${left} leases of this run could not be revoked and remain until they expire`;
        onEvent({ atNs: nowNs(), kind: "note", text });
      },
      close: () => leases.close(),
    };
  },
};
