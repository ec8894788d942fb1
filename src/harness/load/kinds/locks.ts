import { z } from "zod";
import { asksFor } from "../../plan/checks.ts";
import { duration } from "../../plan/duration.ts";
import type { WorkloadKind } from "../kind.ts";
import { type LockPlan, Locks, lockName } from "../locks.ts";

const CLIENTS_MAX = 1000;
const HOLD_MIN_MS = 10;
/** A store that goes on without the run keeps for so long what nobody could give back. */
const TTL_MAX_MS = 60_000;

const settings: z.ZodType<LockPlan> = z
  .strictObject({
    clients: z.int().min(1).max(CLIENTS_MAX),
    names: z.int().min(1).max(CLIENTS_MAX).default(1).describe("So many locks, of which each client asks for any."),
    ttl: duration
      .refine((ms) => ms >= 1000 && ms <= TTL_MAX_MS && ms % 1000 === 0, { message: "whole seconds, 1s to 60s" })
      .prefault("2s")
      .describe("Of the lease that each turn has."),
    hold: duration
      .refine((ms) => ms >= HOLD_MIN_MS, { message: `at least ${HOLD_MIN_MS}ms` })
      .prefault("200ms")
      .describe("On average: how long a lock is held is drawn."),
  })
  .transform(({ clients, names, ttl, hold }) => ({ clients, names, ttlSeconds: ttl / 1000, holdMs: hold }));

export const LOCKS: WorkloadKind<LockPlan> = {
  name: "locks",
  description:
    "Clients that ask etcd's Lock service for a lock, hold it and give it back, again and again; every fourth time one lets its lease run out meanwhile.",
  settings,
  validate(_, plan) {
    const { prefix } = plan.keys;
    const message = `locks have keys such as ${lockName(prefix, 0)}: take another`;
    return [
      ...(lockName(prefix, 0).startsWith(prefix) ? [{ path: ["keys", "prefix"], message }] : []),
      ...(asksFor(plan, "rewrite")
        ? [{ path: ["locks"], message: "a `rewrite` deletes all keys behind its own, and those of locks may be there" }]
        : []),
    ];
  },
  async open(plan, context) {
    const locks = new Locks(plan, context);
    return { during: (_, ended) => locks.run(ended), close: () => locks.close() };
  },
};
