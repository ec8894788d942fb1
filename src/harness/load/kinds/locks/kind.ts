/** The workloads `locks` and `campaigns`: settings, validation and setup. */

import { z } from "zod";
import type { Amounts } from "../../../history/limits.ts";
import { loadDurationMs, type Plan } from "../../../model/plan.ts";
import { hasOperation } from "../../../plan/checks.ts";
import { duration } from "../../../plan/duration.ts";
import type { Draw } from "../../../plan/ranges.ts";
import type { ValidationError } from "../../../plan/text.ts";
import type { Workload, WorkloadKind } from "../../kind.ts";
import { Campaigns } from "./campaigns.ts";
import { type Contenders, type LockPlan, lockName } from "./contenders.ts";
import { Locks } from "./locks.ts";

const CLIENTS_MAX = 1000;
/** Each election has one Observe stream to each member, all on one connection. */
const ELECTIONS_MAX = 100;
const HOLD_MIN_MS = 10;
/** Bounds how long a lock that could not be released stays in an external cluster. */
const TTL_MAX_MS = 60_000;
/** The requests that `takeTurn` records. Each member's observer also sees a leader's campaign and proclamation. */
const RECORDS_PER_TURN = { lock: 4, campaign: 7, observer: 2 } as const;
/** The lease requests that the store must offer. An attempt does not revoke its lease, but leaves it to expire. */
const SESSION = ["lease.grant", "lease.keep-alive", "lease.revoke"] as const;

function settingsOf(what: "lock" | "election", namesMax: number, hold: string): z.ZodType<LockPlan> {
  return z
    .strictObject({
      clients: z.int().min(1).max(CLIENTS_MAX).describe(`Number of clients that compete for the ${what}s.`),
      names: z.int().min(1).max(namesMax).default(1).describe(`Number of ${what}s. Each attempt picks one at random.`),
      ttl: duration
        .refine((ms) => ms >= 1000 && ms <= TTL_MAX_MS && ms % 1000 === 0, {
          message: "must be whole seconds, 1s to 60s",
        })
        .prefault("2s")
        .describe("TTL of the lease that is granted for each attempt."),
      hold: duration
        .refine((ms) => ms >= HOLD_MIN_MS, { message: `must be at least ${HOLD_MIN_MS}ms` })
        .prefault("200ms")
        .describe(`Mean time for which ${hold} (uniformly distributed).`),
    })
    .transform(({ clients, names, ttl, hold }) => ({ clients, names, ttlSeconds: ttl / 1000, holdMs: hold }));
}

function validate(workload: string, plan: Plan): readonly ValidationError[] {
  const { prefix } = plan.keys;
  const overlap = `overlaps the locks' keys, such as ${lockName(prefix, 0)}; choose another prefix`;
  const rewrite = "cannot be combined with `rewrite`, whose open-ended delete may remove the locks' keys";
  return [
    ...(lockName(prefix, 0).startsWith(prefix) ? [{ path: ["keys", "prefix"], message: overlap }] : []),
    ...(hasOperation(plan, "rewrite") ? [{ path: [workload], message: rewrite }] : []),
  ];
}

function drawContenders(draw: Draw): object {
  const clients = draw.count(2, 40, CLIENTS_MAX);
  return {
    clients,
    names: draw.integer(1, 3),
    // A small host cannot renew hundreds of short leases.
    ttl: clients > 100 ? "30s" : draw.leaseTtl(),
    hold: draw.duration(10, 1000),
  };
}

/** Each name has one holder at a time. */
function turnsPerSecond({ clients, names, holdMs }: LockPlan): number {
  return (Math.min(clients, names) * 1000) / holdMs;
}

/** A turn creates its key, writes under it, and deletes it. */
function mostWrites(settings: LockPlan, seconds: number): number {
  return 3 * (settings.clients + turnsPerSecond(settings) * seconds);
}

/** Each turn has a lease of its own. */
function recordsOfTurns(settings: LockPlan, perTurn: number): Partial<Amounts> {
  const turns = turnsPerSecond(settings);
  const keepalivesPerSecond = (settings.clients * 3) / settings.ttlSeconds;
  return { lockRecords: turns * perTurn, leaseRecords: turns + keepalivesPerSecond };
}

/** Every client begins each phase with a new lease, and the lease of a finished turn stays until it expires. */
function mostLeases(settings: LockPlan, plan: Plan): number {
  const seconds = Math.min(settings.ttlSeconds, loadDurationMs(plan) / 1000);
  return settings.clients * plan.phases.length + turnsPerSecond(settings) * seconds;
}

function workloadOf(clients: Contenders): Workload {
  return { during: (_, ended) => clients.run(ended), close: () => clients.close() };
}

export const LOCKS: WorkloadKind<LockPlan> = {
  name: "locks",
  description:
    "Clients that repeatedly acquire, hold and release locks through etcd's Lock service. A quarter of the attempts send no keepalives, so their lease can expire.",
  settings: settingsOf("lock", CLIENTS_MAX, "a lock is held"),
  ranges: { settings: (draw) => (draw.avoids("lock-without-lease") ? null : drawContenders(draw)) },
  requires: ["etcd-api", ...SESSION, "lock.unlock"],
  recordsPerSecond: (settings) => recordsOfTurns(settings, RECORDS_PER_TURN.lock),
  mostLeases,
  mostWrites,
  validate: (_, plan) => validate("locks", plan),
  open: async (plan, context) => workloadOf(new Locks(plan, context)),
};

export const CAMPAIGNS: WorkloadKind<LockPlan> = {
  name: "campaigns",
  description:
    "Clients that repeatedly campaign, proclaim, ask for the leader and resign through etcd's Election service, and observe each election on every member. A quarter of the attempts send no keepalives.",
  settings: settingsOf("election", ELECTIONS_MAX, "a client leads"),
  ranges: { weight: 0.5, settings: drawContenders },
  requires: ["etcd-api", ...SESSION, "election.campaign", "election.proclaim", "election.resign"],
  recordsPerSecond: (settings, { members }) =>
    recordsOfTurns(settings, RECORDS_PER_TURN.campaign + members * RECORDS_PER_TURN.observer),
  mostLeases,
  mostWrites,
  validate: (_, plan) => validate("campaigns", plan),
  open: async (plan, context) => workloadOf(new Campaigns(plan, context)),
};
